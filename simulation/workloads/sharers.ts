/**
 * A workload of clients that coordinate: they take turns with a lock, write under it, list and watch all keys, and
 * write expiring entries. A client is sometimes paused or disconnected. Locks and watches have their own checkers. A
 * page of a list is checked for linearizability, as one read of each of its keys.
 */
import { defaultSettings } from "#protocol/settings";
import type { Entry, Lock, Session } from "#services/types/public-types";
import type { Cluster, SimulatedClient } from "../cluster.ts";
import { LockChecker } from "../checkers/locks.ts";
import type { Violation } from "../checkers/verdict.ts";
import { WatchChecker } from "../checkers/watches.ts";
import { streamOf, type SeededRandom } from "../random.ts";
import { losslessKinds } from "../faults.ts";
import type { KeyClients } from "./keys/clients.ts";
import { pause } from "./stage.ts";
import type { Workload, WorkloadKind } from "./workload.ts";

export const sharers: WorkloadKind = {
  brings: [],
  tolerates: losslessKinds,
  create: ({ cluster, keys, seed, setup, withinMs }) =>
    new Sharers(cluster, keys, { seed, count: setup.sharers ?? 0, keys: setup.keys, withinMs }),
};

const ttlMs = 3000;
/** The prefix of the main workload's keys in the ensemble `demo`. */
const prefix = "k";
/** The prefix of the keys that expire. */
const expiringPrefix = "x";
const entryTtlsMs = [400, 1500, 3000];
/** An entry must exist for at least this share of its TTL. The margin allows for clock drift. */
const minTtlShare = 0.97;
/**
 * A disconnection longer than a session's TTL, so that the client's queued write arrives when another client holds the
 * lock.
 */
const longCutMs = ttlMs + 1500;
/** The timeout of a holder's guarded write. */
const writeMs = 4 * ttlMs;

interface CoordinationOptions {
  readonly seed: string | number;
  readonly count: number;
  /** All keys of the main workload. */
  readonly keys: readonly string[];
  /** After healing, the lock must be granted and all watches must catch up within this time. */
  readonly withinMs: number;
}

/**
 * The minimum number of events after which a watch is closed and resumed. It must be large enough to get past `synced`.
 */
const minEventsPerWatch = 150;
const manyKeys = 500;
/** The probability that a client opens many watches. It is low, because such a run takes several times as long. */
const crowdChance = 0.01;

class Sharers implements Workload {
  readonly #cluster: Cluster;
  readonly #workload: KeyClients;
  readonly #options: CoordinationOptions;
  readonly #keys: readonly string[];
  readonly #clients: readonly SimulatedClient[];
  readonly #locks: LockChecker;
  readonly #watches: WatchChecker[] = [];
  /** The checkers of the watches that request every change. */
  readonly #complete = new Set<WatchChecker>();
  #pages = 0;
  /** The clients that have seen an entry expire since the cluster was healed. */
  readonly #expired = new Set<SimulatedClient>();
  /** The clients that have held the lock since the cluster was healed. */
  readonly #served = new Set<SimulatedClient>();
  #expirations = 0;
  #isHealed = false;

