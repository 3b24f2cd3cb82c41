/** Times a follower's lease promise: until the promise ends, the peer votes for no other candidate. See PROTOCOL R11 and decision 0003. */
import type { Clock, TimerHandle } from "#protocol/ports";

export class LeasePromiseTimer {
  readonly #clock: Clock;
  readonly #passed: (id: number) => void;
  #leasePromise: { id: number; until: number } | null = null;
  #timer: TimerHandle | null = null;
  /** True while node heartbeats renew the promise. No timer runs then, and `check` tests the deadline on demand. */
  #isHeld = false;

  /** @param passed called when the promise has ended, with the id of its latest renewal. */
  constructor(clock: Clock, passed: (id: number) => void) {
    this.#clock = clock;
    this.#passed = passed;
  }

  /** Extends the promise to at least `ms` from now. It is never shortened. */
  promiseLease(id: number, ms: number): void {
    if (ms <= 0) return;
    const until = Math.max(this.#clock.now() + ms, this.#leasePromise?.until ?? 0);
    this.#leasePromise = { id, until };
    if (!this.#isHeld) this.#timer ??= this.#clock.setTimer(() => this.#onTimer(), ms);
  }

  /** Stops the timer, because node heartbeats renew the promise from now on. */
  hold(): void {
    this.#isHeld = true;
    this.#clear();
  }

  /** Restarts the timer when node heartbeats no longer renew the promise. @param until the time to which the heartbeats have extended the promise. */
  release(until: number): void {
    this.#isHeld = false;
    if (this.#leasePromise === null) return;
    this.#leasePromise.until = Math.max(this.#leasePromise.until, until);
    this.#timer ??= this.#clock.setTimer(
      () => this.#onTimer(),
      Math.max(0, this.#leasePromise.until - this.#clock.now()),
    );
  }

  /**
   * Ends the promise if its deadline has passed while the timer is stopped by `hold`.
   * @param until the time to which node heartbeats have extended the promise.
   */
  check(until: number): void {
    if (!this.#isHeld || this.#leasePromise === null) return;
    if (Math.max(this.#leasePromise.until, until) > this.#clock.now()) return;
    const { id } = this.#leasePromise;
    this.#leasePromise = null;
    this.#passed(id);
  }

  close(): void {
    this.#clear();
    this.#leasePromise = null;
  }

  #clear(): void {
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    this.#timer = null;
  }

  #onTimer(): void {
    this.#timer = null;
    if (this.#leasePromise === null) return;
    const left = this.#leasePromise.until - this.#clock.now();
    if (left > 0) {
      this.#timer = this.#clock.setTimer(() => this.#onTimer(), left);
      return;
    }
    const { id } = this.#leasePromise;
    this.#leasePromise = null;
    this.#passed(id);
  }
}
