/**
 * The last writes that a member has stored. If it becomes the leader, it tells watchers what the leader before could not tell any more.
 * See docs/decisions/0023-watches.md.
 */
import { type Ballot, compareBallots, zeroBallot } from "#machines/protocol/ballot";
import type { LeafEntry, StoredObject } from "#machines/protocol/object";
import { isTombstoneHash } from "../../storage/content-hash.ts";
import { LruCache } from "../../storage/tree/lru-cache.ts";
import { versionOf } from "../../consensus/leader/results.ts";

/** While an ensemble has this key, somebody may watch, and its members keep their last writes. */
export const watchedKey = "\u0000watched";

export type Write = Pick<StoredObject, "key" | "value" | "version" | "ballot">;

/** A member keeps up to twice as much. */
const generationBytes = 3 * 2 ** 20;
const writeOverhead = 250;

export class RecentWrites {
  readonly #hasWatchedKey: () => boolean;
  #isWatched: boolean | undefined;
  /** By ballot. */
  #writes: LruCache<string, Write> | null = null;
  /** The newest ballot that the store has had, and the newest one of an earlier epoch. */
  #newest = zeroBallot;
  #newestBefore = zeroBallot;

  constructor(hasWatchedKey: () => boolean) {
    this.#hasWatchedKey = hasWatchedKey;
  }

  get isWatched(): boolean {
    this.#isWatched ??= this.#hasWatchedKey();
    return this.#isWatched;
  }

  add({ key, value, version, ballot }: Write): void {
    this.see(ballot);
    if (key === watchedKey) this.#isWatched = value !== null;
    this.#writes = this.isWatched ? (this.#writes ?? new LruCache(generationBytes, generationBytes)) : null;
    // A copy: the value may be a small part of a large frame.
    this.#writes?.set(
      versionOf(ballot),
      { key, value: value && new Uint8Array(value), version, ballot },
      writeOverhead + key.length + (value?.length ?? 0),
    );
  }

  /** A write takes the place of this entry, or it is removed. */
  replace({ ballot, hash }: LeafEntry, next: Write | null): void {
    this.see(ballot);
    const isGivenUp = next === null ? !isTombstoneHash(hash) : compareBallots(next.ballot, ballot) < 0;
    if (isGivenUp) this.#writes?.delete(versionOf(ballot));
  }

  /** A new leader reads the key again: a repair may have changed it. */
  lead(): void {
    this.#isWatched = undefined;
  }

  /** The store has an object of this ballot, or has had it until now. */
  see(ballot: Ballot): void {
    if (ballot.epoch > this.#newest.epoch) this.#newestBefore = this.#newest;
    if (compareBallots(ballot, this.#newest) > 0) this.#newest = ballot;
    else if (ballot.epoch < this.#newest.epoch && compareBallots(ballot, this.#newestBefore) > 0)
      this.#newestBefore = ballot;
  }

  /** All writes between this ballot and the leader's own epoch; null if one is missing. The leader must have seen each of its keys. */
  after({ epoch, seq }: Ballot, ownEpoch: number): Write[] | null {
    const newestOld = this.#newest.epoch < ownEpoch ? this.#newest : this.#newestBefore;
    if (newestOld.epoch > epoch) return null;
    const writes: Write[] = [];
    for (let next = seq + 1; compareBallots({ epoch, seq: next }, newestOld) <= 0; next += 1) {
      const write = this.#writes?.get(versionOf({ epoch, seq: next }));
      if (write === undefined) return null;
      writes.push(write);
    }
    return writes;
  }
}
