/**
 * The hash table of an index, which is also the lowest level of the ensemble's hash tree. A bucket chains the rows of
 * adjacent segments, sorted by segment and then by key. The table grows until each segment has its own bucket.
 *
 * A segment's hash covers its index (32 bits, big endian) and the tree entries of its rows (row.ts). The first row holds
 * that hash, and `sum` is always the sum of what all rows hold.
 */
import { hashBytes } from "#protocol/consensus/object";
import { segmentCount, treeWidth } from "#protocol/consensus/tree";
import { prefixViews } from "../objects/bytes.ts";
import { hashInto, Sum } from "../tree/hashes.ts";
import { compareKeysIn, copyWords, entryAt, segmentHashAt, segmentIn, tailBytes, tailIn } from "./row.ts";
import { offsetOf, type Row, type Rows } from "./rows.ts";

const segmentBits = Math.log2(segmentCount);
const noHash = new DataView(new ArrayBuffer(hashBytes));
const digest = new Uint8Array(hashBytes);
const digestView = new DataView(digest.buffer);
let content = new Uint8Array(4096);
let contentView = new DataView(content.buffer);
let contentPrefix = prefixViews(content);

export class SegmentTable {
  readonly sum = new Sum();
  readonly #rows: Rows;
  #buckets = new Int32Array(4);
  /** A segment's bucket is its index without this many low bits. */
  #shift = segmentBits - 2;
  /** The row before the one at which the last `find` has ended, or 0 at the head of a chain. */
  #before: Row = 0;

  constructor(rows: Rows) {
    this.#rows = rows;
  }

  get allocatedBytes(): number {
    return this.#buckets.byteLength;
  }

  /** Returns the row with the key of this one, or 0. */
  find(view: DataView, at: number): Row {
    const rows = this.#rows;
    const segment = segmentIn(view, at);
    let before = 0;
    let row = this.#buckets[segment >>> this.#shift] as Row;
    let order = 1;
    for (; row !== 0; before = row, row = rows.next(row)) {
      const own = rows.view(row);
      order = segmentIn(own, offsetOf(row)) - segment || compareKeysIn(own, offsetOf(row), view, at);
      if (order >= 0) break;
    }
    this.#before = before;
    return order === 0 ? row : 0;
  }

