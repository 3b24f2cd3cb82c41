/** Estimates how long the next durable write of a node takes. */
import type { WriteBatch } from "#machines/protocol/ports";

/** The estimate covers this many of the latest writes. */
const windowSize = 8;
/**
 * A batch with at least this many objects or bytes counts as a burst. The steady load of a few hundred callers stays
 * below both limits.
 */
const burstObjects = 400;
const burstBytes = 2 * 1024 * 1024;
/**
 * The assumed duration of a write during a burst. A burst slows down turns and disk writes, on the leader too, before any slow write has been
 * measured. So the estimate cannot rely on measurements alone.
 */
const burstWriteMs = 600;
const burstLastsMs = 3000;

export class DiskLatency {
  readonly #samplesMs = new Float64Array(windowSize);
  #count = 0;
  #secondLongestMs = 0;
  #burstUntilMs = -Infinity;

  /**
   * Returns the second longest of the recent write durations, so that a single stall or process pause is ignored.
   * During a burst the estimate is at least `burstWriteMs`.
   */
  estimateMs(nowMs: number): number {
    return Math.max(this.#secondLongestMs, nowMs < this.#burstUntilMs ? burstWriteMs : 0);
  }

  /** Like `estimateMs`, but by the median, which a few hangs of the disk do not raise. */
  usualMs(nowMs: number): number {
    const minMs = nowMs < this.#burstUntilMs ? burstWriteMs : 0;
    // A burst on a fast disk asks for each write, and is spared the sort.
    if (this.#secondLongestMs <= minMs) return minMs;
    return Math.max(minMs, this.#samplesMs.toSorted()[windowSize / 2] ?? 0);
  }

  /** Called when the write of a batch starts. Detects bursts. */
  began({ objects }: WriteBatch, nowMs: number): void {
    let bytes = 0;
    for (const { object } of objects) bytes += object.value?.length ?? 0;
    if (objects.length >= burstObjects || bytes >= burstBytes) this.#burstUntilMs = nowMs + burstLastsMs;
  }

  record(durationMs: number): void {
    this.#samplesMs[this.#count % windowSize] = durationMs;
    this.#count += 1;
    let longest = 0;
    let second = 0;
    for (const sample of this.#samplesMs) {
      second = Math.max(second, Math.min(longest, sample));
      longest = Math.max(longest, sample);
    }
    this.#secondLongestMs = second;
  }
}
