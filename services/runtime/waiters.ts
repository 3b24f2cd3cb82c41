/** The FIFO queue of the work that waits for a node-wide budget. */

/** Called when a wait ends: with true if the work may start, and with false if its owner has cancelled it. It must not throw. */
export type Admission = (isAdmitted: boolean) => void;

export class Waiters {
  readonly #waiting = new Set<{ readonly owner: object; readonly run: Admission }>();

  get size(): number {
    return this.#waiting.size;
  }

  /** @returns a function that cancels this one wait. */
  add(owner: object, run: Admission): () => void {
    const waiter = { owner, run };
    this.#waiting.add(waiter);
    return () => {
      if (this.#waiting.delete(waiter)) run(false);
    };
  }

  /** Removes all waiters of `owner`, and calls them synchronously with `false`. */
  cancel(owner: object): void {
    const own = [...this.#waiting].filter((waiter) => waiter.owner === owner);
    for (const waiter of own) this.#waiting.delete(waiter);
    for (const waiter of own) waiter.run(false);
  }

  admitUntil(isUsedUp: () => boolean): void {
    for (const waiter of this.#waiting) {
      if (isUsedUp()) break;
      this.#waiting.delete(waiter);
      waiter.run(true);
    }
  }
}
