/** Lets the calls of this process take turns, with one queue for each key. */

export interface Place {
  /** Resolves when the earlier calls have left. It is undefined if there are none. */
  readonly before: Promise<unknown> | undefined;
  readonly leave: () => void;
}

export class Queues {
  readonly #ends = new Map<string, Promise<unknown>>();

  /** @param onEmpty is called if no call has joined the queue by the time that this one and the earlier ones have left. */
  join(key: string, onEmpty?: () => void): Place {
    const before = this.#ends.get(key);
    let leave!: () => void;
    const own = new Promise<void>((resolve) => (leave = resolve));
    const end = before === undefined ? own : before.then(() => own);
    this.#ends.set(key, end);
    void end.then(() => this.#ends.get(key) === end && this.#ends.delete(key) && onEmpty?.());
    return { before, leave };
  }
}
