/** Estimates how long the next durable write of a node takes. */
import type { WriteBatch } from "#machines/protocol/ports";

/** The estimate covers this many of the latest writes. */
const windowSize = 8;
/** A batch with so many objects or bytes is part of a burst. Steady load of a few hundred callers stays below both. */
const burstObjects = 400;
const burstBytes = 2 * 1024 * 1024;
/** During a burst, turns and writes are long on the leader too. They are taken to need this long before any has been measured. */
const burstWriteMs = 600;
const burstLastsMs = 3000;

export class DiskLatency {
  readonly #samplesMs = new Float64Array(windowSize);
  #count = 0;
  #secondLongestMs = 0;
  #burstUntilMs = -Infinity;

  /** The second longest of the latest writes, so that a single stall or a pause of the process does not count. It is more during a burst. */
  estimateMs(nowMs: number): number {
    return Math.max(this.#secondLongestMs, nowMs < this.#burstUntilMs ? burstWriteMs : 0);
  }

  /** The write of a batch begins. */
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
