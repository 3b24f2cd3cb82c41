/** Estimates how long the next durable write of a node takes. */

/** The estimate covers this many of the latest writes. */
const windowSize = 8;

export class DiskLatency {
  readonly #samplesMs = new Float64Array(windowSize);
  #count = 0;
  #estimateMs = 0;

  /** The second longest of the latest writes. A single stall, or a pause of the process, does not raise it. */
  get estimateMs(): number {
    return this.#estimateMs;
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
    this.#estimateMs = second;
  }
}
