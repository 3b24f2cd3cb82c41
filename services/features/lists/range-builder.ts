/** Builds the ranges of a key index from the hash tree, a step at a time, while writes go on. */
import { compareKeys } from "#machines/protocol/key-order";
import type { ScannedKey } from "#machines/protocol/ports";
import { segmentOf } from "../../storage/tree/shape.ts";
import { KeyRanges } from "./key-ranges.ts";
import { isBoundary } from "./key-sum.ts";

export class RangeBuilder {
  /** Null during the first pass, which collects the boundaries. The tree lists them before all other keys. */
  #ranges: KeyRanges | null = null;
  readonly #boundaries: string[] = [];
  /** The last key that was taken, in the order of the tree. */
  after: string | null = null;
  isReading = false;

  /** The ranges, if they have counted this key already. Then a write of the key must update them. */
  rangesWith(key: string): KeyRanges | null {
    return isListed(key, this.after) ? this.#ranges : null;
  }

  /**
   * @param keys those behind `after` up to `last`, as they are now. Others among them are ignored.
   * @param last null at the end of the tree.
   * @returns the ranges once they are complete.
   */
  take(keys: readonly ScannedKey[], last: string | null): KeyRanges | null {
    const own = keys.filter(({ key }) => !isListed(key, this.after) && (last === null || isListed(key, last)));
    const ranges = this.#ranges;
    this.after = last;
    if (ranges !== null) {
      for (const { key, ballot, isDeleted } of own) ranges.at(ranges.indexOf(key)).add(key, ballot, isDeleted);
      return last === null ? ranges : null;
    }
    for (const { key } of own) if (isBoundary(key)) this.#boundaries.push(key);
    if (last === null || !isBoundary(last)) [this.#ranges, this.after] = [new KeyRanges(this.#boundaries), null];
    return null;
  }
}

/** Whether the tree lists this key before `last`, or it is `last`. */
function isListed(key: string, last: string | null): boolean {
  return last !== null && (segmentOf(key) - segmentOf(last) || compareKeys(key, last)) <= 0;
}
