/**
 * The workload `expiry`: TTLs under changes of leader. Leaders hand over, crash, are cut off and are suspended,
 * all nodes restart, and wall clocks jump. Each monotonic clock runs at a limit of the allowed drift. The run notes the
 * periods without a leader, from which the checker computes how late an entry may end.
 */
import type { NodeName } from "#protocol/identifiers";
import { defaultSettings } from "#protocol/settings";
import type { Cluster, SimulatedClient } from "../../cluster.ts";
import { type Fault, type FaultKind, procedures } from "../../faults.ts";
import type { SeededRandom } from "../../random.ts";
import { spread } from "../draws.ts";
import { count, type Stage } from "../stage.ts";
import { Waits } from "../waits.ts";
import type { Workload, WorkloadKind } from "../workload.ts";
import type { Gap } from "./lifetimes.ts";
import { Writers } from "./writers.ts";

interface Term {
  readonly leader: NodeName;
  readonly epoch: number;
  readonly sinceMs: number;
}

const faultsPerRun = 6;
const day = 86_400_000;
/** The TTLs of a run. Runs without a short one store the clock rarely, so they test the other allowances of T4. */
const ttlSets = [[300, 2500, 8000, 30 * day], [4000, 15_000], [200_000, day], [30 * day]];
const wallJumpsMs = [-400 * day, -day, -5000, 5000, day, 400 * day];
const pollMs = 5;

export const expiry: WorkloadKind = {
  brings: procedures.expiry,
  tolerates: [],
  // A further node joins a placed store, so that its replicas move.
  shape: (_, { store }) => ({ spareNodes: store === "pinned" ? 0 : 1 }),
  plan: (random, kinds, setup) => spread(random, kinds, setup, faultsPerRun),
  create: (stage) => new Expiry(stage),
};

class Expiry implements Workload {
  readonly #stage: Stage;
  readonly #random: SeededRandom;
  readonly #cluster: Cluster;
  readonly #operator: SimulatedClient;
  readonly #waits: Waits;
  readonly #gaps: Gap[] = [];
  readonly #writers: Writers;
  readonly #counts: Record<string, number> = {};
  #term: Term = { leader: "n1", epoch: 0, sinceMs: 0 };
  /** The last time at which the leader of `#term` was seen to serve. */
  #servedMs = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#random = stage.random("expiry");
    this.#cluster = stage.cluster;
    this.#operator = this.#cluster.client("deposer");
    this.#waits = new Waits(this.#cluster, "service");
    this.#writers = new Writers(this.#cluster, () => {
      this.#observe();
      return this.#gaps;
    });
  }

  get counts(): Readonly<Record<string, number>> {
    return { ...this.#counts, ...this.#writers.counts };
  }

  begin(): void {
    const cluster = this.#cluster;
    const random = this.#random;
    for (const name of cluster.nodeNames) {
      cluster.setRate(name, 1 + random.pick([-0.999, 0.999]) * defaultSettings.clockDrift);
      cluster.admit(name);
    }
    this.#observe();
    for (const ttlMs of random.pick(ttlSets))
      this.#writers.start(`w${ttlMs}`, ttlMs, this.#stage.random(`expiry/${ttlMs}`));
    this.#jumpWallsLater();
  }

  async perform({ kind }: Fault, random: SeededRandom): Promise<boolean> {
    // The allowances of T4 depend on the length of a term.
    await this.#waits.pass(random.pick([50, 700, 2500, 9000]) * (0.5 + random.unit()));
    await this.#endTerm(kind, random);
    return true;
  }

  finish(): Promise<void> {
    return this.#waits.pass(2000);
  }

  #jumpWallsLater(): void {
    const cluster = this.#cluster;
    const random = this.#random;
    cluster.time.after(random.exponential(3000) * 1000, () => {
      if (this.#stage.isHealed) return;
      this.#count("wallJumps");
      cluster.jumpWall(random.pick(cluster.nodeNames), random.pick(wallJumpsMs));
      this.#jumpWallsLater();
    });
  }

  async #endTerm(fault: FaultKind, random: SeededRandom): Promise<void> {
    const cluster = this.#cluster;
    await this.#nextTerm();
    const { leader, sinceMs } = this.#term;
    const names = cluster.nodeNames;
    const isOrderly = fault === "leaderStepsDown" || fault === "leaderStops";
    const gap = { fromMs: cluster.nowMs, untilMs: Infinity, lostTermMs: isOrderly ? null : cluster.nowMs - sinceMs };
    this.#gaps.push(gap);
    const others = names.filter((name) => name !== leader);
    const ended = fault === "allCrash" || fault === "allStop" ? names : [leader];
    if (fault === "leaderStepsDown")
      await this.#waits.ask(this.#operator, fault, (admin) => admin.stepDown(cluster.home));
    else if (fault === "leaderSleeps") cluster.pause(leader, "suspend");
    else if (fault === "leaderIsCut") for (const other of others) cluster.network.cut(other, leader);
    else if (fault === "leaderCrashes" || fault === "allCrash") for (const name of ended) cluster.crash(name);
    else for (const name of ended) cluster.stop(name);
    if (ended.length > 1) {
      await this.#waits.until("all nodes are down", () => !names.some((name) => cluster.isUp(name)));
      await this.#waits.pass(random.below(2000));
      for (const name of names) cluster.start(name);
    }
    await this.#nextTerm();
    cluster.resume(leader);
    for (const other of others) cluster.network.healLink(other, leader);
    if (fault === "leaderStops") await this.#waits.until("the node is down", () => !cluster.isUp(leader));
    cluster.start(leader);
  }

  /** Waits until no period without a leader is open. */
  async #nextTerm(): Promise<void> {
    const cluster = this.#cluster;
    for (const untilMs = cluster.nowMs + 60_000; cluster.nowMs < untilMs; await this.#waits.pass(pollMs))
      if (this.#observe()) return;
    cluster.violate({ judge: "service", what: "no leader was elected within a minute", atMs: cluster.nowMs });
  }

  /**
   * Brings the term and the gaps up to date. A term can also end without a fault, when a second candidate wins. That
   * counts as a partition.
   * @returns whether the ensemble has a leader that no fault has hit.
   */
  #observe(): boolean {
    const cluster = this.#cluster;
    const leader = cluster.leader() ?? "";
    const peers = cluster.node(leader)?.status().peers ?? [];
    const epoch = peers.find(({ ensemble }) => ensemble === cluster.home)?.epoch ?? 0;
    let gap = this.#gaps.find(({ untilMs }) => untilMs === Infinity);
    if (gap === undefined && epoch !== this.#term.epoch) {
      if (this.#term.epoch > 0) this.#count("unplanned");
      gap = { fromMs: this.#servedMs, untilMs: Infinity, lostTermMs: cluster.nowMs - this.#term.sinceMs };
      this.#gaps.push(gap);
    }
    if (gap !== undefined && epoch > this.#term.epoch) {
      this.#term = { leader, epoch, sinceMs: cluster.nowMs };
      gap.untilMs = cluster.nowMs;
    }
    this.#servedMs = cluster.nowMs;
    return epoch > 0 && gap?.untilMs !== Infinity;
  }

  #count(name: string): void {
    count(this.#counts, name);
  }
}
