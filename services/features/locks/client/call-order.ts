/**
 * Orders the claims and resizes of one semaphore object. A claim states the semaphore's number of permits, and the leader refuses the claim if that
 * number is outdated. So a resize waits until all earlier claims have reached the leader's queue, and later claims wait until the resize has ended.
 * Claims do not wait for each other.
 */
export interface CallTurn {
  /** Resolves when the call may be sent. */
  readonly ready: Promise<unknown>;
  /** Allows later calls to be sent. For a claim, call it as soon as the claim is in the leader's queue. */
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
