/**
 * Limits the bytes of values that the leaders of one node replicate at a time. Heartbeats share the connection and the write batches with these
 * values, so the limit bounds their delay. Writes beyond it wait in order, and their clients send no more (services/client/byte-window.ts).
 */

const maxReplicatingBytes = 4 * 1024 * 1024;
/** Smaller values are not counted. */
export const uncountedBytes = 1024;

interface BudgetWaiter {
  readonly owner: object;
  readonly bytes: number;
  /** Called with the function that returns the bytes, or with null if the owner has cancelled its waiters. */
  readonly run: (release: (() => void) | null) => void;
}

export class ByteBudget {
  readonly #waiting = new Set<BudgetWaiter>();
  readonly #usedBy = new Map<object, { bytes: number }>();
  #usedBytes = 0;
  #isAdmitting = false;

  /** Runs the waiter at once if the budget is not used up, so a value of any size fits. */
  acquire(waiter: BudgetWaiter): void {
    this.#waiting.add(waiter);
    this.#admit();
  }

  /** Ends the owner's waiters, and returns all that it holds. An owner that has failed may never release its bytes itself. */
  cancel(owner: object): void {
    const own = [...this.#waiting].filter((waiter) => waiter.owner === owner);
    for (const waiter of own) this.#waiting.delete(waiter);
    this.#usedBytes -= this.#usedBy.get(owner)?.bytes ?? 0;
    this.#usedBy.delete(owner);
    for (const waiter of own) waiter.run(null);
    this.#admit();
  }

  /** A waiter may release its bytes before it returns. The loop then goes on, so the stack does not grow. */
  #admit(): void {
    if (this.#isAdmitting) return;
    this.#isAdmitting = true;
    try {
      for (const waiter of this.#waiting) {
        if (this.#usedBytes >= maxReplicatingBytes) break;
        this.#waiting.delete(waiter);
        waiter.run(this.#charge(waiter));
      }
    } finally {
      this.#isAdmitting = false;
    }
  }

  #charge({ owner, bytes }: BudgetWaiter): () => void {
    const used = this.#usedBy.get(owner) ?? { bytes: 0 };
    this.#usedBy.set(owner, used);
    used.bytes += bytes;
    this.#usedBytes += bytes;
    return () => {
      if (this.#usedBy.get(owner) !== used) return;
      used.bytes -= bytes;
      this.#usedBytes -= bytes;
      this.#admit();
    };
  }
}
