/** The time until which a peer keeps its promise to a leader's lease. PROTOCOL R11; docs/decisions/0003. */
import type { Clock, TimerHandle } from "#machines/protocol/ports";

export class LeasePromiseTimer {
  readonly #clock: Clock;
  readonly #passed: (id: number) => void;
  #leasePromise: { id: number; until: number } | null = null;
  #timer: TimerHandle | null = null;
  /** Beats renew the lease: it has no timer, and whoever needs to know asks. */
  #isHeld = false;

  /** `passed` gets the newest id that the promise was given. */
  constructor(clock: Clock, passed: (id: number) => void) {
    this.#clock = clock;
    this.#passed = passed;
  }

  /** The longest deadline stands. */
  promiseLease(id: number, ms: number): void {
    if (ms <= 0) return;
    const until = Math.max(this.#clock.now() + ms, this.#leasePromise?.until ?? 0);
    this.#leasePromise = { id, until };
    if (!this.#isHeld) this.#timer ??= this.#clock.setTimer(() => this.#settle(), ms);
  }

  /** From now on beats renew the lease. */
  hold(): void {
    this.#isHeld = true;
    this.#clear();
  }

  /** They do so no more; they have promised it until then. */
  release(until: number): void {
    this.#isHeld = false;
    if (this.#leasePromise === null) return;
    this.#leasePromise.until = Math.max(this.#leasePromise.until, until);
    this.#timer ??= this.#clock.setTimer(
      () => this.#settle(),
      Math.max(0, this.#leasePromise.until - this.#clock.now()),
    );
  }

  /** While beats renew the lease, which they have promised until then: says so when it has ended. */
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

  #settle(): void {
    this.#timer = null;
    if (this.#leasePromise === null) return;
    const left = this.#leasePromise.until - this.#clock.now();
    if (left > 0) {
      this.#timer = this.#clock.setTimer(() => this.#settle(), left);
      return;
    }
    const { id } = this.#leasePromise;
    this.#leasePromise = null;
    this.#passed(id);
  }
}
