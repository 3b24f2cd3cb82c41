/**
 * Clients that share work: they take a lock in turns, write under it, list all keys and watch them. Now and then one stands still, or loses its
 * network. What they are told of locks and watches has judges of its own; a page of a list is judged like reads of all its keys.
 */
import { defaultSettings } from "#machines/protocol/settings";
import type { Entry, Lock, Session } from "#machines/protocol/public-types";
import type { Cluster, SimulatedClient } from "./cluster.ts";
import { LockJudge } from "./checkers/locks.ts";
import type { Violation } from "./checkers/verdict.ts";
import { WatchJudge } from "./checkers/watches.ts";
import { streamOf, type SeededRandom } from "./random.ts";
import type { Workload } from "./workload.ts";

const ttlMs = 3000;
/** Of the keys of the workload that are in `demo`. */
const prefix = "k";
/** Written by whoever has the lock. */
const turnsKey = "turns";
/** Of keys that expire. */
const expiringPrefix = "x";
const entryTtlsMs = [400, 1500, 3000];
/** By the clocks of all machines, an entry is there for this share of its time. */
const surely = 0.97;
/** Longer than a session lives: what a client has asked for is sent when others have its lock. */
const longCutMs = ttlMs + 1500;
/** How long a holder waits for its write. */
const writeMs = 4 * ttlMs;

export interface SharersOptions {
  readonly seed: string | number;
  readonly count: number;
  /** All keys of the workload. */
  readonly keys: readonly string[];
  /** After healing, the lock goes round and watches are complete within this. */
  readonly withinMs: number;
}

/** A watch is left after so many events at least. It must get beyond `synced`. */
const eventsOfWatch = 150;
const manyKeys = 500;
/** Of each client. Such a run takes several times as long. */
const crowdChance = 0.01;

export class Sharers {
  readonly #cluster: Cluster;
  readonly #workload: Workload;
  readonly #options: SharersOptions;
  readonly #keys: readonly string[];
  readonly #clients: readonly SimulatedClient[];
  readonly #locks: LockJudge;
  readonly #watches: WatchJudge[] = [];
  /** Of them, those that ask for each change. */
  readonly #complete = new Set<WatchJudge>();
  #pages = 0;
  /** Whose entry has gone since the cluster was healed. */
  readonly #expired = new Set<SimulatedClient>();
  /** Who has had the lock since then. */
  readonly #served = new Set<SimulatedClient>();
  #expirations = 0;
  #isHealed = false;

  constructor(cluster: Cluster, workload: Workload, options: SharersOptions) {
    this.#cluster = cluster;
    this.#workload = workload;
    this.#options = options;
    this.#keys = options.keys.filter((key) => key.startsWith(prefix)).toSorted();
    this.#clients = Array.from({ length: options.count }, (_, index) => cluster.client(`s${index + 1}`));
    // At the edge of what is allowed. A slow clock is the dangerous one.
    for (const [index, { clock }] of this.#clients.entries())
      clock.drift(1 + (index === 1 ? 0.999 : -0.999) * defaultSettings.clockDrift);
    this.#locks = new LockJudge((what) => this.#found("locks", what));
  }

  /** How often what happened. */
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

  /** So many watches that the client paces them. */
  #watchInCrowd(client: SimulatedClient): void {
    for (let n = 0; n < 72; n += 1) this.#run(client, () => this.#watch(client, n % 3 === 0));
  }

  /** Once nobody writes any more: everybody is well, and hears of everything. */
  async judge(): Promise<void> {
    this.#isHealed = true;
    const { withinMs } = this.#options;
    const reader = this.#cluster.client("reader");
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
    // A client may have stood still until now, lose its next write, and only then write an entry.
    await this.#cluster.runUntil(this.#cluster.nowMs + withinMs, () => !missing().includes("expire"));
    const what = missing();
    const judge = what.includes("lock") ? "locks" : what.includes("expire") ? "expiry" : "watches";
    if (what !== "") this.#found(judge, `${withinMs} ms after healing: ${what}`);
    // A client whose write was lost waits for it before it asks again.
    const allServed = (): boolean => this.#served.size === this.#clients.length;
    if (what === "") await this.#cluster.runUntil(this.#cluster.nowMs + writeMs + withinMs, allServed);
    if (what === "" && !allServed()) this.#found("locks", "after healing, a client never gets the lock");
    this.#locks.end();
    for (const { key, version, kind, outcome } of this.#workload.operations) {
      if (outcome !== "ok" || kind === "get" || version === "") continue;
      if ([...this.#complete].some((watch) => watch.isMissing(key, version)))
        this.#found("watches", `a watch for each change left out ${key} at ${version}`);
    }
  }

  // ------------------------------------------------------------------------------------------------------ what they do

  async #takeTurns(client: SimulatedClient, random: SeededRandom): Promise<void> {
    let session: Session | undefined;
    for (;;) {
      if (session?.signal.aborted !== false) session = await client.ensemble.session({ ttlMs }).catch(() => undefined);
      // Some give up while their question or their grant is on its way.
      const patience = !this.#isHealed && random.chance(0.25) ? { timeoutMs: random.pick([2, 50, 500]) } : {};
      const lock = session && (await client.ensemble.acquire("turn", { session, ...patience }).catch(() => undefined));
      // It can be lost before its client hears of it.
      if (lock?.isHeld === true) await this.#work(client, lock, random);
      await pause(client, 20 + random.below(300));
    }
  }

  async #work(client: SimulatedClient, lock: Lock, random: SeededRandom): Promise<void> {
    this.#locks.granted(lock);
    if (this.#isHealed) this.#served.add(client);
    const { fencingToken: token } = lock;
    const happens = this.#isHealed
      ? "nothing"
      : random.pick(["nothing", "nothing", "nothing", "nothing", "cut", "pause"]);
    if (happens === "cut") {
      client.bus.setConnected(false);
      this.#cluster.time.after(random.pick([300, longCutMs, longCutMs]) * 1000, () => client.bus.setConnected(true));
    }
    const written = client.ensemble.put(turnsKey, String(token), { guard: lock, timeoutMs: writeMs }).then(
      ({ version }) => this.#locks.wrote(token, version),
      ({ code }: { readonly code?: string }) => code === "LOCK_LOST" && this.#locks.refused(lock),
    );
    if (happens === "pause") {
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
      // With many keys, each call is to read several pages, so that some begin with a whole range.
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
        this.#judgePage(client, invokedAt, entries, isInPage);
        if (isLast) break;
        [after, cursor] = [last, listing.cursor];
      }
    }
  }

