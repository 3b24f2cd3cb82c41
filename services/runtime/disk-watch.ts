/** Times the writes of one disk, and tells a slow disk from one that hangs (PROTOCOL R31). */
import type { Clock } from "#machines/protocol/ports";
import { staleAfterMs } from "./service-time.ts";

/** A write that has taken this long is a problem for an operator. */
const hungAfterMs = 10_000;
/** The estimates cover this many of the latest writes. */
const windowSize = 8;

export class DiskWatch {
  /** The second longest of the recent writes, so that a single stall or process pause is ignored. */
  writeMs = 0;
  /** Whether the running write has taken so much longer than those of other nodes that they should lead. */
  isOverdue = false;
  readonly #clock: Clock;
  readonly #samplesMs = new Float64Array(windowSize);
  readonly #sampledAtMs = new Float64Array(windowSize);
  /** The samples as they count today. */
  readonly #countedMs = new Float64Array(windowSize);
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
    return this.#countedMs.toSorted()[windowSize / 2] ?? 0;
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
    const nowMs = this.#clock.now();
    const durationMs = nowMs - (this.#sinceMs ?? 0);
    this.#sinceMs = null;
    this.#hasReported = this.isOverdue = false;
    const at = this.#count++ % windowSize;
    this.#samplesMs[at] = durationMs;
    this.#sampledAtMs[at] = nowMs;
    // Samples do not age during a write, or a very slow disk would never have two that count.
    this.#estimate(nowMs - durationMs);
    return durationMs;
  }

  /**
   * Ages the samples and the running write. The write's age counts in ticks, so that a paused or busy process does not
   * blame its disk.
   * @param isOutrun tells whether other nodes have stored much faster since the write began. If all disks are slow, no
   * other node could lead better.
   * @returns whether the write has run for more than `maxTicks`.
   */
  tick(maxTicks: number, isOutrun: (sinceMs: number) => boolean): boolean {
    if (this.#sinceMs === null) this.#estimate(this.#clock.now());
    else if (++this.#ticks > maxTicks) {
      this.isOverdue ||= isOutrun(this.#sinceMs);
      return true;
    }
    return false;
  }

  /**
   * A stale sample counts like the fastest one, since a node with few writes would remember a stall for hours. A disk
   * that stays slow has no fast sample, and keeps its estimate.
   */
  #estimate(nowMs: number): void {
    const count = Math.min(this.#count, windowSize);
    let fastestMs = Infinity;
    for (let at = 0; at < count; at += 1) fastestMs = Math.min(fastestMs, this.#samplesMs[at] as number);
    let longestMs = (this.writeMs = 0);
    for (let at = 0; at < count; at += 1) {
      const isStale = nowMs - (this.#sampledAtMs[at] as number) > staleAfterMs;
      const countedMs = (this.#countedMs[at] = isStale ? fastestMs : (this.#samplesMs[at] as number));
      this.writeMs = Math.max(this.writeMs, Math.min(longestMs, countedMs));
      longestMs = Math.max(longestMs, countedMs);
    }
  }

  /** Calls `onHung` if the running write hangs, but only once for each write. */
  report(onHung: ((ms: number) => void) | undefined): void {
    if (this.#hasReported || this.hungMs === 0) return;
    this.#hasReported = true;
    onHung?.(this.hungMs);
  }
}
