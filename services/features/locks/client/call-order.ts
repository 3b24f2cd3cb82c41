/**
 * Orders the calls of one semaphore object around its resizes. A claim states the number of permits, so the leader would refuse a claim that a resize
 * has overtaken, or that was sent before the resize ended. Claims do not wait for each other.
 */
export interface CallTurn {
  /** Resolves when the call may be sent. */
  readonly ready: Promise<unknown>;
  /** Allows later calls to be sent. A claim calls it as soon as it has a place in the leader's queue. */
  end(): void;
}

export class CallOrder {
  #lastResize: Promise<unknown> = Promise.resolve();
  readonly #unplaced = new Set<Promise<void>>();

  claim(): CallTurn {
    let resolve: () => void;
    const placed = new Promise<void>((resolver) => (resolve = resolver));
    this.#unplaced.add(placed);
    const end = (): void => {
      this.#unplaced.delete(placed);
      resolve();
    };
    return { ready: this.#lastResize, end };
  }

  resize(): CallTurn {
    const earlierResize = this.#lastResize;
    let resolve: () => void;
    const ended = new Promise<void>((resolver) => (resolve = resolver));
    this.#lastResize = earlierResize.then(() => ended);
    return { ready: Promise.all([earlierResize, ...this.#unplaced]), end: () => resolve() };
  }
}
