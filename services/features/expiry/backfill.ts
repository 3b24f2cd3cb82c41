/**
 * Rewrites the entries that lack a usable stamp: those of earlier releases, and those that were written without a lease or under a clock that was
 * lost since. Without a stamp, each new leader would start their TTL again. A rewrite keeps the value and the version, and watchers do not see it.
 */
import type { StoredObject } from "#protocol/consensus/object";
import type { Clock } from "#protocol/ports";
import type { LeaderContext } from "../../consensus/feature-interfaces.ts";
import { diskBytesOf } from "../../storage/space/disk-space.ts";

export interface BackfillPorts {
  readonly clock: Clock;
  readonly leader: Pick<LeaderContext, "hold" | "writer" | "admit">;
  /** Returns the object's value with its stamp, or null while the clock is not in use. */
  stamped(object: StoredObject): Uint8Array | null;
}

/** The most rewrites that run at a time, so that clients' requests are served between them. */
const maxAtOnce = 128;
const holdTimeoutMs = 3000;

export class Backfill {
  /** The keys that need a stamp. The owner adds and removes them as their values change. */
  readonly keys = new Set<string>();
  readonly #ports: BackfillPorts;
  readonly #running = new Set<string>();

  constructor(ports: BackfillPorts) {
    this.#ports = ports;
  }

  /** Starts the next rewrites. */
  work(): void {
    let left = maxAtOnce - this.#running.size;
    for (const key of this.keys) {
      if (left === 0) return;
      if (this.#running.has(key)) continue;
      left -= 1;
      this.#rewrite(key);
    }
  }

  #rewrite(key: string): void {
    const { clock, leader, stamped } = this.#ports;
    this.#running.add(key);
    const isQueued = leader.hold(key, clock.now() + holdTimeoutMs, (held, release) => {
      const end = (): void => {
        this.#running.delete(key);
        release();
      };
      if ("failed" in held ? held.failed.code === "CORRUPT" : held.object === null) this.keys.delete(key);
      const object = "failed" in held || !this.keys.has(key) ? null : held.object;
      const value = object && stamped(object);
      if (object === null || value === null || leader.admit(diskBytesOf(key, value)) !== null) return end();
      return leader.writer.replicate(leader.writer.reserve(key, value, object.version), end);
    });
    if (!isQueued) this.#running.delete(key);
  }
}
