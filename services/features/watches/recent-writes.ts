/**
 * Caches the latest writes that a member has stored. If the member becomes the leader, it uses them to send watchers the changes that the previous
 * leader did not send before it stopped. See decision 0023.
 */
import { type Ballot, compareBallots, zeroBallot } from "#protocol/consensus/ballot";
import type { LeafEntry, StoredObject } from "#protocol/consensus/object";
import { isTombstoneHash } from "../../storage/objects/content-hash.ts";
import { LruCache } from "../../storage/tree/lru-cache.ts";
import type { PeerObjects } from "../../consensus/objects.ts";
import { isPlaceholder } from "../../consensus/placeholder.ts";
import { versionOf } from "../../consensus/leader/results.ts";

/** The presence of this key marks an ensemble that may have watchers. Only then do its members keep their recent writes. */
export const watchedKey = "\u0000watched";

export function hasWatchedKey(objects: Pick<PeerObjects, "leaf">): boolean {
  const leaf = objects.leaf(watchedKey);
  return leaf.kind === "found" && !isTombstoneHash(leaf.entry.hash);
}

export type Write = Pick<StoredObject, "key" | "value" | "version" | "ballot">;

/** The size of one generation of the cache. A member holds up to two generations. */
const generationBytes = 3 * 2 ** 20;
const writeOverhead = 250;

export class RecentWrites {
  readonly #hasWatchedKey: () => boolean;
  #isWatched: boolean | undefined;
  /** The cached writes by ballot; null while the ensemble is not watched. */
  #writes: LruCache<string, Write> | null = null;
  /** The highest ballot that the store has held, and the highest ballot from an epoch before that ballot's epoch. */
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
    if (this.#writes === null || isPlaceholder({ version })) return;
    // The value is copied, because it may be a small view that keeps a large frame in memory.
    this.#writes.set(
      versionOf(ballot),
      { key, value: value && new Uint8Array(value), version, ballot },
      writeOverhead + key.length + (value?.length ?? 0),
    );
  }

  /** Records that an entry is overwritten by `next`, or removed. A write that is rolled back leaves the cache. */
  replace({ ballot, hash }: LeafEntry, next: Write | null): void {
    this.see(ballot);
    const isGivenUp = next === null ? !isTombstoneHash(hash) : compareBallots(next.ballot, ballot) < 0;
    if (isGivenUp) this.#writes?.delete(versionOf(ballot));
  }

  /** Called when this member becomes the leader. It clears the cached presence of `watchedKey`, because a repair may have changed that key. */
  lead(): void {
    this.#isWatched = undefined;
  }

  /** Records that the store holds, or has just held, an object with this ballot. */
  see(ballot: Ballot): void {
    if (ballot.epoch > this.#newest.epoch) this.#newestBefore = this.#newest;
    if (compareBallots(ballot, this.#newest) > 0) this.#newest = ballot;
    else if (ballot.epoch < this.#newest.epoch && compareBallots(ballot, this.#newestBefore) > 0)
      this.#newestBefore = ballot;
  }

  /** Returns all writes of earlier epochs after this ballot, or null if one is missing. */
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
