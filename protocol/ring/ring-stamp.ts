/**
 * The timestamp of a write to the ring. Of two writes, a vnode keeps the one with the higher stamp regardless of
 * arrival order, so a late or duplicate frame changes nothing.
 *
 * A client takes its stamps from a hybrid logical clock: the wall clock, raised above every stamp that the client has
 * seen. So a client's own writes are ordered, and so is a write after a read of the value that it replaces, even if
 * clocks are skewed. A stamp that vnodes refuse as too far ahead is taken back, so that a wrong clock does not outlast
 * its correction.
 */
import type { RingTerm } from "./ring-key.ts";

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

/**
 * An observed stamp that is further ahead of the client's clock raises only the stamps of its own key, because vnodes
 * may refuse all above it.
 */
const maxSharedAheadMs = maxStampAheadMs / 2;
/**
 * The number of keys whose stamps are remembered separately. The stamp of a key that is forgotten counts for all keys.
 */
export const maxKeysAhead = 1000;

type Time = Pick<Stamp, "ms" | "count">;

export interface StampedKey {
  readonly bucket: RingTerm;
  readonly key: RingTerm;
}

const zero: Time = { ms: 0, count: 0 };

function later(one: Time, other: Time): Time {
  return other.ms > one.ms || (other.ms === one.ms && other.count > one.count) ? other : one;
}

function nameOf({ bucket, key }: StampedKey): string {
  return JSON.stringify([bucket, key].map((term) => (typeof term === "string" ? term : [term.atom])));
}

export class StampClock {
  readonly #writer: string;
  readonly #wall: () => number;
  /** The highest stamp that a vnode is known to store. */
  #stored = zero;
  /** The highest stamp that was issued. Until a vnode has accepted it, it may come from a wrong clock. */
  #issued = zero;
  /** The highest stamps of single keys, which `#stored` cannot cover because they or it are far ahead. */
  readonly #ahead = new Map<string, Time>();
  /**
   * Once the clock has gone back, counts start above all earlier ones, because a vnode takes a repeated stamp for a
   * repeated write.
   */
  #firstCount = 0;
  #highestCount = 0;

  constructor(writer: string, wall: () => number) {
    this.#writer = writer;
    this.#wall = wall;
  }

  /**
   * Returns a stamp higher than every stamp that was issued or observed for this key, except those that vnodes have
   * refused.
   */
  next(key: StampedKey): Stamp {
    this.#issued = this.#after(later(this.#issued, this.#stored));
    const ahead = this.#aheadOf(key);
    const { ms, count } = ahead === zero ? this.#issued : later(this.#issued, this.#after(ahead));
    if (ahead.ms === ms) this.#ahead.set(nameOf(key), { ms, count });
    this.#highestCount = Math.max(this.#highestCount, count);
    return { ms, count, writer: this.#writer };
  }

  /** Records a stamp that a vnode stores: one that it has reported, or one whose write it has acknowledged. */
  saw(key: StampedKey, stamp: Stamp): void {
    const highest = later(this.#stored, stamp);
    if (!this.#isFarAhead(highest)) return void (this.#stored = highest);
    this.#ahead.set(nameOf(key), later(this.#aheadOf(key), stamp));
    for (const [name, oldest] of this.#ahead) {
      if (this.#ahead.size <= maxKeysAhead) break;
      this.#ahead.delete(name);
      this.#stored = later(this.#stored, oldest);
    }
  }

  /**
   * Takes back a stamp that vnodes have refused as too far ahead.
   * @returns whether the key's next stamp is earlier, so that another attempt can succeed.
   */
  refused(key: StampedKey, { ms }: Stamp): boolean {
    // Vnodes have accepted such a stamp while their clocks were wrong too. A write of its key is still refused, as
    // stale.
    if (this.#stored.ms >= ms && this.#isFarAhead(this.#stored)) this.#stored = zero;
    if (this.#issued.ms >= ms) [this.#issued, this.#firstCount] = [zero, this.#highestCount + 1];
    return Math.max(this.#wall(), this.#issued.ms, this.#stored.ms, this.#aheadOf(key).ms) < ms;
  }

  #after(last: Time): Time {
    const ms = Math.max(0, Math.floor(this.#wall()));
    if (ms > last.ms) return { ms, count: this.#firstCount };
    return { ms: last.ms, count: Math.max(last.count + 1, this.#firstCount) };
  }

  #aheadOf(key: StampedKey): Time {
    return this.#ahead.size === 0 ? zero : (this.#ahead.get(nameOf(key)) ?? zero);
  }

  #isFarAhead({ ms }: Time): boolean {
    return ms > this.#wall() + maxSharedAheadMs;
  }
}
