/** Partitions the key space into ordered ranges. A range holds the checksums of its stored keys, and not the keys themselves. */
import type { Ballot } from "#machines/protocol/consensus/ballot";
import { afterAllKeys, compareKeys, keyAfter } from "#machines/protocol/operations/key-order";
import type { SpanSum } from "#machines/protocol/operations/list";
import type { ScannedKey } from "#machines/protocol/ports";
import type { Block } from "./blocks.ts";
import { isBoundary, KeySum, keysPerRange } from "./key-sum.ts";

/** A range is split after this many keys even if none of them is a boundary key (`isBoundary` in key-sum.ts). */
const maxKeys = 8 * keysPerRange;

export class KeyRange {
  /** The inclusive start of the range. It ends at the start of the next range. */
  start: string;
  /** The checksums of the keys with a value, and of the tombstones. */
  readonly live = new KeySum();
  readonly deleted = new KeySum();
  /** A lower bound for the epochs of the ballots in this range. */
  oldestEpoch = Infinity;
  /** The revision of the key index at this range's last change. */
  revision: number;
  /** The number of keys that were added since the range's last scan. */
  added = 0;
  block: Block | null = null;

  constructor(start: string, revision: number) {
    this.start = start;
    this.revision = revision;
  }

  get count(): number {
    return this.live.count + this.deleted.count;
  }

  add(key: string, ballot: Ballot, isDeleted: boolean, sign: 1 | -1 = 1): void {
    (isDeleted ? this.deleted : this.live).add(key, ballot, sign);
    if (ballot.epoch < this.oldestEpoch) this.oldestEpoch = ballot.epoch;
  }
}

export class KeyRanges {
  readonly #all: KeyRange[];
  /** The `start` of each range. Each write searches this array, which spares it a cache miss for each range that it passes. */
  readonly #starts: string[];

  /** @param boundaries the last key of each range but the final one, in any order. */
  constructor(boundaries: readonly string[]) {
    this.#starts = ["", ...boundaries.toSorted(compareKeys).map(keyAfter)];
    this.#all = this.#starts.map((start) => new KeyRange(start, 0));
  }

  get length(): number {
    return this.#all.length;
  }

  at(index: number): KeyRange {
    return this.#all[index] as KeyRange;
  }

  /** Returns the exclusive end of a range. */
  endOf(index: number): string {
    return this.#all[index + 1]?.start ?? afterAllKeys;
  }

  /** Returns the bounds that enclose the ranges `a` and `b`, in either order. */
  boundsOf(a: number, b: number): { readonly start: string; readonly end: string } {
    return { start: this.at(Math.min(a, b)).start, end: this.endOf(Math.max(a, b)) };
  }

  indexOf(key: string): number {
    let low = 0;
    for (let high = this.#all.length - 1; low < high;) {
      const middle = (low + high + 1) >> 1;
      if (compareKeys(this.#starts[middle] as string, key) <= 0) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** Returns the first and the last range that overlap the keys from `start` to the exclusive `end`. */
  span(start: string, end: string): [first: number, last: number] {
    const [first, last] = [this.indexOf(start), this.indexOf(end)];
    return [first, Math.max(first, this.at(last).start === end ? last - 1 : last)];
  }

  /** Returns the revision of the latest change in the ranges from `first` to `last`. */
  revisionOf(first: number, last: number): number {
    let revision = 0;
    for (let index = first; index <= last; index += 1) revision = Math.max(revision, this.at(index).revision);
    return revision;
  }

  /** Merges an empty range into the next one. */
  drop(index: number): void {
    const next = this.#all[index + 1];
    if (next === undefined) return;
    next.revision = this.revisionOf(index, index + 1);
    next.start = this.at(index).start;
    next.block = null;
    this.#all.splice(index, 1);
    this.#starts.splice(index + 1, 1);
  }

  /**
   * Verifies scanned keys against the checksums of the ranges from `first` to `last`, and splits those ranges again at their boundary keys.
   * @param keys the keys in key order.
   * @param isFromTree the keys come from the hash tree, so they replace the checksums.
   * @returns false if the checksums differ. Nothing is changed then.
   */
  recut(first: number, last: number, keys: readonly ScannedKey[], isFromTree = false): boolean {
    const [revision, end] = [this.revisionOf(first, last), this.endOf(last)];
    let range = new KeyRange(this.at(first).start, revision);
    const cut = [range];
    for (const { key, ballot, isDeleted } of keys) {
      range.add(key, ballot, isDeleted);
      if ((isBoundary(key) || range.count === maxKeys) && keyAfter(key) !== end)
        cut.push((range = new KeyRange(keyAfter(key), revision)));
    }
    const old = this.#all.slice(first, last + 1);
    const isSame = (kind: "live" | "deleted"): boolean => sumOf(old, kind).equals(sumOf(cut, kind));
    const isConfirmed = isSame("live") && isSame("deleted");
    if (!isFromTree && !isConfirmed) return false;
    // A block is reused only by a range with the same bounds, because the block is patched with the writes to any key within its original bounds.
    const boundsAt = (ranges: readonly KeyRange[], at: number): string =>
      JSON.stringify([ranges[at]?.start, ranges[at + 1]?.start ?? end]);
    const blocks = new Map(isConfirmed ? old.map(({ block }, at) => [boundsAt(old, at), block]) : []);
    for (const [at, one] of cut.entries()) one.block = blocks.get(boundsAt(cut, at)) ?? null;
    this.#all.splice(first, old.length, ...cut);
    this.#starts.splice(first, old.length, ...cut.map(({ start }) => start));
    return true;
  }

  /**
   * Returns for each span (a key interval with a checksum) whether its checksum equals that of the local live keys. Adjacent spans are summed until
   * they end at the end of a local range, and share one result.
   */
  matches(spans: readonly SpanSum[]): boolean[] {
    const results = spans.map(() => false);
    let open: { readonly at: number; readonly first: number; readonly sum: KeySum } | null = null;
    for (const [at, [after, last, count, low, high]] of spans.entries()) {
      if (open === null || spans[at - 1]?.[1] !== after) {
        const first = this.indexOf(keyAfter(after));
        open = this.at(first).start === keyAfter(after) ? { at, first, sum: new KeySum() } : null;
      }
      open?.sum.include({ count, low, high });
      const index = this.indexOf(last);
      if (open === null || this.endOf(index) !== keyAfter(last)) continue;
      results.fill(sumOf(this.#all.slice(open.first, index + 1), "live").equals(open.sum), open.at, at + 1);
      open = null;
    }
    return results;
  }
}

function sumOf(ranges: readonly KeyRange[], kind: "live" | "deleted"): KeySum {
  return ranges.reduce((sum, range) => sum.include(range[kind]), new KeySum());
}
