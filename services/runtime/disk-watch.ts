/** Times the writes of one disk, and tells a slow disk from one that hangs (PROTOCOL R31). */
import type { Clock } from "#machines/protocol/ports";

/** A write that has taken this long is a problem for an operator. */
const hungAfterMs = 10_000;
/** The estimates cover this many of the latest writes. */
const windowSize = 8;

export class DiskWatch {
  /** The second longest of the recent writes, so that a single stall or process pause is ignored. */
  writeMs = 0;
  /** Whether the running write has taken so long that others must not rely on this node. */
  isOverdue = false;
  readonly #clock: Clock;
  readonly #samplesMs = new Float64Array(windowSize);
  #count = 0;
  /** The start of the running write, or null. */
  #sinceMs: number | null = null;
  #ticks = 0;
  #hasReported = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The median of the recent writes, which a few hangs do not raise. */
  get usualWriteMs(): number {
    return this.#samplesMs.toSorted()[windowSize / 2] ?? 0;
  }

  /** The duration of the running write if it counts as hung, and otherwise 0. */
  get hungMs(): number {
    const ageMs = this.#sinceMs === null ? 0 : this.#clock.now() - this.#sinceMs;
    return ageMs < hungAfterMs ? 0 : ageMs;
  }

  began(): void {
    this.#sinceMs = this.#clock.now();
    this.#ticks = 0;
  }

  /** @returns the duration of the write. */
  ended(): number {
    const durationMs = this.#clock.now() - (this.#sinceMs ?? 0);
    this.#sinceMs = null;
    this.#hasReported = this.isOverdue = false;
    this.#samplesMs[this.#count++ % windowSize] = durationMs;
    let longestMs = (this.writeMs = 0);
    for (const sampleMs of this.#samplesMs) {
      this.writeMs = Math.max(this.writeMs, Math.min(longestMs, sampleMs));
      longestMs = Math.max(longestMs, sampleMs);
    }
    return durationMs;
  }

  /** Ages the running write. Its age counts in ticks, so that a paused or busy process does not blame its disk. */
  tick(maxTicks: number): void {
    this.isOverdue = this.#sinceMs !== null && ++this.#ticks > maxTicks;
  }

  /** Calls `onHung` if the running write hangs, but only once for each write. */
  report(onHung: ((ms: number) => void) | undefined): void {
    if (this.#hasReported || this.hungMs === 0) return;
    this.#hasReported = true;
    onHung?.(this.hungMs);
  }
}
