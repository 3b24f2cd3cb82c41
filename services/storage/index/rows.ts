/**
 * Allocates the rows of one index in pages outside the JavaScript heap, so that the garbage collector never visits
 * them. A freed row is reused for the next key of a similar length. A row moves only when its page is evacuated.
 */
import { QuorateError } from "#common/errors";
import type { LeafEntry } from "#protocol/consensus/object";
import { hashAt } from "../tree/hashes.ts";
import { ballotIn, copyWords, flagsAt, hasFlag, keyAt, nextAt, removedFlag, rowBytesIn, tailIn } from "./row.ts";
import { pageBytes, type PagePool, type PooledPage } from "./page-pool.ts";

/** The address of a row: its page in the high bits, and an eighth of its offset in the low 13. No row has the address 0. */
export type Row = number;

const offsetBits = 13;
/** The first pages are small, because most ensembles are small. */
const firstPageBytes = 256;
/** An address is a positive 32-bit integer, which limits the rows of one ensemble to 16 GiB. */
export const maxIndexBytes = 2 ** 34;

export const offsetOf = (row: Row): number => (row & ((1 << offsetBits) - 1)) << 3;
export const pageOf = (row: Row): number => row >>> offsetBits;

/** In memory, each row is followed by this many bytes for its deadline (row-deadlines.ts). */
export const trailerBytes = 8;
/** A page is worth evacuating if its freed rows take more than this share of it. */
const sparseShare = 1 / 32;

const noPage = Buffer.alloc(0);

export class Rows {
  /** The size of all pages. */
  allocatedBytes = 0;
  /** The size of the rows that are in use. */
  usedBytes = 0;
  count = 0;
  /** The size of the freed rows that still lie in the pages. */
  freedBytes = 0;
  /** Rises whenever a page is released. An address from before that is not valid any more. */
  generation = 0;
  readonly #pool: PagePool;
  readonly #pooled = new Map<number, PooledPage>();
  readonly #buffers: Buffer[] = [noPage];
  readonly #views: DataView[] = [new DataView(noPage.buffer)];
  /** For each page, the offset after its last row. */
  readonly #ends: number[] = [0];
  /** The first free row of each size. */
  readonly #free = new Map<number, Row>();
  /** For each page, its part of `freedBytes`. */
  readonly #freedIn: number[] = [0];
  /** The pages that are being evacuated, and take no new rows. */
  readonly #retired = new Set<number>();
  /** The numbers of the released pages, which new pages get again. */
  readonly #released: number[] = [];
  /** The page to which rows are appended, or 0. */
  #open = 0;

  constructor(pool: PagePool) {
    this.#pool = pool;
  }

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
    const row = this.#reuse(bytes) || this.#allocate(bytes + trailerBytes);
    copyWords(source, at, this.view(row), offsetOf(row), bytes);
    this.view(row).setFloat64(offsetOf(row) + bytes, 0);
    this.usedBytes += bytes;
    this.count += 1;
    return row;
  }

  free(row: Row): void {
    const view = this.view(row);
    const bytes = rowBytesIn(view, offsetOf(row));
    view.setUint8(offsetOf(row) + flagsAt, removedFlag);
    this.usedBytes -= bytes;
    this.count -= 1;
    this.#countFreed(pageOf(row), bytes + trailerBytes);
    if (this.#retired.has(pageOf(row))) return;
    this.setNext(row, this.#free.get(bytes) ?? 0);
    this.#free.set(bytes, row);
  }

  /** Returns the sparse pages, which take no rows from now on. The caller moves their rows, and releases them. */
  retireSparsePages(): number[] {
    // The free lists run through these pages. The few freed rows of the other pages stay unused.
    this.#free.clear();
    for (const [page, bytes] of this.#freedIn.entries())
      if (bytes > sparseShare * (this.#ends[page] as number)) this.#retired.add(page);
    if (this.#retired.has(this.#open)) this.#open = 0;
    return [...this.#retired];
  }

  /** Frees the memory of a page to whose rows nothing refers. */
  release(page: number): void {
    const pooled = this.#pooled.get(page);
    if (pooled !== undefined) this.#pool.free(pooled);
    this.allocatedBytes -= (this.#buffers[page] as Buffer).length;
    this.#countFreed(page, -(this.#freedIn[page] as number));
    this.#place(page, noPage);
    this.#ends[page] = 0;
    this.#pooled.delete(page);
    this.#retired.delete(page);
    this.#released.push(page);
    this.generation += 1;
  }

  clear(): void {
    for (let page = this.pages - 1; page > 0; page--) if (this.#buffers[page] !== noPage) this.release(page);
    this.#free.clear();
    this.#open = 0;
    this.usedBytes = 0;
    this.count = 0;
  }

  /** Visits the rows of one page that are in use. That is much faster than any ordered walk. */
  visitPage(page: number, visit: (row: Row, view: DataView, at: number) => void): void {
    const view = this.#views[page] as DataView;
    const end = this.#ends[page] as number;
    for (let at = 0; at < end; at += rowBytesIn(view, at) + trailerBytes)
      if (!hasFlag(view, at, removedFlag)) visit((page << offsetBits) | (at >>> 3), view, at);
  }

  #reuse(bytes: number): Row {
    const row = this.#free.size === 0 ? 0 : (this.#free.get(bytes) ?? 0);
    if (row === 0) return 0;
    this.#free.set(bytes, this.next(row));
    this.#countFreed(pageOf(row), -bytes - trailerBytes);
    return row;
  }

  #allocate(bytes: number): Row {
    if ((this.#ends[this.#open] as number) + bytes > (this.#buffers[this.#open] as Buffer).length)
      this.#openPage(bytes);
    const at = this.#ends[this.#open] as number;
    this.#ends[this.#open] = at + bytes;
    return (this.#open << offsetBits) | (at >>> 3);
  }

  #openPage(minBytes: number): void {
    const page = this.#released.pop() ?? this.pages;
    if (page === maxIndexBytes / pageBytes)
      throw new QuorateError("CONFIG", "the index of an ensemble has reached 16 GiB: spread its keys over a keyspace");
    const length = Math.min(pageBytes, Math.max(minBytes, firstPageBytes, this.usedBytes));
    const pooled = length === pageBytes ? this.#pool.allocate((bytes) => this.#place(page, bytes)) : undefined;
    if (pooled !== undefined) this.#pooled.set(page, pooled);
    this.#place(page, pooled?.bytes ?? Buffer.alloc(length));
    this.#ends[page] = 0;
    this.#freedIn[page] = 0;
    this.#open = page;
    this.allocatedBytes += length;
  }

  #place(page: number, bytes: Buffer): void {
    this.#buffers[page] = bytes;
    this.#views[page] = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  #countFreed(page: number, bytes: number): void {
    this.#freedIn[page] = (this.#freedIn[page] as number) + bytes;
    this.freedBytes += bytes;
  }
}
