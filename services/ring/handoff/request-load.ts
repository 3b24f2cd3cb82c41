/** Estimates the rate of the requests that reach a node's vnodes, as an exponential moving average. */
import type { Clock } from "#protocol/ports";

/** The time constant of the average. After this long without a request, the node counts as idle. */
const windowMs = 1000;

export class RequestLoad {
  readonly #clock: Clock;
  #lastMs = -Infinity;
  /** The rate at `#lastMs`. */
  #perSecond = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  count(): void {
    const now = this.#clock.now();
    this.#perSecond = this.#at(now) + 1000 / windowMs;
    this.#lastMs = now;
  }

  get perSecond(): number {
    return this.#at(this.#clock.now());
  }

  #at(now: number): number {
    const silentMs = now - this.#lastMs;
    return silentMs < windowMs ? this.#perSecond * Math.exp(-silentMs / windowMs) : 0;
  }
}
