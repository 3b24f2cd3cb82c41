/**
 * Limits the time that synchronous reads of the log take between two iterations of the event loop. A read from the page
 * cache takes microseconds, which is less than a round trip to the thread pool. But one from the disk can take
 * milliseconds, and a few hundred of those in one turn would delay the heartbeats beyond the followers' timeout.
 */
import type { Clock, ReadPacing } from "#protocol/ports";
import { type Admission, Waiters } from "../../runtime/waiters.ts";

export const maxReadMs = 5;
/** Readers that cannot queue stop only at this total, so that a long queue does not starve them. */
export const overdrawnMs = 20;

export type BudgetClock = Pick<Clock, "now" | "defer">;

const stoppedClock: BudgetClock = { now: () => 0, defer: () => undefined };

export class ReadBudget implements ReadPacing {
  readonly #clock: BudgetClock;
  readonly #waiters = new Waiters();
  /** The total is reset only after it has reached the limit, so that a turn with few reads schedules nothing. */
  #spentMs = 0;

  /** Without a clock, the budget is never exhausted. */
  constructor(clock: BudgetClock = stoppedClock) {
    this.#clock = clock;
  }

  get isExhausted(): boolean {
    return this.#spentMs >= maxReadMs;
  }

  get isOverdrawn(): boolean {
    return this.#spentMs >= overdrawnMs;
  }

  /** Runs a read, and charges its duration. */
  spend<T>(read: () => T): T {
    const wasExhausted = this.isExhausted;
    const beganMs = this.#clock.now();
    const result = read();
    this.#spentMs += this.#clock.now() - beganMs;
    if (this.isExhausted && !wasExhausted) this.#clock.defer(() => this.#renew());
    return result;
  }

  wait(owner: object, run: Admission): void {
    this.#waiters.add(owner, run);
  }

  cancel(owner: object): void {
    this.#waiters.cancel(owner);
  }

  #renew(): void {
    this.#spentMs = 0;
    this.#waiters.admitUntil(() => this.isExhausted);
  }
}
