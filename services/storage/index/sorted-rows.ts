/** Keeps the rows of an index in key order, as a sorted list of leaves that each hold the addresses of adjacent rows. */
import { invariant } from "#common/errors";
import { KeySum } from "#machines/protocol/operations/key-sum";
import { ballotIn, compareKeysIn, isTombstoneIn } from "./row.ts";
import { offsetOf, type Row, type Rows } from "./rows.ts";

/** The index of a leaf in the high bits, and a slot of that leaf in the low ones. It is valid until the next change. */
export type Position = number;

export interface Summary {
  /** The checksum of the keys that have a value. */
  readonly live: KeySum;
  readonly oldestEpoch: number;
}

interface Leaf {
  readonly rows: Int32Array;
  count: number;
  /** Computed on demand, and dropped with each change of the leaf. */
  summary: Summary | undefined;
}

const slotBits = 7;
export const leafRows = 1 << slotBits;
/** The memory of a leaf, with an estimate for its objects on the heap. */
const leafBytes = 4 * leafRows + 200;

export class SortedRows {
  readonly #rows: Rows;
  /** No leaf is empty. */
  readonly #leaves: Leaf[] = [];
  /** Until the first summary is computed, an overwrite need not search for its leaf. */
  #hasSummaries = false;

  constructor(rows: Rows) {
    this.#rows = rows;
  }

  get allocatedBytes(): number {
    return this.#leaves.length * leafBytes;
  }

  /** The position after the last row. */
  get end(): Position {
    return this.#leaves.length << slotBits;
  }

  /** Returns the position of the first row whose key is not less than that of this row. */
  seek(view: DataView, at: number): Position {
    const leaves = this.#leaves;
    // Snapshots and many programs add their keys in ascending order.
    if (leaves.length === 0 || this.#endsBefore(leaves[leaves.length - 1] as Leaf, view, at)) return this.end;
    let index = 0;
    for (let high = leaves.length - 1; index < high;) {
      const middle = (index + high) >>> 1;
      if (this.#endsBefore(leaves[middle] as Leaf, view, at)) index = middle + 1;
      else high = middle;
    }
    const { rows, count } = leaves[index] as Leaf;
    let slot = 0;
    for (let high = count - 1; slot < high;) {
      const middle = (slot + high) >>> 1;
      if (this.#isBefore(rows[middle] as Row, view, at)) slot = middle + 1;
      else high = middle;
    }
    return (index << slotBits) | slot;
  }

  rowAt(position: Position): Row {
    return this.#leafAt(position).rows[position % leafRows] as Row;
  }

  after(position: Position): Position {
    return (position % leafRows) + 1 < this.#leafAt(position).count ? position + 1 : this.leafEnd(position);
  }

  /** Returns -1 before the first row. */
  before(position: Position): Position {
    if (position % leafRows > 0 || position === 0) return position - 1;
    return position - leafRows + this.#leafAt(position - 1).count - 1;
  }

  leafStart(position: Position): Position {
    return position - (position % leafRows);
  }

  /** Returns the first position of the next leaf. */
  leafEnd(position: Position): Position {
    return this.leafStart(position) + leafRows;
  }

  hasSummary(position: Position): boolean {
    return this.#leafAt(position).summary !== undefined;
  }

  /** Summarizes the leaf that has this position. */
  summary(position: Position): Summary {
    const leaf = this.#leafAt(position);
    if (leaf.summary !== undefined) return leaf.summary;
    const summary = { live: new KeySum(), oldestEpoch: Infinity };
    for (const row of leaf.rows.subarray(0, leaf.count)) {
      const view = this.#rows.view(row);
      const ballot = ballotIn(view, offsetOf(row));
      if (!isTombstoneIn(view, offsetOf(row))) summary.live.add(this.#rows.key(row), ballot);
      summary.oldestEpoch = Math.min(summary.oldestEpoch, ballot.epoch);
    }
    this.#hasSummaries = true;
    return (leaf.summary = summary);
  }

  insert(row: Row): void {
    const leaves = this.#leaves;
    const position = this.#positionOf(row);
    const isLast = position === this.end;
    const index = (position >>> slotBits) - (isLast ? 1 : 0);
    let leaf = leaves[index];
    let slot = isLast ? (leaf?.count ?? 0) : position % leafRows;
    if (leaf === undefined || leaf.count === leafRows) {
      // A row at the very end begins a new leaf, so that ascending keys leave full leaves behind.
      const kept = isLast ? slot : leafRows / 2;
      const right: Leaf = { rows: new Int32Array(leafRows), count: (leaf?.count ?? 0) - kept, summary: undefined };
      leaves.splice(index + 1, 0, right);
      if (leaf !== undefined) {
        right.rows.set(leaf.rows.subarray(kept));
        leaf.count = kept;
        leaf.summary = undefined;
      }
      if (leaf === undefined || slot >= kept) {
        leaf = right;
        slot = slot - kept;
      }
    }
    if (slot < leaf.count) leaf.rows.copyWithin(slot + 1, slot, leaf.count);
    leaf.rows[slot] = row;
    leaf.count += 1;
    leaf.summary = undefined;
  }

  remove(row: Row): void {
    const position = this.#positionOf(row);
    invariant(position < this.end && this.rowAt(position) === row, "each row of an index has its place in the order");
    const leaf = this.#leafAt(position);
    const slot = position % leafRows;
    leaf.rows.copyWithin(slot, slot + 1, leaf.count);
    leaf.count -= 1;
    leaf.summary = undefined;
    const index = position >>> slotBits;
    if (leaf.count === 0) this.#leaves.splice(index, 1);
    else if (!this.#mergeWithNext(index) && index > 0) this.#mergeWithNext(index - 1);
  }

  /** Puts the copy of a row in the place of the original. */
  replace(copy: Row): void {
    const position = this.#positionOf(copy);
    this.#leafAt(position).rows[position % leafRows] = copy;
  }

  clear(): void {
    this.#leaves.length = 0;
  }

  /** Called when a row has got another ballot or content. */
  changed(row: Row): void {
    if (this.#hasSummaries) this.#leafAt(this.#positionOf(row)).summary = undefined;
  }

  /** Merges two leaves that together fill at most half of one. @returns whether it has. */
  #mergeWithNext(index: number): boolean {
    const left = this.#leaves[index] as Leaf;
    const right = this.#leaves[index + 1];
    if (right === undefined || left.count + right.count > leafRows / 2) return false;
    left.rows.set(right.rows.subarray(0, right.count), left.count);
    left.count += right.count;
    left.summary = undefined;
    this.#leaves.splice(index + 1, 1);
    return true;
  }

  #leafAt(position: Position): Leaf {
    return this.#leaves[position >>> slotBits] as Leaf;
  }

  #positionOf(row: Row): Position {
    return this.seek(this.#rows.view(row), offsetOf(row));
  }

  #endsBefore({ rows, count }: Leaf, view: DataView, at: number): boolean {
    return this.#isBefore(rows[count - 1] as Row, view, at);
  }

  #isBefore(row: Row, view: DataView, at: number): boolean {
    return compareKeysIn(this.#rows.view(row), offsetOf(row), view, at) < 0;
  }
}