  #judgePage(
    client: SimulatedClient,
    invokedAt: number,
    entries: readonly Entry<string>[],
    isInPage: (key: string) => boolean,
  ): void {
    this.#pages += 1;
    const strange = entries.find(({ key }) => !isInPage(key) || !this.#keys.includes(key));
    if (strange !== undefined) this.#found("lists", `a page holds ${strange.key}, which does not belong there`);
    const found = new Map(entries.map((entry) => [entry.key, entry]));
    for (const key of this.#keys) if (isInPage(key)) this.#workload.read(client.name, key, invokedAt, found.get(key));
  }

  /** An entry stays for its time, however leaders change, and then goes for ever. */
  async #expire(client: SimulatedClient, random: SeededRandom): Promise<void> {
    const { ensemble } = client;
    for (let turn = 0; ; turn += 1) {
      // Another one each time: a write whose outcome is not known may come later.
      const key = `${expiringPrefix}${client.name}/${turn}`;
      const entryTtlMs = random.pick(entryTtlsMs);
      let sinceMs = this.#cluster.nowMs;
      // Refused during an upgrade.
      const written = await ensemble.put(key, "here", { ttlMs: entryTtlMs }).catch(() => undefined);
      for (let isThere = written !== undefined; isThere;) {
        await pause(client, 20 + random.below(entryTtlMs));
        if (!this.#isHealed && random.chance(0.3)) {
          const askedMs = this.#cluster.nowMs;
          const isTouched = await ensemble.touch(key, entryTtlMs).then(
            () => true,
            () => false,
          );
          if (isTouched) sinceMs = askedMs;
        }
        const found = await ensemble.get(key).catch(() => null);
        const ageMs = this.#cluster.nowMs - sinceMs;
        if (found !== undefined) continue;
        if (ageMs < surely * entryTtlMs)
          this.#found("expiry", `${key} was gone ${ageMs} ms after it got ${entryTtlMs} ms`);
        isThere = false;
        this.#expirations += 1;
        if (this.#isHealed) this.#expired.add(client);
      }
      await pause(client, 50 + random.below(500));
    }
  }

  async #watch(client: SimulatedClient, isEvery: boolean): Promise<void> {
    const judge = new WatchJudge((what) => this.#found("watches", `${client.name}: ${what}`));
    this.#watches.push(judge);
    if (isEvery) this.#complete.add(judge);
    const changes = isEvery ? "every" : "latest";
    // Now and then the reader is away, and goes on at its cursor.
    for (let from: "all" | { cursor: string } = "all"; ; await pause(client, 300)) {
      let left = Math.max(eventsOfWatch, 2 * this.#keys.length);
      for await (const event of client.ensemble.watch({ prefix }, { changes, from })) {
        judge.take(event);
        from = { cursor: event.cursor };
        left -= 1;
        if (left === 0) break;
      }
      if (left !== 0) return;
      judge.resume();
    }
  }

  // ------------------------------------------------------------------------------------------------------------ inside

  /** What ends one of them is a fault. */
  #run(client: SimulatedClient, run: () => Promise<void>): void {
    const ended = (error: unknown): void =>
      this.#found(
        "crash",
        `${client.name}: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`,
      );
    client.clock.enter(() => void run().then(() => ended("a watch has ended"), ended));
  }

  #found(judge: Violation["judge"], what: string): void {
    this.#cluster.violate({ judge, what, atMs: this.#cluster.nowMs });
  }
}

function pause({ clock }: SimulatedClient, ms: number): Promise<void> {
  return new Promise((resolve) => void clock.setTimer(resolve, ms));
}
