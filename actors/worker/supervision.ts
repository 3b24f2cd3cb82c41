/** What a worker provides to its running effects: slots, deadlines, and the isolation of an effect that may kill it. */
import { pause } from "#common/waits";
import type { Clock } from "#protocol/ports";

/** Bounds the number of running effects. A slot that becomes free goes to the lane that has waited longest. */
export class Slots {
  readonly #clock: Clock;
  readonly #waiting = new Set<() => void>();
  #free: number;

  constructor(clock: Clock, count: number) {
    this.#clock = clock;
    this.#free = count;
  }

  get free(): number {
    return this.#free;
  }

  async take(): Promise<void> {
    if (this.#free > 0) this.#free -= 1;
    else await new Promise<void>((resolve) => this.#waiting.add(resolve));
  }

  /** Returns false if it has got no slot in time, or before `signal` has aborted. */
  async takeWithin(ms: number, signal: AbortSignal): Promise<boolean> {
    if (this.#free > 0) return this.take().then(() => true);
    let give!: () => void;
    const given = new Promise<void>((resolve) => (give = resolve));
    this.#waiting.add(give);
    await pause(this.#clock, ms, signal, given);
    return !this.#waiting.delete(give);
  }

  release(): void {
    const [give] = this.#waiting;
    if (give === undefined) return void (this.#free += 1);
    this.#waiting.delete(give);
    give();
  }
}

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
    const drained = pause(this.#clock, maxWaitMs, signal, Promise.allSettled(this.#running));
    // An effect that outlasts this wait is not waited for again.
    this.#running.clear();
    const running = drained.then(run);
    this.#alone = drained
      .then(() => pause(this.#clock, maxWaitMs, signal, Promise.allSettled([running])))
      .then(() => (this.#alone = undefined));
    return running;
  }
}
