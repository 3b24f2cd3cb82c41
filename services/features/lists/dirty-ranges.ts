/**
 * Tracks the _dirty_ key ranges, which have gained keys since their last scan. A member scans them in the background, so that they are already split
 * and have blocks when the first list arrives. While writes continue, it scans only ranges that are very large or whose keys are mostly new.
 * Under a heavy load of writes it scans only the very large ones, because a scan costs half as much as the writes of its keys.
 */
import { maxKeysPerTurn, maxListed } from "#machines/protocol/operations/list";
import type { KeyRange, KeyRanges } from "./key-ranges.ts";

/** A range can gain this many keys without a new scan. */
const fewKeys = 8;
/** After this many background steps without a write, every dirty range is scanned. */
const quietSteps = 20;
/** More writes than this between two background steps are a heavy load. That is about 1,600 a second. */
const busyWrites = 16;
/** The most ranges that one background step examines. */
const maxTried = 64;

export class DirtyRanges {
  /** Maps each dirty range to one of its new keys. The key is used to look up the range's index, which shifts as other ranges are split or merged. */
  readonly #ranges = new Map<KeyRange, string>();
  /** The revision of the key index at the last step. */
  #revision = 0;
  #stepsSinceWrite = 0;

  get isEmpty(): boolean {
    return this.#ranges.size === 0;
  }

  /** Records a new key in a range. Small ensembles are never marked, because they need no background scans. */
  add(ranges: KeyRanges, range: KeyRange, key: string): void {
    range.added += 1;
    if (range.added > fewKeys && (ranges.length > 4 || range.count >= maxKeysPerTurn)) this.#ranges.set(range, key);
  }

  /** Removes the next adjacent ranges that are due for a scan from the dirty set. @returns the bounds of their keys, or null if no range is due. */
  take(ranges: KeyRanges, revision: number): { readonly start: string; readonly end: string } | null {
    const before = this.#revision;
    this.#revision = revision;
    this.#stepsSinceWrite = revision === before ? this.#stepsSinceWrite + 1 : 0;
    const isBusy = revision - before > busyWrites;
    const isDue = ({ count, added, revision: changed }: KeyRange): boolean =>
      count >= maxListed ||
      this.#stepsSinceWrite >= quietSteps ||
      (!isBusy && changed <= before && added >= 0.75 * count);
    let tried = Math.min(maxTried, this.#ranges.size);
    for (const [range, key] of this.#ranges) {
      if ((tried -= 1) < 0) break;
      this.#ranges.delete(range);
      const first = ranges.indexOf(key);
      // A scan replaces the range object. So a different object means that a list has scanned this range meanwhile, and it is no longer dirty.
      if (ranges.at(first) !== range) continue;
      if (!isDue(range)) {
        this.#ranges.set(range, key);
        continue;
      }
      let last = first;
      for (let keys = range.count; keys < 2 * maxKeysPerTurn && last + 1 < ranges.length; last += 1) {
        const next = ranges.at(last + 1);
        if (!isDue(next) || !this.#ranges.delete(next)) break;
        keys += next.count;
      }
      return ranges.boundsOf(first, last);
    }
    return null;
  }
}
