/** The clocks that a test cluster gives to its network, its clients and its nodes. */
import type { Clock, TimerHandle } from "#protocol/ports";
import { realClock } from "./real-clock.ts";

/**
 * The maximum number of event-loop turns for which an overdue timer waits for the cluster to become idle. A request takes about ten turns. The limit
 * is needed because a cluster under constant load is never idle.
 */
const maxWaitTurns = 32;

interface Timer {
  readonly callback: () => void;
  readonly dueMs: number;
}

/**
 * A clock that follows real time while the process keeps up. Frames and disk writes take precedence over timers, and the
 * monotonic time waits for an overdue timer. So a stall of the process (a busy machine, a breakpoint, slow code under
 * test) uses up no timeout: it causes no election, and fails no quorum round. The wall time never waits.
 */
export class ClusterClock implements Clock {
  readonly wall = realClock.wall;
  readonly #maxLateMs: number;
  /** The timers in the order of their due times. */
  readonly #timers: Timer[] = [];
  /** The real timer for the first of them. */
  #alarm: TimerHandle | undefined;
  #nowMs = 0;
  #stalledMs = 0;
  #deferred = 0;
  #isFiring = false;

  /** @param maxLateMs how far the time runs past a timer that has not fired. It must be well below each timeout. */
  constructor(maxLateMs: number = 20) {
    this.#maxLateMs = maxLateMs;
  }

  readonly now = (): number => {
    const freeMs = realClock.now() - this.#stalledMs;
    const limitMs = (this.#timers[0]?.dueMs ?? Infinity) + this.#maxLateMs;
    this.#stalledMs += Math.max(0, freeMs - limitMs);
    // Rounding must not turn the time back.
    this.#nowMs = Math.max(this.#nowMs, Math.min(freeMs, limitMs));
    return this.#nowMs;
  };

  /** The real time that `now` had left out at its last call. */
  get stalledMs(): number {
    return this.#stalledMs;
  }

  readonly setTimer = (callback: () => void, delayMs: number): TimerHandle => {
    const timer: Timer = { callback, dueMs: this.now() + (delayMs > 0 ? delayMs : 0) };
    const index = this.#countDueBy(timer.dueMs);
    this.#timers.splice(index, 0, timer);
    if (index === 0) this.#arm();
    return timer;
  };

  readonly clearTimer = (timer: TimerHandle): void => {
    if (this.#remove(timer as Timer) && this.#timers.length === 0) this.#arm();
  };

  readonly defer = (callback: () => void): void => {
    this.#deferred += 1;
    realClock.defer(() => {
      this.#deferred -= 1;
      callback();
    });
  };

  /** Resolves when no deferred callback and no overdue timer is left. */
  async whenIdle(): Promise<void> {
    while (this.#deferred > 0 || this.#isFiring) await new Promise<void>((resolve) => realClock.defer(resolve));
  }

  #countDueBy(atMs: number): number {
    let low = 0;
    let high = this.#timers.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#timers[middle] as Timer).dueMs <= atMs) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #remove(timer: Timer): boolean {
    // A stall is counted before the timer that limits the time is gone.
    this.now();
    const index = this.#timers.lastIndexOf(timer, this.#countDueBy(timer.dueMs) - 1);
    if (index >= 0) this.#timers.splice(index, 1);
    return index >= 0;
  }

  #arm(): void {
    if (this.#alarm !== undefined) realClock.clearTimer(this.#alarm);
    const [first] = this.#timers;
    if (first === undefined || this.#isFiring) return;
    this.#alarm = realClock.setTimer(() => this.#fireWhenIdle(maxWaitTurns), Math.ceil(first.dueMs - this.now()));
  }

  #fireWhenIdle(turnsLeft: number): void {
    this.#isFiring = true;
    realClock.defer(() => {
      if (this.#deferred > 0 && turnsLeft > 0) this.#fireWhenIdle(turnsLeft - 1);
      else this.#fireDue();
    });
  }

  #fireDue(): void {
    try {
      // A callback may clear a later timer of its batch.
      for (const timer of this.#timers.slice(0, this.#countDueBy(this.now())))
        if (this.#remove(timer)) timer.callback();
    } finally {
      this.#isFiring = false;
      this.#arm();
    }
  }
}

/** The clock of one boot of a node. After `halt`, none of its callbacks runs, as in a killed process. */
export class HaltableClock implements Clock {
  readonly now = (): number => this.#clock.now();
  readonly wall = realClock.wall;
  readonly #clock: Clock;
  readonly #timers = new Set<TimerHandle>();
  #isHalted = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  readonly setTimer = (callback: () => void, delayMs: number): TimerHandle => {
    if (this.#isHalted) return {};
    const timer = this.#clock.setTimer(() => {
      this.#timers.delete(timer);
      callback();
    }, delayMs);
    this.#timers.add(timer);
    return timer;
  };

  readonly clearTimer = (timer: TimerHandle): void => {
    if (this.#timers.delete(timer)) this.#clock.clearTimer(timer);
  };

  readonly defer = (callback: () => void): void => {
    if (!this.#isHalted) this.#clock.defer(() => void (this.#isHalted || callback()));
  };

  halt(): void {
    this.#isHalted = true;
    for (const timer of this.#timers) this.clearTimer(timer);
  }
}
