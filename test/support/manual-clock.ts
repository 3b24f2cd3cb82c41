/** A clock that a test sets by hand: its two times can differ, and its timers can be late. For punctual timers, see virtual-clock.ts. */
import type { Clock } from "#protocol/ports";

export class ManualClock implements Clock {
  monotonicMs: number;
  wallMs: number;
  readonly #timers = new Set<{ readonly callback: () => void }>();

  constructor(monotonicMs = 1000, wallMs = 5_000_000) {
    this.monotonicMs = monotonicMs;
    this.wallMs = wallMs;
  }

  now = () => this.monotonicMs;
  wall = () => this.wallMs;
  clearTimer = (timer: unknown) => void this.#timers.delete(timer as never);
  defer = (callback: () => void) => callback();

  setTimer(callback: () => void): object {
    const timer = { callback };
    this.#timers.add(timer);
    return timer;
  }

  get armed(): number {
    return this.#timers.size;
  }

  /** Moves both times. No timer fires. */
  pass(ms: number): void {
    this.monotonicMs += ms;
    this.wallMs += ms;
  }

  /** Moves both times. Then each armed timer fires, whatever its delay, in the order in which they were set. */
  fireAfter(ms: number): void {
    this.pass(ms);
    for (const timer of [...this.#timers]) if (this.#timers.delete(timer)) timer.callback();
  }
}