  constructor(cluster: Cluster, workload: KeyClients, options: CoordinationOptions) {
    this.#cluster = cluster;
    this.#workload = workload;
    this.#options = options;
    this.#keys = options.keys.filter((key) => key.startsWith(prefix)).toSorted();
    this.#clients = Array.from({ length: options.count }, (_, index) => cluster.client(`s${index + 1}`));
    // Set each clock's drift to the allowed limit. Most run slow, which is the dangerous direction.
    for (const [index, { clock }] of this.#clients.entries())
      clock.drift(1 + (index === 1 ? 0.999 : -0.999) * defaultSettings.clockDrift);
    this.#locks = new LockChecker((what) => this.#found("locks", what));
  }

  /** The numbers of lock grants, list pages, watch events and expirations so far. */
  get counts(): Readonly<Record<string, number>> {
    const changes = this.#watches.reduce((sum, { events }) => sum + events, 0);
    return { turns: this.#locks.turns, pages: this.#pages, changes, expired: this.#expirations };
  }

  begin(): void {
    for (const [index, client] of this.#clients.entries()) {
      const random = (what: string): SeededRandom => streamOf(this.#options.seed, `sharers/${client.name}/${what}`);
      this.#run(client, () => this.#takeTurns(client, random("turns")));
      this.#run(client, () => this.#list(client, random("lists")));
      this.#run(client, () => this.#watch(client, index % 2 === 0));
      this.#run(client, () => this.#expire(client, random("expiry")));
      if (random("crowd").chance(crowdChance)) this.#watchInCrowd(client);
    }
  }

  /** Opens enough watches to trigger the client's pacing. */
  #watchInCrowd(client: SimulatedClient): void {
    for (let n = 0; n < 72; n += 1) this.#run(client, () => this.#watch(client, n % 3 === 0));
  }

  /**
   * The final check, after the faults are healed and the main workload has stopped: every client must get the lock,
   * entries must expire, and watches must catch up.
   */
  async finish(): Promise<void> {
    this.#isHealed = true;
    const { withinMs } = this.#options;
    const reader = this.#cluster.client("reader", Math.ceil(withinMs / 2));
    let entries: ReadonlyMap<string, string> | undefined;
    this.#run(reader, async () => {
      for (;;) {
        const listed = await reader.ensemble.list({ prefix }, { values: false }).toArray();
        entries = new Map(listed.map(({ key, version }) => [key, version]));
        await pause(reader, 500);
      }
    });
    const missing = (): string => {
      if (entries === undefined) return "nobody can list the keys";
      if (this.#served.size === 0) return "nobody gets the lock";
      const { length } = this.#watches;
      if (length < this.#clients.length) return "a watch never began";
      if (this.#expired.size < this.#clients.length) return "an entry did not expire";
      for (const watch of this.#watches) {
        const difference = watch.differenceTo(entries);
        if (difference !== "") return difference;
      }
      return "";
    };
    await this.#cluster.runUntil(this.#cluster.nowMs + withinMs, () => missing() === "");
    // Allow more time for expiry: a client may have been paused until now, lose its next write, and only then write an
    // entry.
    await this.#cluster.runUntil(this.#cluster.nowMs + withinMs, () => !missing().includes("expire"));
    const what = missing();
    const judge = what.includes("lock") ? "locks" : what.includes("expire") ? "expiry" : "watches";
    const late = `${withinMs} ms after healing: ${what}`;
    // A watch that differs from the store may be wrong, and not only late.
    if (judge !== "watches") this.#missed(judge, late);
    else if (what !== "") this.#found(judge, late);
    // A client whose guarded write was lost waits for that write's timeout before it requests the lock again.
    const allServed = (): boolean => this.#served.size === this.#clients.length;
    if (what === "") await this.#cluster.runUntil(this.#cluster.nowMs + writeMs + withinMs, allServed);
    if (what === "" && !allServed()) this.#missed("locks", "after healing, a client never gets the lock");
    for (const { clock } of [reader, ...this.#clients]) clock.kill();
    this.#locks.end();
    for (const { key, version, kind, outcome } of this.#workload.operations) {
      if (outcome !== "ok" || kind === "get" || version === "") continue;
      if ([...this.#complete].some((watch) => watch.isMissing(key, version)))
        this.#found("watches", `a watch for each change left out ${key} at ${version}`);
    }
  }

  // --------------------------------------------------------------------------------------------------- client loops

  async #takeTurns(client: SimulatedClient, random: SeededRandom): Promise<void> {
    let session: Session | undefined;
    for (;;) {
      if (session?.signal.aborted !== false) session = await client.ensemble.session({ ttlMs }).catch(() => undefined);
      // Some calls time out while their request or their grant is in flight.
      const timeout = !this.#isHealed && random.chance(0.25) ? { timeoutMs: random.pick([2, 50, 500]) } : {};
      const lock = session && (await client.ensemble.acquire("turn", { session, ...timeout }).catch(() => undefined));
      // The lock can be lost before `acquire` resolves.
      if (lock?.isHeld === true) await this.#work(client, lock, random);
      await pause(client, 20 + random.below(300));
    }
  }

  async #work(client: SimulatedClient, lock: Lock, random: SeededRandom): Promise<void> {
    this.#locks.granted(lock);
    if (this.#isHealed) this.#served.add(client);
    const { fencingToken: token } = lock;
    const fault = this.#isHealed
      ? "nothing"
      : random.pick(["nothing", "nothing", "nothing", "nothing", "cut", "pause"]);
    if (fault === "cut") {
      client.bus.setConnected(false);
      this.#cluster.time.after(random.pick([300, longCutMs, longCutMs]) * 1000, () => client.bus.setConnected(true));
    }
    // In a keyspace, a guarded key needs the tag of its lock.
    const key = this.#cluster.shards.length > 1 ? "{turn}s" : "turns";
    const written = client.ensemble.put(key, String(token), { guard: lock, timeoutMs: writeMs }).then(
      ({ version }) => this.#locks.wrote(token, version),
      ({ code }: { readonly code?: string }) => code === "LOCK_LOST" && this.#locks.refused(lock),
    );
    if (fault === "pause") {
      client.clock.pause(random.pick(["pause", "suspend"]));
      this.#cluster.time.after(random.pick([300, longCutMs]) * 1000, () => client.clock.resume());
    }
    if (random.chance(0.5)) await written;
    await pause(client, random.below(300));
    await lock.release();
  }

  async #list(client: SimulatedClient, random: SeededRandom): Promise<void> {
    for (;;) {
      await pause(client, 100 + random.below(600));
      // With many keys, use limits that span several pages, so that scans continue at a cursor.
      const limit = random.pick(this.#keys.length > manyKeys ? [100, 5000, 5000] : [2, 5, 1000]);
      const reverse = random.chance(0.3);
      const options = { limit, reverse, timeoutMs: random.pick([500, 3000]) };
      const isBefore = (a: string, b: string): boolean => (reverse ? a > b : a < b);
      let cursor: string | undefined;
      for (let after = ""; ;) {
        const invokedAt = this.#cluster.nowMs;
        const listing = client.ensemble.list({ prefix }, cursor === undefined ? options : { ...options, cursor });
        const entries = await listing.toArray().catch(() => undefined);
        if (entries === undefined) break;
        const isLast = entries.length < limit;
        const last = entries.at(-1)?.key ?? "";
        const isInPage = (key: string): boolean =>
          (after === "" || isBefore(after, key)) && (isLast || !isBefore(last, key));
        if (entries.some(({ key }, at) => at > 0 && !isBefore(entries[at - 1]?.key ?? "", key)))
          this.#found("lists", `a page is out of order: ${entries.map(({ key }) => key).join(", ")}`);
        this.#checkPage(client, invokedAt, entries, isInPage);
        if (isLast) break;
        [after, cursor] = [last, listing.cursor];
      }
    }
  }

  #checkPage(
    client: SimulatedClient,
    invokedAt: number,
    entries: readonly Entry<string>[],
    isInPage: (key: string) => boolean,
  ): void {
    this.#pages += 1;
    const known = new Set(this.#keys);
    const unexpected = entries.find(({ key }) => !isInPage(key) || !known.has(key));
    if (unexpected !== undefined) this.#found("lists", `a page holds ${unexpected.key}, which does not belong there`);
    const found = new Map(entries.map((entry) => [entry.key, entry]));
    for (const key of this.#keys) if (isInPage(key)) this.#workload.read(client.name, key, invokedAt, found.get(key));
  }

  /** Checks expiry: an entry must exist for its whole TTL, across changes of leader, and then disappear. */
  async #expire(client: SimulatedClient, random: SeededRandom): Promise<void> {
    const { ensemble } = client;
    for (let turn = 0; ; turn += 1) {
      // Use a new key each time, because a write with an unknown outcome may take effect later.
      const key = `${expiringPrefix}${client.name}/${turn}`;
      const entryTtlMs = random.pick(entryTtlsMs);
      let sinceMs = this.#cluster.nowMs;
      const written = await ensemble.put(key, "here", { ttlMs: entryTtlMs }).catch(() => undefined);
      for (let isThere = written !== undefined; isThere;) {
        await pause(client, 20 + random.below(entryTtlMs));
        if (!this.#isHealed && random.chance(0.3)) {
          const requestedMs = this.#cluster.nowMs;
          const isTouched = await ensemble.touch(key, entryTtlMs).then(
            () => true,
            () => false,
          );
          if (isTouched) sinceMs = requestedMs;
        }
        const found = await ensemble.get(key).catch(() => null);
        const ageMs = this.#cluster.nowMs - sinceMs;
        if (found !== undefined) continue;
        if (ageMs < minTtlShare * entryTtlMs)
          this.#found("expiry", `${key} was gone ${ageMs} ms after it got ${entryTtlMs} ms`);
        isThere = false;
        this.#expirations += 1;
        if (this.#isHealed) this.#expired.add(client);
      }
      await pause(client, 50 + random.below(500));
    }
  }

  async #watch(client: SimulatedClient, isEvery: boolean): Promise<void> {
    const checker = new WatchChecker((what) => this.#found("watches", `${client.name}: ${what}`));
    this.#watches.push(checker);
    if (isEvery) this.#complete.add(checker);
    const changes = isEvery ? "every" : "latest";
    // Periodically close the watch, and resume it at its cursor.
    for (let from: "all" | { cursor: string } = "all"; ; await pause(client, 300)) {
      let left = Math.max(minEventsPerWatch, 2 * this.#keys.length);
      for await (const event of client.ensemble.watch({ prefix }, { changes, from })) {
        checker.take(event);
        from = { cursor: event.cursor };
        left -= 1;
        if (left === 0) break;
      }
      if (left !== 0) return;
      checker.resume();
    }
  }

  // -------------------------------------------------------------------------------------------------------- private

  /** Starts a client loop. The loops are endless, so one that returns or throws is a violation. */
  #run(client: SimulatedClient, run: () => Promise<void>): void {
    const ended = (error: unknown): void =>
      this.#found(
        "crash",
        `${client.name}: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`,
      );
    client.clock.enter(() => void run().then(() => ended("a watch has ended"), ended));
  }

  #missed(judge: Violation["judge"], what: string): void {
    this.#cluster.violate({ judge, what, atMs: this.#cluster.nowMs, isLate: true });
  }

  #found(judge: Violation["judge"], what: string): void {
    this.#cluster.violate({ judge, what, atMs: this.#cluster.nowMs });
  }
}
