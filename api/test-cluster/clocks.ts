/** The clocks that a test cluster gives to its network, its clients and its nodes. */
import type { Clock, TimerHandle } from "#machines/protocol/ports";
import { realClock } from "./real-clock.ts";

/**
 * The maximum number of event-loop turns for which an overdue timer waits for the cluster to become idle. A request takes about ten turns. The limit
 * is needed because a cluster under constant load is never idle.
 */
const maxWaitTurns = 32;
/** Overdue timers that are this close together fire in one turn. The span is far below the gap between a heartbeat and its timeout. */
const batchMs = 20;

interface Timer {
  readonly callback: () => void;
  readonly dueMs: number;
  readonly handle: TimerHandle;
}

/**
 * A real-time clock on which frames and disk writes take precedence over timers. After a stall of the process (a busy machine, a breakpoint, slow
 * code under test), heartbeat timers and their timeouts are all overdue. They fire in the order of their due times, and the work that one timer
 * causes ends before the next timer fires. So a stall causes no election, and fails no quorum round. Only a stall that outlasts the timeout of a call
 * can fail that call.
 */
export class ClusterClock implements Clock {
  readonly now = realClock.now;
  readonly wall = realClock.wall;
  readonly #overdue = new Set<Timer>();
  #deferred = 0;
  #isFiring = false;

  readonly setTimer = (callback: () => void, delayMs: number): TimerHandle => {
    const handle = realClock.setTimer(() => {
      this.#overdue.add(timer);
      if (!this.#isFiring) this.#fireWhenIdle(maxWaitTurns);
    }, delayMs);
    const timer: Timer = { callback, dueMs: this.now() + delayMs, handle };
    return timer;
  };

  readonly clearTimer = (timer: TimerHandle): void => {
    realClock.clearTimer((timer as Timer).handle);
    this.#overdue.delete(timer as Timer);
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

  #fireWhenIdle(turnsLeft: number): void {
    this.#isFiring = this.#overdue.size > 0;
    if (!this.#isFiring) return;
    realClock.defer(() => {
      if (this.#deferred > 0 && turnsLeft > 0) return this.#fireWhenIdle(turnsLeft - 1);
      try {
        return this.#fireEarliest();
      } finally {
        this.#fireWhenIdle(maxWaitTurns);
      }
    });
  }

  #fireEarliest(): void {
    const timers = [...this.#overdue].sort((a, b) => a.dueMs - b.dueMs);
    const untilMs = (timers[0]?.dueMs ?? 0) + batchMs;
    // A callback may clear a later timer of its batch.
    for (const timer of timers) if (timer.dueMs <= untilMs && this.#overdue.delete(timer)) timer.callback();
  }
}

/** The clock of one boot of a node. After `halt`, none of its callbacks runs, as in a killed process. */
export class HaltableClock implements Clock {
  readonly now = realClock.now;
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
