/**
 * The timestamp of a write to the ring. Of two writes, a vnode keeps the one with the higher stamp regardless of
 * arrival order, so a late or duplicate frame changes nothing.
 *
 * A client takes its stamps from a hybrid logical clock: the wall clock, raised above every stamp that the client has
 * seen. So a client's own writes are ordered, and so is a write after a read of the value that it replaces, even if
 * clocks are skewed.
 */
export interface Stamp {
  /** Milliseconds since 1970: the writer's wall clock, or the highest time that it has seen. */
  readonly ms: number;
  /** Orders the writes within one millisecond. */
  readonly count: number;
  /** The writing client's id. It breaks ties, so that different writes never have equal stamps. */
  readonly writer: string;
}

export function compareStamps(one: Stamp, other: Stamp): number {
  if (one.ms !== other.ms) return one.ms - other.ms;
  if (one.count !== other.count) return one.count - other.count;
  if (one.writer === other.writer) return 0;
  return one.writer < other.writer ? -1 : 1;
}

/**
 * How far a stamp may be ahead of a vnode's wall clock. Without this limit, a client with a wrong clock could win over
 * all later writes.
 */
export const maxStampAheadMs = 3_600_000;

export class StampClock {
  readonly #writer: string;
  readonly #wall: () => number;
  #last: { readonly ms: number; readonly count: number } = { ms: 0, count: 0 };

  constructor(writer: string, wall: () => number) {
    this.#writer = writer;
    this.#wall = wall;
  }

  /** Returns a stamp higher than every stamp issued or observed so far. */
  next(): Stamp {
    const ms = Math.max(0, Math.floor(this.#wall()));
    const last = this.#last;
    this.#last = ms > last.ms ? { ms, count: 0 } : { ms: last.ms, count: last.count + 1 };
    return { ...this.#last, writer: this.#writer };
  }

  saw({ ms, count }: Stamp): void {
    if (ms > this.#last.ms || (ms === this.#last.ms && count > this.#last.count)) this.#last = { ms, count };
  }
}
