/** Clients that give entries a TTL in each possible way, and read and rewrite them until they are gone. */
import type { Entry, Session } from "#services/types/public-types";
import { defaultSettings } from "#protocol/settings";
import { type Cluster, homeTag, type SimulatedClient } from "../../cluster.ts";
import type { SeededRandom } from "../../random.ts";
import { codeOf, pause } from "../stage.ts";
import { type Gap, judgeLife, type Life, type Reading } from "./lifetimes.ts";

const ways = ["put", "create", "touch", "commit", "session", "counter", "counter"] as const;
/** The first addition to a counter is so large that no later window reaches it. */
const firstAmount = 1_000_000;
/** The session outlasts every run. */
const sessionTtlMs = 3_600_000;

export class Writers {
  readonly counts = { writes: 0, reads: 0, expired: 0, kept: 0, additions: 0 };
  readonly #cluster: Cluster;
  readonly #gaps: () => readonly Gap[];

  constructor(cluster: Cluster, gaps: () => readonly Gap[]) {
    this.#cluster = cluster;
    this.#gaps = gaps;
  }

  /** Starts a client that has one entry with this TTL at a time. */
  start(name: string, ttlMs: number, random: SeededRandom): void {
    const client = this.#cluster.client(name, 2000);
    client.clock.enter(() => void this.#run(client, ttlMs, random));
  }

  async #run(client: SimulatedClient, ttlMs: number, random: SeededRandom): Promise<void> {
    const cluster = this.#cluster;
    for (let turn = 0; ; turn += 1) {
      await pause(client, random.below(turn === 0 ? 1000 : 4000));
      // Each turn has a new key, because a write with an unknown outcome may take effect later.
      const key = `${homeTag}${client.name}/${turn}`;
      const way = random.pick(ways);
      const sentMs = await this.#write(client, key, ttlMs, way).catch(() => null);
      if (sentMs === null) continue;
      this.counts.writes += 1;
      const life = { key, ttlMs, sentMs, acknowledgedMs: cluster.nowMs };
      await this.#follow(client, life, random, way === "counter");
    }
  }

  /** @returns the time at which the call that set the TTL was made. */
  async #write({ ensemble }: SimulatedClient, key: string, ttlMs: number, way: (typeof ways)[number]): Promise<number> {
    let session: Session | undefined;
    if (way === "session") session = await ensemble.session({ ttlMs: sessionTtlMs });
    if (way === "touch") await ensemble.put(key, "here", { ttlMs: 2 * ttlMs });
    const sentMs = this.#cluster.nowMs;
    if (way === "touch") await ensemble.touch(key, ttlMs);
    else if (way === "counter") await ensemble.counter(key).add(firstAmount, { ttlMs });
    else if (way === "create") await ensemble.create(key, "here", { ttlMs });
    else if (way === "commit") await ensemble.atomic().put(key, "here", { ttlMs }).put(`${key}/2`, "here").commit();
    else await ensemble.put(key, "here", { ttlMs, ...(session && { session }) });
    return sentMs;
  }

  async #follow(client: SimulatedClient, life: Life, random: SeededRandom, isCounter: boolean): Promise<void> {
    const cluster = this.#cluster;
    for (;;) {
      await pause(client, random.exponential(Math.min(life.ttlMs / 3, 1000)));
      const sentMs = cluster.nowMs;
      const reading = isCounter ? this.#count(client, life, random) : this.#read(client, life, random);
      const expiresInMs = await reading.catch((error: unknown) => void codeOf(error));
      if (expiresInMs === undefined) continue;
      this.counts.reads += 1;
      const read = { sentMs, answeredMs: cluster.nowMs, expiresInMs };
      const what = judgeLife(life, read, this.#gaps(), defaultSettings.clockDrift);
      if (what !== null) cluster.violate({ judge: "expiry", what, atMs: cluster.nowMs });
      if (expiresInMs !== null) continue;
      this.counts.expired += 1;
      return;
    }
  }

  /** Each rewrite depends on the version, because one that came after the expiry would make a new entry. */
  async #read(
    { ensemble }: SimulatedClient,
    { key, ttlMs }: Life,
    random: SeededRandom,
  ): Promise<Reading["expiresInMs"]> {
    const leftOf = (entry: Entry<string> | undefined) => (entry === undefined ? null : (entry.expiresInMs ?? Infinity));
    const entry = await ensemble.get(key);
    if (entry === undefined || random.chance(0.6)) return leftOf(entry);
    const options = { keepTtl: true, ttlMs: random.chance(0.5) ? ttlMs : undefined };
    const way = random.pick(["update", "commit", "transaction"]);
    this.counts.kept += 1;
    if (way === "update") return leftOf(await ensemble.update(key, entry.version, "kept", options));
    if (way === "commit") await ensemble.atomic().check(key, entry.version).put(key, "kept", options).commit();
    else await ensemble.transaction(async (tx) => (await tx.get(key)) && tx.put(key, "kept", options));
    return leftOf(await ensemble.get(key));
  }

  /** Concurrent additions share a chain. None of them may prolong the window, or get the total of another. */
  async #count(
    { ensemble }: SimulatedClient,
    { key, ttlMs }: Life,
    random: SeededRandom,
  ): Promise<Reading["expiresInMs"]> {
    const counter = ensemble.counter(key);
    const add = (): Promise<number> => counter.add(1, { ttlMs: random.chance(0.5) ? ttlMs : undefined });
    const totals = await Promise.all(Array.from({ length: random.below(5) }, add));
    const own = totals.filter((total) => total > firstAmount);
    this.counts.additions += totals.length;
    if (new Set(own).size < own.length)
      this.#cluster.violate({
        judge: "counters",
        what: `${key} has returned ${own.join(", ")}`,
        atMs: this.#cluster.nowMs,
      });
    return Math.min(...(totals.length > 0 ? totals : [await counter.get()])) >= firstAmount ? "some" : null;
  }
}
