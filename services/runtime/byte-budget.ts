/**
 * Limits the bytes that the leaders of one node replicate at a time. Heartbeats share the connection and the write
 * batches with these bytes, so the limit bounds the delay of heartbeats. Writes beyond the limit wait in order, which
 * applies backpressure to their clients (services/rpc/sending/byte-window.ts).
 */
import type { Clock } from "#machines/protocol/ports";

const maxReplicatingBytes = 4 * 1024 * 1024;
/** Each object is charged this many bytes on top of its value, to account for its processing cost. */
export const objectOverheadBytes = 4096;

interface BudgetWaiter {
  readonly owner: object;
  /** The argument is false if the owner has cancelled its waiters. */
  readonly run: (isAdmitted: boolean) => void;
}

export class ByteBudget {
  readonly #clock: Clock;
  readonly #waiting = new Set<BudgetWaiter>();
  #usedBytes = 0;
  #isScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether a write must call `wait` first. If false, a write of any size may start. */
  get isExhausted(): boolean {
    return this.#usedBytes >= maxReplicatingBytes || this.#waiting.size > 0;
  }

  charge(bytes: number): void {
    this.#usedBytes += bytes;
  }

  release(bytes: number): void {
    this.#usedBytes -= bytes;
    if (this.#waiting.size === 0 || this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.defer(() => this.#admit());
  }

  /** Queues a waiter. `run` is called in a later turn, never inside a call of a peer, and must not throw. */
  wait(owner: object, run: BudgetWaiter["run"]): void {
    this.#waiting.add({ owner, run });
  }

  /** Removes all waiters of `owner`, and calls them synchronously with `false`. */
  cancel(owner: object): void {
    const own = [...this.#waiting].filter((waiter) => waiter.owner === owner);
    for (const waiter of own) this.#waiting.delete(waiter);
    for (const waiter of own) waiter.run(false);
  }

  #admit(): void {
    for (const waiter of this.#waiting) {
      if (this.#usedBytes >= maxReplicatingBytes) break;
      this.#waiting.delete(waiter);
      waiter.run(true);
    }
    this.#isScheduled = false;
  }
}
