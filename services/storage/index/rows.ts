/**
 * Allocates the rows of one index in pages outside the JavaScript heap, so that the garbage collector never visits
 * them. A row never moves. A freed row is reused for the next key of a similar length.
 */
import { QuorateError } from "#common/errors";
import type { LeafEntry } from "#machines/protocol/consensus/object";
import { hashAt } from "../tree/hashes.ts";
import { ballotIn, copyWords, flagsAt, hasFlag, keyAt, nextAt, removedFlag, rowBytesIn, tailIn } from "./row.ts";

/** The address of a row: its page in the high bits, and an eighth of its offset in the low 13. No row has the address 0. */
export type Row = number;

const offsetBits = 13;
const pageBytes = 8 << offsetBits;
/** The first pages are small, because most ensembles are small. */
const firstPageBytes = 256;
/** An address is a positive 32-bit integer, which limits the rows of one ensemble to 16 GiB. */
export const maxIndexBytes = 2 ** 34;

export const offsetOf = (row: Row): number => (row & ((1 << offsetBits) - 1)) << 3;

const noPage = Buffer.alloc(0);

export class Rows {
  /** The size of all pages. */
  allocatedBytes = 0;
  /** The size of the rows that are in use. */
  usedBytes = 0;
  count = 0;
  readonly #buffers: Buffer[] = [noPage];
  readonly #views: DataView[] = [new DataView(noPage.buffer)];
  /** For each page, the offset after its last row. */
  readonly #ends: number[] = [0];
  /** The first free row of each size. */
  readonly #free = new Map<number, Row>();

  get pages(): number {
    return this.#views.length;
  }

  view(row: Row): DataView {
    return this.#views[row >>> offsetBits] as DataView;
  }

  bytes(row: Row): Buffer {
    return this.#buffers[row >>> offsetBits] as Buffer;
  }

  next(row: Row): Row {
    return this.view(row).getInt32(offsetOf(row) + nextAt, true);
  }

  setNext(row: Row, next: Row): void {
    this.view(row).setInt32(offsetOf(row) + nextAt, next, true);
  }

  key(row: Row): string {
    const at = offsetOf(row);
    return this.bytes(row).toString("utf8", at + keyAt, tailIn(this.view(row), at));
  }

  /** @param key the row's key if the caller knows it, which saves decoding it. */
  entry(row: Row, key = this.key(row)): LeafEntry {
    const view = this.view(row);
    const at = offsetOf(row);
    return { key, ballot: ballotIn(view, at), hash: hashAt(this.bytes(row), tailIn(view, at) + 16) };
  }

  /** Adds a copy of a row. @throws QuorateError CONFIG if the index has reached its limit. */
  add(source: DataView, at: number): Row {
    const bytes = rowBytesIn(source, at);
    const row = this.#reuse(bytes) || this.#allocate(bytes);
    copyWords(source, at, this.view(row), offsetOf(row), bytes);
    this.usedBytes += bytes;
    this.count += 1;
    return row;
  }

  free(row: Row): void {
    const view = this.view(row);
    const bytes = rowBytesIn(view, offsetOf(row));
    view.setUint8(offsetOf(row) + flagsAt, removedFlag);
    this.setNext(row, this.#free.get(bytes) ?? 0);
    this.#free.set(bytes, row);
    this.usedBytes -= bytes;
    this.count -= 1;
  }

  /** Visits the rows of one page that are in use. That is much faster than any ordered walk. */
  visitPage(page: number, visit: (row: Row, view: DataView, at: number) => void): void {
    const [view, end] = [this.#views[page] as DataView, this.#ends[page] as number];
    for (let at = 0; at < end; at += rowBytesIn(view, at))
      if (!hasFlag(view, at, removedFlag)) visit((page << offsetBits) | (at >>> 3), view, at);
  }

  #reuse(bytes: number): Row {
    const row = this.#free.size === 0 ? 0 : (this.#free.get(bytes) ?? 0);
    if (row !== 0) this.#free.set(bytes, this.next(row));
    return row;
  }

  #allocate(bytes: number): Row {
    let page = this.#ends.length - 1;
    if ((this.#ends[page] as number) + bytes > (this.#buffers[page] as Buffer).length) {
      if (++page === maxIndexBytes / pageBytes)
        throw new QuorateError(
          "CONFIG",
          "the index of an ensemble has reached 16 GiB: spread its keys over a keyspace",
        );
      const buffer = Buffer.alloc(Math.min(pageBytes, Math.max(bytes, firstPageBytes, this.allocatedBytes)));
      this.#buffers.push(buffer);
      this.#views.push(new DataView(buffer.buffer, buffer.byteOffset, buffer.length));
      this.#ends.push(0);
      this.allocatedBytes += buffer.length;
    }
    const at = this.#ends[page] as number;
    this.#ends[page] = at + bytes;
    return (page << offsetBits) | (at >>> 3);
  }
}
