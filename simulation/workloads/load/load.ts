/**
 * The workload `load`: distant nodes with default timeouts, and callers that do not wait. Load alone must cause no
 * election, and overload must not make the rate of successes collapse. Each procedure begins in a healthy cluster, so
 * that it has one cause. checkers/replicas.ts and checkers/queues.ts judge those that leave a member behind.
 */
import type { NodeName } from "#protocol/identifiers";
import { defaultSettings } from "#protocol/settings";
import { maxQueuedBytes } from "../../checkers/queues.ts";
import { keepingSessions } from "../../checkers/sessions.ts";
import { ensembleName, type SimulatedClient } from "../../cluster.ts";
import { type Fault, procedures } from "../../faults.ts";
import type { SeededRandom } from "../../random.ts";
import { drawConnections, maxRoundTripMs, spread } from "../draws.ts";
import { codeOf, pause, type Stage } from "../stage.ts";
import { Waits } from "../waits.ts";
import type { Workload, WorkloadKind } from "../workload.ts";
import { BusyKeys } from "./busy-keys.ts";
import { callMs, offer, type Offer, type Served } from "./open-loop.ts";

export const load: WorkloadKind = {
  brings: procedures.load,
  tolerates: [],
  runsAlone: true,
  shape: (random, { nodes }) => ({
    connections: drawConnections(random, nodes, random.pick([20, 40, 80, maxRoundTripMs]), [50, 100, 1000]),
    checksReplicas: true,
    hasRing: true,
    // A node that marks its directory more often than in production would reveal a hung disk by that.
    settings: { directoryAgeMs: defaultSettings.directoryAgeMs },
  }),
  plan: (random, kinds, setup) => spread(random, kinds, setup, Math.min(2, kinds.length)),
  create: (stage) => new Load(stage),
};

/** An overload lasts long enough for the oldest queued calls to reach their timeout. */
const overloadMs = 4 * callMs;
/** Under overload, at least this share of the capacity must still be served. */
const minServedShare = 0.25;
const narrowMbit = 5;
const hangMs = 15_000;
const largeBytes = 500_000;
/** The ids of the crowds' operations begin above those of the workload `keys`. */
const firstCrowdId = 100_000_000;

class Load implements Workload {
  readonly counts = { calls: 0, successes: 0 };
  readonly #stage: Stage;
  readonly #client: SimulatedClient;
  /** The client that makes the load, and a bystander. */
  readonly #holders: readonly SimulatedClient[];
  readonly #waits: Waits;
  /** The longest round trip between two members. */
  readonly #roundTripMs: number;
  #keys = 0;

  constructor(stage: Stage) {
    const { members, connections } = stage.setup;
    this.#stage = stage;
    this.#client = stage.cluster.client("load", callMs);
    this.#holders = [this.#client, stage.cluster.client("bystander", callMs)];
    this.#waits = new Waits(stage.cluster, "load");
    this.#roundTripMs = 4 * Math.max(1, ...members.map((name) => connections?.[name]?.delayMs ?? 0));
  }

  /** All load comes from the procedures. */
  begin(): void {}

  async perform({ kind, amount }: Fault, random: SeededRandom): Promise<boolean> {
    const { cluster, setup } = this.#stage;
    // The nodes adapt their timeouts to the distance first.
    await this.#waits.pass(2000);
    await this.finish();
    const leader = cluster.leader();
    if (leader === undefined) return false;
    const follower = random.pick(setup.members.filter((name) => name !== leader));
    if (kind === "surge") await (amount % 3 === 0 ? this.#backlog() : this.#surge(random));
    else if (kind === "crowd") await this.#crowd(leader, random);
    else if (kind === "hotKey") await this.#hotKey(random);
    else if (kind === "hotFailover") await this.#hotFailover(leader, random);
    else if (kind === "fullLink") await this.#fullLink(amount, random);
    else if (kind === "shortOutage") await this.#shortOutage(follower, random);
    else if (kind === "longHang") await this.#keepingSessions(() => this.#longHang(follower, random));
    else await this.#laggard(leader, follower, random);
    return true;
  }

  finish(): Promise<void> {
    return this.#waits.untilStatus(this.#client, "the cluster is healthy", ({ health }) =>
      health?.healthy === true ? "" : JSON.stringify(health?.problems ?? "no verdict"),
    );
  }

