/** Tells whether a disk hangs, by the age of the write that it is working on. */
import type { Clock } from "#machines/protocol/ports";

/** A disk counts as hung when one write has taken this long. */
const hungAfterMs = 10_000;

export class DiskWatch {
  readonly #clock: Clock;
  /** The start of the running write, or null. */
  #sinceMs: number | null = null;
  #hasReported = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  began(): void {
    this.#sinceMs = this.#clock.now();
  }

  /** @returns the duration of the write. */
  ended(): number {
    const durationMs = this.#ageMs;
    this.#sinceMs = null;
    this.#hasReported = false;
    return durationMs;
  }

  /** The duration of the running write if it counts as hung, and otherwise 0. */
  get hungMs(): number {
    const ageMs = this.#ageMs;
    return ageMs < hungAfterMs ? 0 : ageMs;
  }

  /** Calls `onHung` if the running write hangs, but only once for each write. */
  report(onHung: ((ms: number) => void) | undefined): void {
    if (this.#hasReported || this.hungMs === 0) return;
    this.#hasReported = true;
    onHung?.(this.hungMs);
  }

  get #ageMs(): number {
    return this.#sinceMs === null ? 0 : this.#clock.now() - this.#sinceMs;
  }
}
