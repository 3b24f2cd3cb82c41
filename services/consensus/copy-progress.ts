/**
 * Logs the start, the progress and the end of a peer's copy of its ensemble's data. Each member compares its hash tree after every election, so an
 * exchange that fetches no object is not logged.
 */
import type { StoredObject } from "#protocol/consensus/object";
import type { Clock, Log } from "#protocol/ports";

const progressEveryMs = 2000;

interface RunningCopy {
  readonly sinceMs: number;
  loggedAtMs: number;
  keys: number;
  bytes: number;
}

export class CopyProgress {
  readonly #peer: string;
  readonly #clock: Clock;
  readonly #log: Log;
  #copy: RunningCopy | null = null;

  /** @param peer the label of the peer, like `orders/n1`. */
  constructor(peer: string, clock: Clock, log: Log) {
    this.#peer = peer;
    this.#clock = clock;
    this.#log = log;
  }

  /** Whether a copy has begun and not completed. A failed exchange leaves it unfinished, and the next exchange continues it. */
  get isUnfinished(): boolean {
    return this.#copy !== null;
  }

  fetched(objects: readonly StoredObject[]): void {
    const nowMs = this.#clock.now();
    if (this.#copy === null) this.#log.write("info", `${this.#peer} begins to copy data from other members`);
    const copy = (this.#copy ??= { sinceMs: nowMs, loggedAtMs: nowMs, keys: 0, bytes: 0 });
    copy.keys += objects.length;
    for (const { value } of objects) copy.bytes += value?.length ?? 0;
    if (nowMs - copy.loggedAtMs < progressEveryMs) return;
    copy.loggedAtMs = nowMs;
    this.#report(`${this.#peer} has copied ${copy.keys} keys so far`, copy);
  }

  finished(): void {
    const copy = this.#copy;
    this.#copy = null;
    if (copy !== null) this.#report(`${this.#peer} has finished its copy of ${copy.keys} keys`, copy);
  }

  #report(message: string, { keys, bytes, sinceMs }: RunningCopy): void {
    const ms = Math.round(this.#clock.now() - sinceMs);
    const perSecond = (count: number): number => Math.round((1000 * count) / ms);
    const rates = ms === 0 ? {} : { keysPerSecond: perSecond(keys), bytesPerSecond: perSecond(bytes) };
    this.#log.write("info", message, { keys, bytes, ms, ...rates });
  }
}