  /** Many small writes of different keys, all of which the cluster can serve. */
  #surge(random: SeededRandom): Promise<void> {
    const perSecond = random.between(100, 500);
    return this.#measure("small writes", { perSecond, forMs: 3000, call: () => this.#putNew() }, 0.9 * perSecond);
  }

  /** A client queues more patient calls than it may have in flight, for longer than a session lives. */
  #backlog(): Promise<void> {
    const options = { ttlMs: 60_000, timeoutMs: hangMs };
    const call: Offer["call"] = (number) => this.#client.ensemble.put("backlog", String(number), options);
    return this.#keepingSessions(async () => {
      await this.#offer({ perSecond: 20_000, forMs: 100, call });
      await this.#waits.pass(hangMs - callMs);
    });
  }

  #keepingSessions<T>(offerLoad: () => Promise<T>): Promise<T> {
    return keepingSessions(this.#stage, this.#holders, offerLoad);
  }

  #hotKey(random: SeededRandom): Promise<void> {
    const { ensemble } = this.#client;
    const capacity = 1000 / this.#roundTripMs;
    const call = random.pick<Offer["call"]>([
      (number) => ensemble.put("hot", String(number)),
      () => ensemble.counter("hot").add(),
      (number) => ensemble.put("hot", String(number), { ttlMs: 60_000 }),
      (number) => ensemble.atomic().put("hot", String(number)).commit(),
    ]);
    const offered = { perSecond: random.between(3, 4) * capacity, forMs: overloadMs, call };
    return this.#measure("writes of one key", offered, minServedShare * capacity);
  }

  #hotFailover(leader: NodeName, random: SeededRandom): Promise<void> {
    const keys = new BusyKeys(this.#stage, this.#client, random, `busy${(this.#keys += 1)}`);
    return keys.run(leader, this.#roundTripMs, this.#waits, this.counts);
  }

  #fullLink(variant: number, random: SeededRandom): Promise<void> {
    if (variant % 4 === 0 && this.#stage.setup.hasRing === true) return this.#fullRing(random);
    return variant % 4 === 1 ? this.#manySmallWrites() : this.#largeWrites(random);
  }

  /** Each put reaches three nodes, and first its coordinator. */
  #fullRing(random: SeededRandom): Promise<void> {
    const { cluster } = this.#stage;
    const ring = this.#client.api.ring("load");
    const value = "x".repeat(random.pick([10_000, 50_000]));
    const capacity = (cluster.nodeNames.length * narrowMbit * 1e6) / (8 * value.length * 4);
    for (const name of cluster.nodeNames) cluster.setBandwidth(name, narrowMbit, overloadMs);
    const call: Offer["call"] = (number) => ring.put(String(number), value, { timeoutMs: callMs });
    const offered = { perSecond: 3 * capacity, forMs: overloadMs, call };
    return this.#measure(`writes of ${value.length} bytes to the ring`, offered, minServedShare * capacity);
  }

  /** The requests alone are more than the leader's link can take. */
  #manySmallWrites(): Promise<void> {
    const { cluster, setup } = this.#stage;
    const value = "x".repeat(1000);
    const perSecond = (narrowMbit * 1e6) / (8 * value.length);
    for (const name of setup.members) cluster.setBandwidth(name, narrowMbit, overloadMs);
    const offered = { perSecond: 1.5 * perSecond, forMs: overloadMs, call: () => this.#putNew(value) };
    const capacity = perSecond / (setup.members.length - 1);
    return this.#measure(`small writes at ${narrowMbit} Mbit/s`, offered, minServedShare * capacity);
  }

  /** The writes fit into the leader's link, but their copies for the followers do not. */
  #largeWrites(random: SeededRandom): Promise<void> {
    const { cluster, setup } = this.#stage;
    const mbit = random.pick([10, 20]);
    const value = "x".repeat(random.pick([100_000, largeBytes]));
    const capacity = (mbit * 1e6) / (8 * value.length * (setup.members.length - 1));
    for (const name of setup.members) cluster.setBandwidth(name, mbit, overloadMs);
    const offered = { perSecond: 1.5 * capacity, forMs: overloadMs, call: () => this.#putNew(value) };
    return this.#measure(`writes of ${value.length} bytes at ${mbit} Mbit/s`, offered, minServedShare * capacity);
  }

  /** Bursts of all kinds of calls meet on one key, while the leader is cut off. `keys` checks their linearizability. */
  async #crowd(leader: NodeName, random: SeededRandom): Promise<void> {
    const { cluster, keys } = this.#stage;
    const cutAt = random.below(12);
    for (let burst = 0; burst < 12; burst += 1) {
      const key = `crowd${this.#keys}`;
      const call = (): void => {
        const kind = random.pick(["get", "get", "put", "create", "update", "modify", "delete"] as const);
        const planned = { id: firstCrowdId + (this.#keys += 1), atMs: cluster.nowMs, client: 0, kind, key };
        keys.perform(this.#client, { ...planned, timeoutMs: callMs, stale: false, readRepair: false, abortAfterMs: 0 });
      };
      for (let left = 10; left > 0; left -= 1) this.#stage.after(random.below(3 * this.#roundTripMs), call);
      this.#stage.after(2 * callMs, call);
      if (burst === cutAt) for (const name of cluster.nodeNames) cluster.network.cut(leader, name);
      await this.#waits.pass(3 * this.#roundTripMs);
    }
    await this.#waits.pass(callMs);
    for (const name of cluster.nodeNames) cluster.network.healLink(leader, name);
    await this.#waits.pass(callMs);
  }

  /** A follower's link is away for less than any timeout. */
  async #shortOutage(follower: NodeName, random: SeededRandom): Promise<void> {
    const stage = this.#stage;
    stage.after(400, () => stage.cluster.setConnected(follower, false));
    stage.after(400 + random.between(20, 200), () => stage.cluster.setConnected(follower, true));
    await this.#offer({ perSecond: 100, forMs: 1000, call: () => this.#putNew() });
  }

  /** A follower's disk hangs. Sometimes more is written meanwhile than a node may queue. */
  async #longHang(follower: NodeName, random: SeededRandom): Promise<void> {
    const { cluster, setup } = this.#stage;
    const { disk } = cluster.host(follower);
    const value = "x".repeat(random.chance(0.3) ? largeBytes : 1);
    for (const name of setup.members) cluster.setBandwidth(name, 1000, hangMs);
    disk.hang();
    const perSecond = (1.1 * maxQueuedBytes) / largeBytes / (hangMs / 1000);
    await this.#offer({ perSecond, forMs: hangMs, call: () => this.#putNew(value) });
    disk.endHang();
  }

  /** A follower misses many writes, and the leader dies soon after its return. The third member has all of them. */
  async #laggard(leader: NodeName, follower: NodeName, random: SeededRandom): Promise<void> {
    const stage = this.#stage;
    const { cluster } = stage;
    cluster.crash(follower);
    const commit = (): Promise<unknown> => {
      const atomic = this.#client.ensemble.atomic();
      for (let left = 500; left > 0; left -= 1) atomic.put(`load/${(this.#keys += 1)}`, "x");
      return atomic.commit();
    };
    const isLarge = random.chance(0.5);
    const value = "x".repeat(100_000);
    const writes = isLarge ? { perSecond: 25, call: () => this.#putNew(value) } : { perSecond: 2, call: commit };
    await this.#offer({ ...writes, forMs: random.between(4000, 8000) });
    // The links' queues drain first, so that the failover has one cause.
    await this.#waits.pass(5000);
    cluster.start(follower);
    if (isLarge) cluster.setBandwidth(follower, 20, 15_000);
    await this.#waits.pass(random.between(500, 1500));
    cluster.crash(leader);
    // The first candidacy of the complete member is mostly lost, so that the rarer outcome of the election is common.
    const from = stage.setup.members.filter((name) => name !== follower);
    if (random.chance(0.75))
      stage.after(1500, cluster.network.rules.add({ pick: { from, kinds: ["prepare"] }, act: "lose" }));
    const outageMs = await this.#outageMs();
    const winner = cluster.leader();
    if (outageMs > 3000 + 25 * this.#roundTripMs) {
      const what = `${winner} serves ${outageMs.toFixed(0)} ms after the leader's death, while ${follower} lagged`;
      stage.found("load", `failover: ${what}`);
    }
    cluster.start(leader);
  }

  /** Returns the time until a write succeeds. */
  async #outageMs(): Promise<number> {
    const { cluster } = this.#stage;
    const sinceMs = cluster.nowMs;
    let outageMs = Infinity;
    this.#stage.run(this.#client, async () => {
      while ((await this.#putNew().catch(codeOf)) !== undefined) await pause(this.#client, 50);
      outageMs = cluster.nowMs - sinceMs;
    });
    await this.#waits.until("a write succeeds", () => outageMs < Infinity);
    return outageMs;
  }

  async #putNew(value = "x"): Promise<void> {
    const key = `load/${(this.#keys += 1)}`;
    const { version } = await this.#client.ensemble.put(key, value);
    this.#stage.cluster.ledger.acknowledged(ensembleName, key, version);
  }

  async #offer(offered: Offer): Promise<Served> {
    const served = await offer(this.#stage, this.#client, offered);
    this.counts.calls += served.calls;
    this.counts.successes += served.successes;
    return served;
  }

  /** Offers a load without any fault, and checks that the leaders stay and serve `minPerSecond`. */
  async #measure(calls: string, offered: Offer, minPerSecond: number): Promise<void> {
    const stage = this.#stage;
    const { epochsLed } = stage.cluster.ledger;
    const { latePerSecond } = await this.#keepingSessions(() => this.#offer(offered));
    const elections = stage.cluster.ledger.epochsLed - epochsLed;
    const what = `${offered.perSecond.toFixed(1)} ${calls} a second, with round trips of ${this.#roundTripMs} ms`;
    if (elections > 0) stage.found("load", `election: ${what}, cause ${elections} elections`);
    if (latePerSecond < minPerSecond) stage.found("load", `collapse: of ${what}, ${latePerSecond.toFixed(1)} succeed`);
  }
}
