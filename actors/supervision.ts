/** What a worker provides to its running effects: deadlines, and the isolation of an effect that may kill it. */
import type { Clock } from "#machines/protocol/ports";
import { within } from "./call.ts";

/** These timers also follow the jumps of a test cluster's time. */
export class Deadlines {
  readonly #clock: Clock;
  readonly #pending = new Map<() => void, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the function that cancels the deadline. */
  set(ms: number, callback: () => void): () => void {
    const cancel = (): void => {
      this.#clock.clearTimer(timer);
      this.#pending.delete(fire);
    };
    const fire = (): void => {
      cancel();
      callback();
    };
    const timer = this.#clock.setTimer(fire, ms);
    this.#pending.set(fire, this.#clock.wall() + ms);
    return cancel;
  }

  fireOverdue(): void {
    for (const [fire, at] of this.#pending) if (at <= this.#clock.wall()) fire();
  }
}

/** Neither side of an isolation waits longer than this for the other, because any effect may hang. */
const maxWaitMs = 30_000;

/** Lets effects run side by side, or one alone, so that the next death of the worker cuts no other short. */
export class Isolation {
  readonly #clock: Clock;
  readonly #running = new Set<Promise<unknown>>();
  #alone: Promise<unknown> | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isWanted(): boolean {
    return this.#alone !== undefined;
  }

  async together<T>(run: () => Promise<T>): Promise<T> {
    while (this.#alone !== undefined) await this.#alone;
    const running = run();
    this.#running.add(running);
    return running.finally(() => this.#running.delete(running));
  }

  async alone<T>(signal: AbortSignal, run: () => Promise<T>): Promise<T> {
    while (this.#alone !== undefined) await this.#alone;
    const drained = within(this.#clock, maxWaitMs, signal, Promise.allSettled(this.#running));
    // An effect that outlasts this wait is not waited for again.
    this.#running.clear();
    const running = drained.then(run);
    this.#alone = drained
      .then(() => within(this.#clock, maxWaitMs, signal, Promise.allSettled([running])))
      .then(() => (this.#alone = undefined));
    return running;
  }
}
