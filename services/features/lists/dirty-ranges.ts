/**
 * The ranges that have got new keys since their last scan. A member scans them in the background, so that they are cut and have blocks before the
 * first list. While writes go on, it scans only ranges whose keys are mostly new.
 */
import { keysAtOnce, maxListed } from "#machines/protocol/list";
import type { KeyRange, KeyRanges } from "./key-ranges.ts";

/** A block can take so many new keys without a scan. */
const fewKeys = 8;
/** After so many steps without a write, each range is due. */
const quietSteps = 20;
/** Ranges that one step looks at. */
const maxTried = 64;

export class DirtyRanges {
  /** With one of the new keys. */
  readonly #ranges = new Map<KeyRange, string>();
  /** Of the index, at the last step. */
  #revision = 0;
  #stepsSinceWrite = 0;

  get isEmpty(): boolean {
    return this.#ranges.size === 0;
  }

  /** A new key was written. Small ensembles need no scans. */
  add(ranges: KeyRanges, range: KeyRange, key: string): void {
    range.added += 1;
    if (range.added > fewKeys && (ranges.length > 4 || range.count >= keysAtOnce)) this.#ranges.set(range, key);
  }

  /** The keys to scan now, if any. */
  take(ranges: KeyRanges, revision: number): { readonly start: string; readonly end: string } | null {
    const before = this.#revision;
    this.#revision = revision;
    this.#stepsSinceWrite = revision === before ? this.#stepsSinceWrite + 1 : 0;
    const isDue = ({ count, added, revision: changed }: KeyRange): boolean =>
      count >= maxListed || this.#stepsSinceWrite >= quietSteps || (changed <= before && added >= 0.75 * count);
    let tried = Math.min(maxTried, this.#ranges.size);
    for (const [range, key] of this.#ranges) {
      if ((tried -= 1) < 0) break;
      this.#ranges.delete(range);
      const first = ranges.indexOf(key);
      // A list has scanned it meanwhile.
      if (ranges.at(first) !== range) continue;
      if (!isDue(range)) {
        this.#ranges.set(range, key);
        continue;
      }
      let last = first;
      for (let keys = range.count; keys < 2 * keysAtOnce && last + 1 < ranges.length; last += 1) {
        const next = ranges.at(last + 1);
        if (!isDue(next) || !this.#ranges.delete(next)) break;
        keys += next.count;
      }
      return ranges.boundsOf(first, last);
    }
    return null;
  }
}
