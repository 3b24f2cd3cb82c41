/** Measures a node's request rate and mean latency between two reports to inspectors. */
import type { NodeVitals } from "#protocol/trace";

/** Several inspectors share one interval. */
const minIntervalMs = 900;
/** After a longer gap, no inspector has been watching. */
const maxIntervalMs = 15_000;

export class RequestLoad {
  #sinceMs = -Infinity;
  #count = 0;
  #timed = 0;
  #totalMs = 0;
  #last: NodeVitals["load"] = null;

  /** @param durationMs null for a request that waits by design, such as a watch. */
  add(durationMs: number | null): void {
    this.#count += 1;
    if (durationMs === null) return;
    this.#timed += 1;
    this.#totalMs += durationMs;
  }

  read(nowMs: number): NodeVitals["load"] {
    const intervalMs = nowMs - this.#sinceMs;
    if (intervalMs < minIntervalMs) return this.#last;
    const meanMs = this.#timed === 0 ? null : this.#totalMs / this.#timed;
    this.#last = intervalMs > maxIntervalMs ? null : { perSecond: (1000 * this.#count) / intervalMs, meanMs };
    this.#sinceMs = nowMs;
    this.#count = this.#timed = this.#totalMs = 0;
    return this.#last;
  }
}
