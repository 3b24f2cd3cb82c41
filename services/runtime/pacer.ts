/** Spreads many tasks over time, so that other work runs between them. A token bucket: after a quiet time, tasks run faster. */
import type { Clock, TimerHandle } from "#machines/protocol/ports";

export interface Pace {
  /** Tasks in a millisecond, in the long run. */
  readonly perMs: number;
  /** Most tasks between two pauses. */
  readonly atOnce: number;
  /** Most tasks that a quiet time saves up. */
  readonly saved: number;
}

const pauseMs = 2;

export class Pacer<T> {
  readonly #clock: Clock;
  readonly #pace: Pace;
  readonly #run: (task: T) => void;
  readonly #waiting = new Set<T>();
  #timer: TimerHandle | null = null;
  #filledAtMs = -Infinity;
  #tokens = 0;
  #leftUntilPause = 0;

  constructor(clock: Clock, pace: Pace, run: (task: T) => void) {
    this.#clock = clock;
    this.#pace = pace;
    this.#run = run;
  }

  /** Tasks run in their order. One that waits already keeps its place, and runs once. */
  add(task: T): void {
    this.#waiting.add(task);
    if (this.#timer === null) this.#work();
  }

  delete(task: T): void {
    if (this.#waiting.delete(task) && this.#waiting.size === 0) this.clear();
  }

  /** Drops all waiting tasks, and leaves no timer. */
  clear(): void {
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    this.#timer = null;
    this.#waiting.clear();
  }

  #work(): void {
    const { perMs, atOnce, saved } = this.#pace;
    const now = this.#clock.now();
    if (this.#timer !== null || now - this.#filledAtMs >= pauseMs) {
      this.#tokens = Math.min(saved, this.#tokens + perMs * (now - this.#filledAtMs));
      this.#leftUntilPause = atOnce;
      this.#filledAtMs = now;
    }
    for (const task of this.#waiting) {
      if (this.#tokens < 1 || this.#leftUntilPause === 0) break;
      this.#tokens -= 1;
      this.#leftUntilPause -= 1;
      this.#waiting.delete(task);
      this.#run(task);
    }
    const waitMs = Math.max(pauseMs, Math.ceil((1 - this.#tokens) / perMs));
    this.#timer = this.#waiting.size === 0 ? null : this.#clock.setTimer(() => this.#work(), waitMs);
  }
}
