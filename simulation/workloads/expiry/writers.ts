/** Clients that give entries a TTL in each possible way, and read them until they are gone. */
import type { Session } from "#services/types/public-types";
import { defaultSettings } from "#protocol/settings";
import { type Cluster, homeTag, type SimulatedClient } from "../../cluster.ts";
import type { SeededRandom } from "../../random.ts";
import { pause } from "../stage.ts";
import { type Gap, judgeLife, type Life } from "./lifetimes.ts";

const ways = ["put", "create", "touch", "commit", "session"] as const;
/** The session outlasts every run. */
const sessionTtlMs = 3_600_000;

export class Writers {
  readonly counts = { writes: 0, reads: 0, expired: 0 };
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
      const sentMs = await this.#write(client, key, ttlMs, random.pick(ways)).catch(() => null);
      if (sentMs === null) continue;
      this.counts.writes += 1;
      await this.#follow(client, { key, ttlMs, sentMs, acknowledgedMs: cluster.nowMs }, random);
    }
  }

  /** @returns the time at which the call that set the TTL was made. */
  async #write({ ensemble }: SimulatedClient, key: string, ttlMs: number, way: (typeof ways)[number]): Promise<number> {
    let session: Session | undefined;
    if (way === "session") session = await ensemble.session({ ttlMs: sessionTtlMs });
    if (way === "touch") await ensemble.put(key, "here", { ttlMs: 2 * ttlMs });
    const sentMs = this.#cluster.nowMs;
    if (way === "touch") await ensemble.touch(key, ttlMs);
    else if (way === "create") await ensemble.create(key, "here", { ttlMs });
    else if (way === "commit") await ensemble.atomic().put(key, "here", { ttlMs }).put(`${key}/2`, "here").commit();
    else await ensemble.put(key, "here", { ttlMs, ...(session && { session }) });
    return sentMs;
  }

  async #follow(client: SimulatedClient, life: Life, random: SeededRandom): Promise<void> {
    const cluster = this.#cluster;
    for (;;) {
      await pause(client, random.exponential(Math.min(life.ttlMs / 3, 1000)));
      const sentMs = cluster.nowMs;
      const entry = await client.ensemble.get(life.key).catch(() => null);
      if (entry === null) continue;
      this.counts.reads += 1;
      const expiresInMs = entry === undefined ? null : (entry.expiresInMs ?? Infinity);
      const read = { sentMs, answeredMs: cluster.nowMs, expiresInMs };
      const what = judgeLife(life, read, this.#gaps(), defaultSettings.clockDrift);
      if (what !== null) cluster.violate({ judge: "expiry", what, atMs: cluster.nowMs });
      if (entry !== undefined) continue;
      this.counts.expired += 1;
      return;
    }
  }
}
