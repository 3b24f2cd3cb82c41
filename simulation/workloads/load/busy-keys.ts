/**
 * The procedure `hotFailover`: one key and one counter get several calls in each round trip, while their leader fails.
 * Watchers of every change must deliver each write that a caller has seen, and no caller may see a write that is lost.
 */
import type { NodeName } from "#protocol/identifiers";
import { WatchChecker } from "../../checkers/watches.ts";
import { ensembleName, type SimulatedClient } from "../../cluster.ts";
import type { SeededRandom } from "../../random.ts";
import { codeOf, count, type Stage } from "../stage.ts";
import type { Waits } from "../waits.ts";
import { callMs, offer } from "./open-loop.ts";

/** The watchers renew at different times, so that the leader's end finds them at different frontiers. */
const watchers = 8;
const callsPerRoundTrip = 8;
const loadMs = 4500;

export class BusyKeys {
  readonly #stage: Stage;
  readonly #client: SimulatedClient;
  readonly #random: SeededRandom;
  readonly #key: string;
  /** The versions that callers have written or read, or that any watcher has delivered. */
  readonly #seen = new Set<string>();
  readonly #totals = new Set<number>();
  #highestTotal = 0;
  /** The number of additions that have begun, and were not refused. */
  #additions = 0;

  constructor(stage: Stage, client: SimulatedClient, random: SeededRandom, key: string) {
    this.#stage = stage;
    this.#client = client;
    this.#random = random;
    this.#key = key;
  }

  async run(leader: NodeName, roundTripMs: number, waits: Waits, counts: Record<string, number>): Promise<void> {
    const stage = this.#stage;
    const stop = new AbortController();
    const checkers: WatchChecker[] = [];
    for (let n = 0; n < watchers; n += 1) {
      checkers.push(this.#watch(`${this.#key}-watcher${n}`, stop.signal, counts));
      await waits.pass(1000 / watchers);
    }
    stage.after(this.#random.between(1000, 2000), () => this.#afterRenewal(roundTripMs, () => this.#fail(leader)));
    const perSecond = Math.min(200, (1000 * callsPerRoundTrip) / roundTripMs);
    await offer(stage, this.#client, { perSecond, forMs: loadMs, call: (number) => this.#call(number) });
    let last = "";
    stage.run(this.#client, async () => {
      while (last === "") await this.#put("last").then((version) => (last = version), codeOf);
      await this.#count(false).catch(codeOf);
    });
    await waits.until("each watcher has the last write", () =>
      checkers.every(({ copy }) => copy.get(this.#key) === last),
    );
    stop.abort();
    const missed = [...this.#seen].find((version) => checkers.some((one) => one.isMissing(this.#key, version)));
    if (missed !== undefined) stage.found("watches", `a watch of every change has missed ${this.#key} at ${missed}`);
  }

  #watch(name: string, signal: AbortSignal, counts: Record<string, number>): WatchChecker {
    const client = this.#stage.cluster.client(name, callMs);
    const checker = new WatchChecker((what) => this.#stage.found("watches", `${name}: ${what}`));
    count(counts, "watches");
    this.#stage.run(client, async () => {
      for await (const event of client.ensemble.watch({ prefix: this.#key }, { changes: "every", signal })) {
        checker.take(event);
        if (event.type === "put") this.#seen.add(event.entry.version);
        if (event.type === "reset") count(counts, "resets");
      }
    });
    return checker;
  }

  /** A watcher that has just renewed knows the seqs of writes that it has not received. That is the hardest case. */
  #afterRenewal(roundTripMs: number, run: () => void): void {
    let isDue = true;
    this.#stage.cluster.taps.push({
      delivered: (_sender, _receiver, { messages }) => {
        if (!isDue || !messages.some((message) => message.type === "request" && message.op === "watch")) return;
        isDue = false;
        this.#stage.after(1 + this.#random.below(roundTripMs / 2), run);
      },
    });
  }

  #fail(leader: NodeName): void {
    const stage = this.#stage;
    const { cluster } = stage;
    const { network, nodeNames } = cluster;
    const fault = this.#random.pick(["crash", "cut", "handover", "change", "put", "stored", "stored"] as const);
    const crash = (): void => {
      cluster.crash(leader);
      stage.after(2000, () => cluster.start(leader));
    };
    if (fault === "crash") crash();
    else if (fault === "handover")
      stage.run(this.#client, () => this.#client.api.admin.stepDown(cluster.home).catch(codeOf));
    else if (fault === "cut") {
      for (const name of nodeNames) network.cut(leader, name);
      for (const name of nodeNames) stage.after(2000, () => network.healLink(leader, name));
    } else {
      // The last messages of one kind are lost, so the leader ends with writes that watchers or members lack.
      const lossMs = this.#random.between(200, 600);
      stage.after(lossMs, network.rules.add({ pick: { kinds: [fault] }, act: "lose" }));
      stage.after(this.#random.pick([1, 1, 2]) * lossMs, crash);
    }
  }

  async #call(number: number): Promise<unknown> {
    const { ensemble } = this.#client;
    const key = this.#key;
    const value = String(number);
    // These calls run alone, between two chains.
    if (this.#random.chance(0.03))
      return this.#random.pick<() => Promise<unknown>>([
        () => ensemble.delete(key),
        () => ensemble.put(key, value, { ttlMs: 600_000 }).then(({ version }) => this.#seen.add(version)),
        () => ensemble.atomic().put(key, value).commit(),
        async () => (await ensemble.list({ prefix: key }).toArray()).map(({ version }) => this.#seen.add(version)),
      ])();
    const kind = this.#random.pick(["put", "put", "put", "get", "add", "add", "count"] as const);
    if (kind === "put") return this.#put(value);
    if (kind === "get") return ensemble.get(key).then((entry) => entry && this.#seen.add(entry.version));
    return this.#count(kind === "add");
  }

  async #put(value: string): Promise<string> {
    // A round that times out leaves a write in the middle of a chain, or at its end.
    const timeoutMs = this.#random.chance(0.05) ? this.#random.between(5, 200) : callMs;
    const { version } = await this.#client.ensemble.put(this.#key, value, { timeoutMs });
    this.#stage.cluster.ledger.acknowledged(ensembleName, this.#key, version);
    this.#seen.add(version);
    return version;
  }

  /** Reads or increments the counter. Its total never falls, and no two additions get the same one. */
  async #count(adds: boolean): Promise<void> {
    const counter = this.#client.ensemble.counter(this.#key);
    const least = this.#highestTotal + Number(adds);
    this.#additions += Number(adds);
    const total = await (adds ? counter.add() : counter.get()).catch(codeOf);
    if (adds && total === "UNAVAILABLE") this.#additions -= 1;
    if (typeof total === "string") return;
    if (total < least || total > this.#additions || (adds && this.#totals.has(total)))
      this.#stage.found("counters", `${this.#key} counts ${total} again, or outside of ${least} to ${this.#additions}`);
    if (adds) this.#totals.add(total);
    this.#highestTotal = Math.max(this.#highestTotal, total);
  }
}
