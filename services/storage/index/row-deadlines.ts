/**
 * Keeps a deadline in the trailer of each row. Every member has the trailers, so one that becomes the leader needs no
 * further memory for its expiring entries. A trailer has the low 32 bits of the time, and then a word with its high
 * bits and the tag. The tag 0 stands for no deadline.
 */
import { type DueSearch, type KeyDeadline, type KeyDeadlines, maxTag } from "#protocol/consensus/key-deadlines";
import { rowBytesIn } from "./row.ts";
import { offsetOf, pageOf, type Row, type Rows } from "./rows.ts";

const tagBits = Math.log2(maxTag + 1);
/** A search visits at most this many pages, which takes about a millisecond. */
const pagesPerSearch = 64;

const trailerOf = (view: DataView, at: number): number => at + rowBytesIn(view, at);
const tagIn = (view: DataView, trailer: number): number => view.getUint32(trailer + 4, true) & maxTag;
const dueIn = (view: DataView, trailer: number): number =>
  view.getUint32(trailer, true) + (view.getUint32(trailer + 4, true) >>> tagBits) * 2 ** 32;
const erase = (_: Row, view: DataView, at: number): void => view.setFloat64(trailerOf(view, at), 0);

export class RowDeadlines implements KeyDeadlines {
  readonly #rows: Rows;
  readonly #find: (key: string) => Row;
  /** For each page, a lower bound of its times. It is NaN or absent if the page's trailers are from before `clear`. */
  #earliest: number[] = [];
  /** The page at which the next search begins, so that no page is starved. */
  #nextPage = 0;

  constructor(rows: Rows, find: (key: string) => Row) {
    this.#rows = rows;
    this.#find = find;
  }

  get(key: string): KeyDeadline | undefined {
    return this.#read(this.#find(key));
  }

  set(key: string, deadline: KeyDeadline): boolean {
    const row = this.#find(key);
    if (row !== 0) this.#write(row, deadline);
    return row !== 0;
  }

  delete(key: string): KeyDeadline | undefined {
    const row = this.#find(key);
    const deadline = this.#read(row);
    if (deadline !== undefined) erase(row, this.#rows.view(row), offsetOf(row));
    return deadline;
  }

  clear(): void {
    this.#earliest = [];
    this.#nextPage = 0;
  }

  /** Called when a row has been copied to another address. */
  moved(from: Row, to: Row): void {
    const deadline = this.#read(from);
    if (deadline !== undefined) this.#write(to, deadline);
  }

  findDue(search: DueSearch): string[] | null {
    const keys: string[] = [];
    const { length } = this.#earliest;
    let visited = 0;
    for (let left = length; left > 0 && visited < pagesPerSearch && keys.length < search.limit; left--) {
      const page = this.#nextPage;
      this.#nextPage = (page + 1) % length;
      if (!this.#isInUse(page) || (this.#earliest[page] as number) > search.nowMs) continue;
      this.#searchPage(page, search, keys);
      visited += 1;
    }
    return visited === 0 ? null : keys;
  }

  revisit(): void {
    this.#earliest = this.#earliest.map((ms) => (Number.isFinite(ms) ? 0 : ms));
  }

  *keysWith(tags: ReadonlySet<number>): Generator<string> {
    for (const page of this.#earliest.keys()) {
      if (!this.#isInUse(page)) continue;
      const keys: string[] = [];
      this.#rows.visitPage(page, (row, view, at) => {
        if (tags.has(tagIn(view, trailerOf(view, at)))) keys.push(this.#rows.key(row));
      });
      yield* keys;
    }
  }

  #searchPage(page: number, { nowMs, tags, limit }: DueSearch, keys: string[]): void {
    let earliest = Infinity;
    this.#rows.visitPage(page, (row, view, at) => {
      const trailer = trailerOf(view, at);
      const tag = tagIn(view, trailer);
      if (tag === 0) return;
      const dueMs = tags.size > 0 && tags.has(tag) ? 0 : dueIn(view, trailer);
      if (dueMs <= nowMs && keys.length < limit) keys.push(this.#rows.key(row));
      earliest = Math.min(earliest, dueMs);
    });
    this.#earliest[page] = earliest;
  }

  #isInUse(page: number): boolean {
    return page < this.#earliest.length && !Number.isNaN(this.#earliest[page]);
  }

  #read(row: Row): KeyDeadline | undefined {
    if (!this.#isInUse(pageOf(row))) return undefined;
    const view = this.#rows.view(row);
    const trailer = trailerOf(view, offsetOf(row));
    const tag = tagIn(view, trailer);
    return tag === 0 ? undefined : { dueMs: dueIn(view, trailer), tag };
  }

  #write(row: Row, { dueMs, tag }: KeyDeadline): void {
    const page = pageOf(row);
    if (!this.#isInUse(page)) {
      while (this.#earliest.length < page) this.#earliest.push(Number.NaN);
      this.#earliest[page] = Infinity;
      this.#rows.visitPage(page, erase);
    }
    const view = this.#rows.view(row);
    const trailer = trailerOf(view, offsetOf(row));
    view.setUint32(trailer, dueMs % 2 ** 32, true);
    view.setUint32(trailer + 4, (Math.floor(dueMs / 2 ** 32) << tagBits) | tag, true);
    this.#earliest[page] = Math.min(this.#earliest[page] as number, dueMs);
  }
}
