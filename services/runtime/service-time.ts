/**
 * Decides when a call has waited too long to finish in time. Under overload, a FIFO queue would start each call just
 * before its deadline, so all work would go to callers that have given up. Clients and leaders therefore refuse such
 * calls, each in its own queues. See decision 0044.
 */

/** A call keeps this time in reserve, for delays that the queue does not see, but between these shares of its timeout. */
const usualReserveMs = 500;
const minReserveShare = 0.05;
const maxReserveShare = 0.25;
/** The service may take this much longer than it has lately. */
const usualTolerance = 1.25;
/** A call may always wait for this share of its time. So an estimate that is too high cannot stop all work. */
const minWaitShare = 0.1;

/** A measured duration says nothing about a disk or a link after this time, because a fault may have ended since. */
export const staleAfterMs = 10_000;

export function reserveMs(timeoutMs: number): number {
  return Math.min(Math.max(usualReserveMs, minReserveShare * timeoutMs), maxReserveShare * timeoutMs);
}

/** Estimates how long a call takes once it has left its queue. */
export class ServiceTime {
  readonly #tolerance: number;
  #sampledAtMs = -Infinity;
  #lastMs = 0;
  #expectedMs = 0;

  constructor(tolerance = usualTolerance) {
    this.#tolerance = tolerance;
  }

  get expectedMs(): number {
    return this.#expectedMs;
  }

  /** Returns the estimate, or 0 if it is stale. */
  recentMs(nowMs: number): number {
    return nowMs - this.#sampledAtMs < staleAfterMs ? this.#expectedMs : 0;
  }

  /**
   * Records a service that has ended or timed out. The estimate is the lower of the last two samples, which do not
   * overlap in time, so a single stall does not raise it.
   */
  record(beganMs: number, clock: { now(): number }): void {
    if (beganMs < this.#sampledAtMs) return;
    this.#sampledAtMs = clock.now();
    const durationMs = this.#sampledAtMs - beganMs;
    this.#expectedMs = Math.min(this.#lastMs, durationMs);
    this.#lastMs = durationMs;
  }

  /** Whether a call that has entered its queue with `timeoutMs` must be refused when `leftMs` remain. `usualMs` is a duration that is known otherwise. */
  isTooLate(leftMs: number, timeoutMs: number, usualMs = 0): boolean {
    const neededMs = Math.max(usualMs, reserveMs(timeoutMs) + this.#tolerance * this.#expectedMs);
    return leftMs <= (1 - minWaitShare) * timeoutMs && leftMs <= neededMs;
  }
}