  /** Inserts a new row at the place where the last `find` has missed its key. */
  link(row: Row): void {
    const rows = this.#rows;
    rows.setNext(row, this.#before === 0 ? (this.#buckets[this.#bucketOf(row)] as Row) : rows.next(this.#before));
    this.#relink(row, row);
    this.sum.add(rows.bytes(row), offsetOf(row) + segmentHashAt);
    if (rows.count > this.#buckets.length) this.reserve(rows.count);
  }

  /** Removes the row that the last `find` has returned. */
  unlink(row: Row): void {
    this.#relink(row, this.#rows.next(row));
    this.sum.subtract(this.#rows.bytes(row), offsetOf(row) + segmentHashAt);
  }

  /** Puts the copy of a row in the place of the original, which the last `find` has returned. */
  replace(copy: Row): void {
    this.#relink(copy, copy);
  }

  /** Shrinks the table if it has at least four buckets for each row. */
  shrink(): void {
    const rows = this.#rows;
    const old = this.#buckets;
    const shift = segmentBits - Math.ceil(Math.log2(Math.max(4, rows.count)));
    if (shift < this.#shift + 2) return;
    this.#buckets = new Int32Array(segmentCount >>> shift);
    this.#shift = shift;
    let last = 0;
    for (const head of old) {
      if (head === 0) continue;
      const bucket = this.#bucketOf(head);
      if (this.#buckets[bucket] === 0) this.#buckets[bucket] = head;
      else rows.setNext(last, head);
      for (last = head; rows.next(last) !== 0;) last = rows.next(last);
    }
  }

  clear(): void {
    this.#buckets = new Int32Array(4);
    this.#shift = segmentBits - 2;
  }

  /** Grows the table for this many rows. */
  reserve(count: number): void {
    const rows = this.#rows;
    const old = this.#buckets;
    const shift = Math.max(0, segmentBits - Math.ceil(Math.log2(count)));
    if (shift >= this.#shift) return;
    this.#buckets = new Int32Array(segmentCount >>> shift);
    this.#shift = shift;
    for (const head of old)
      for (let before = 0, row = head; row !== 0; before = row, row = rows.next(row)) {
        const bucket = this.#bucketOf(row);
        if (this.#buckets[bucket] !== 0) continue;
        this.#buckets[bucket] = row;
        if (before !== 0) rows.setNext(before, 0);
      }
  }

  /** Returns the first row of a segment, or 0 if the segment is empty. */
  first(segment: number): Row {
    let row = this.#buckets[segment >>> this.#shift] as Row;
    if (this.#shift === 0) return row;
    while (row !== 0 && this.segmentOf(row) < segment) row = this.#rows.next(row);
    return row !== 0 && this.segmentOf(row) === segment ? row : 0;
  }

  /** Returns the row after this one in its segment, or 0. */
  following(row: Row): Row {
    const next = this.#rows.next(row);
    return next !== 0 && (this.#shift === 0 || this.segmentOf(next) === this.segmentOf(row)) ? next : 0;
  }

  segmentOf(row: Row): number {
    return segmentIn(this.#rows.view(row), offsetOf(row));
  }

  /** Yields the rows in the order of the tree, from the first row of `segment` on. The table must not change meanwhile. */
  *from(segment: number): Generator<Row> {
    for (let bucket = segment >>> this.#shift; bucket < this.#buckets.length; bucket++)
      for (let row = this.#buckets[bucket] as Row; row !== 0; row = this.#rows.next(row))
        if (this.segmentOf(row) >= segment) yield row;
  }

  /** Computes the hash of a segment from its rows. */
  rehash(segment: number): void {
    const rows = this.#rows;
    const first = this.first(segment);
    if (first === 0) return;
    contentView.setUint32(0, segment);
    let end = 4;
    for (let row = first; row !== 0; row = this.following(row)) {
      const view = rows.view(row);
      const at = offsetOf(row);
      const bytes = tailIn(view, at) + tailBytes - at - entryAt;
      if (end + bytes + 4 > content.length) growContent(2 * (end + bytes));
      copyWords(view, at + entryAt, contentView, end, bytes);
      end += bytes;
    }
    hashInto(contentPrefix(end), digest);
    this.#setHash(first, digestView, 0);
  }

  /** Takes the hash of a segment from a snapshot, where it is at offset `at` of `view`. */
  setHash(segment: number, view: DataView, at: number): void {
    const first = this.first(segment);
    if (first !== 0) this.#setHash(first, view, at);
  }

  /** Copies the hash of a segment to offset `at` of `target`. An empty segment has zeros. */
  copyHash(segment: number, target: DataView, at: number): void {
    const first = this.first(segment);
    if (first === 0) copyWords(noHash, 0, target, at, hashBytes);
    else copyWords(this.#rows.view(first), offsetOf(first) + segmentHashAt, target, at, hashBytes);
  }

  /** Writes the page of the tree whose children are the segments from `treeWidth * index` on. */
  copyPage(index: number, target: DataView): void {
    for (let slot = 0; slot < treeWidth; slot++) this.copyHash(index * treeWidth + slot, target, slot * hashBytes);
  }

  #setHash(first: Row, source: DataView, sourceAt: number): void {
    for (let row = first; row !== 0; row = this.following(row)) {
      const view = this.#rows.view(row);
      const at = offsetOf(row) + segmentHashAt;
      // Only the first row, and the one that was first before an insertion, hold a hash.
      if (row !== first && isZeroHash(view, at)) continue;
      this.sum.subtract(this.#rows.bytes(row), at);
      if (row === first) copyWords(source, sourceAt, view, at, hashBytes);
      else copyWords(noHash, 0, view, at, hashBytes);
    }
    this.sum.add(this.#rows.bytes(first), offsetOf(first) + segmentHashAt);
  }

  #bucketOf(row: Row): number {
    return this.segmentOf(row) >>> this.#shift;
  }

  /** Makes `next` the successor of the row at which the last `find` for the key of `row` has stopped. */
  #relink(row: Row, next: Row): void {
    if (this.#before === 0) this.#buckets[this.#bucketOf(row)] = next;
    else this.#rows.setNext(this.#before, next);
  }
}

function isZeroHash(view: DataView, at: number): boolean {
  return (view.getInt32(at) | view.getInt32(at + 4) | view.getInt32(at + 8) | view.getInt32(at + 12)) === 0;
}

function growContent(bytes: number): void {
  const larger = new Uint8Array(bytes);
  larger.set(content);
  [content, contentView, contentPrefix] = [larger, new DataView(larger.buffer), prefixViews(larger)];
}
