/**
 * The index of one ensemble: for each key its ballot, its content hash and the place of its record in the log. It is
 * complete and in memory, so only the index says that a key is absent, and a write reads nothing from the disk.
 *
 * The index is also the ensemble's Merkle tree, with which two peers find their differences without listing all keys.
 * Source: riak_ensemble "Peer trees", `synctree`.
 */
import { invariant } from "#common/errors";
import { type Ballot, zeroBallot } from "#protocol/consensus/ballot";
import type { LeafEntry } from "#protocol/consensus/object";
import type { SegmentPage } from "#protocol/consensus/tree";
import type { EnsembleName } from "#protocol/identifiers";
import { compareKeys } from "#protocol/operations/key-order";
import { putEntryBytes } from "../log/frame.ts";
import type { RecordPlace } from "../objects/object-codec.ts";
import { isHashAt, zeroHash } from "../tree/hashes.ts";
import { InnerPages } from "../tree/inner-pages.ts";
import { parentOf, segmentOf, segmentOfBytes } from "../tree/shape.ts";
import {
  changedFlag,
  copyWords,
  fileAt,
  flagsAt,
  hasFlag,
  keyAt,
  largeFlag,
  offsetAt,
  placeIn,
  probe,
  probeKey,
  probeRow,
  removedFlag,
  rowBytesIn,
  sameTailIn,
  segmentHashAt,
  segmentIn,
  tailBytes,
  tailIn,
} from "./row.ts";
import { PagePool } from "./page-pool.ts";
import { RowDeadlines } from "./row-deadlines.ts";
import { offsetOf, pageOf, type Row, Rows } from "./rows.ts";
import { SegmentTable } from "./segment-table.ts";
import { SortedRows } from "./sorted-rows.ts";
import { type StoreUsage, Usage } from "./usage.ts";

/** Receives a row, which is valid only during the call. */
export type RowSink = (view: DataView, at: number) => void;

const nowhere: RecordPlace = { file: 0, offset: 0, length: 0, valueBytes: 0, isLarge: false };

export class EnsembleIndex {
  readonly ensemble: EnsembleName;
  readonly rows: Rows;
  readonly table: SegmentTable;
  readonly sorted: SortedRows;
  readonly deadlines: RowDeadlines;
  readonly pages = new InnerPages((index, target) => this.table.copyPage(index, target));
  readonly usage: Usage;
  readonly #store: StoreUsage;
  /** The rows that have got `changedFlag` since the last checkpoint. One that was freed since has lost the flag. */
  #changed: Row[] = [];
  readonly #removed = new Set<string>();
  /** The highest ballot that any row has had, and the highest one of an earlier epoch. */
  readonly #newest = { epoch: 0, seq: 0 };
  readonly #newestBefore = { epoch: 0, seq: 0 };

  constructor(ensemble: EnsembleName, store: StoreUsage, pool = new PagePool()) {
    this.rows = new Rows(pool);
    this.table = new SegmentTable(this.rows);
    this.sorted = new SortedRows(this.rows);
    this.deadlines = new RowDeadlines(this.rows, (key) => this.find(key));
    this.ensemble = ensemble;
    this.#store = store;
    this.usage = new Usage(this.rows, store, putEntryBytes(ensemble));
  }

  // ---------------------------------------------------------------------------------------------------------- reading

  /** The sum over the hashes of all segments (`Sum` in tree/hashes.ts). */
  get sum(): Uint8Array {
    return this.table.sum.toBytes();
  }

  get memoryBytes(): number {
    return (
      this.rows.allocatedBytes + this.table.allocatedBytes + this.sorted.allocatedBytes + this.pages.allocatedBytes
    );
  }

  /** The memory that the index takes after the next election, which hashes the upper levels of its tree. */
  get neededBytes(): number {
    return this.memoryBytes - this.pages.allocatedBytes + InnerPages.bytesFor(this.rows.count);
  }

  get hasChanges(): boolean {
    return this.#changed.length + this.#removed.size > 0;
  }

  get newestBallots(): Ballot[] {
    return [{ ...this.#newestBefore }, { ...this.#newest }];
  }

  /** Returns the key's row, or 0 if the key is absent. */
  find(key: string): Row {
    return this.table.find(probeKey(key), 0);
  }

  get(key: string): LeafEntry | undefined {
    const row = this.find(key);
    return row === 0 ? undefined : this.rows.entry(row, key);
  }

  /** Whether a row has the ballot and the content hash of this entry. */
  names(row: Row, { ballot, hash }: LeafEntry): boolean {
    const view = this.rows.view(row);
    const tail = tailIn(view, offsetOf(row));
    const isSameBallot = view.getFloat64(tail + 8) === ballot.seq && view.getFloat64(tail) === ballot.epoch;
    return isSameBallot && isHashAt(hash, this.rows.bytes(row), tail + 16);
  }

  /** Returns the place of a row's record, or undefined if the row has been freed. */
  placeOf(row: Row): RecordPlace | undefined {
    const view = this.rows.view(row);
    return hasFlag(view, offsetOf(row), removedFlag) ? undefined : placeIn(view, offsetOf(row));
  }

  /** Whether a row is in use, and its record is at this place. No two records ever have the same place. */
  isAt(row: Row, { file, offset }: RecordPlace): boolean {
    const view = this.rows.view(row);
    const at = offsetOf(row);
    if (hasFlag(view, at, removedFlag)) return false;
    return view.getUint32(at + offsetAt, true) === offset && view.getUint32(at + fileAt, true) === file;
  }

  segment(index: number): SegmentPage {
    const entries: LeafEntry[] = [];
    for (let row = this.table.first(index); row !== 0; row = this.table.following(row))
      entries.push(this.rows.entry(row));
    return { index, entries };
  }

  /** Implements `Storage.entries`. */
  entries(after: string | null, limit: number): LeafEntry[] {
    const listed: LeafEntry[] = [];
    const first = after === null ? 0 : segmentOf(after);
    for (const row of this.table.from(first)) {
      if (listed.length >= limit) break;
      const entry = this.rows.entry(row);
      if (after === null || this.table.segmentOf(row) > first || compareKeys(entry.key, after) > 0) listed.push(entry);
    }
    return listed;
  }

  // --------------------------------------------------------------------------------------------------------- changing

  put(entry: LeafEntry, place: RecordPlace): void {
    let row = this.table.find(probeRow(entry, place), 0);
    // A compaction moves a record, and leaves the tree as it is.
    const isMoved = row !== 0 && sameTailIn(this.rows.view(row), offsetOf(row), probe, 0);
    row = this.#set(row, probe, 0);
    const view = this.rows.view(row);
    const at = offsetOf(row);
    if (!hasFlag(view, at, changedFlag)) {
      view.setUint8(at + flagsAt, view.getUint8(at + flagsAt) | changedFlag);
      this.#changed.push(row);
      this.#store.changedKeys += 1;
    }
    if (isMoved) return;
    this.sorted.changed(row);
    this.#rehash(segmentIn(view, at));
  }

  remove(key: string): void {
    const row = this.find(key);
    if (row === 0) return;
    const segment = this.table.segmentOf(row);
    this.#delete(row);
    this.#removed.add(key);
    this.#store.changedKeys += 1;
    this.#rehash(segment);
  }

  /** Computes the hashes of the segments that begin in one page of rows again, instead of trusting those of a snapshot. */
  rehashPage(page: number): void {
    this.rows.visitPage(page, (row, view, at) => {
      if (this.table.first(segmentIn(view, at)) === row) this.#rehash(segmentIn(view, at));
    });
  }

  /** Moves the rows of a retired page to other pages, and releases it. */
  evacuate(page: number): void {
    const { rows, table } = this;
    const changed = this.#changed.filter((row) => pageOf(row) !== page);
    rows.visitPage(page, (row, view, at) => {
      const found = table.find(view, at);
      invariant(found === row, "each row of an index is in its table");
      const copy = rows.add(view, at);
      table.replace(copy);
      this.sorted.replace(copy);
      this.deadlines.moved(row, copy);
      if (hasFlag(view, at, changedFlag)) changed.push(copy);
      rows.free(row);
    });
    this.#changed = changed;
    rows.release(page);
  }

  /** Frees the memory of an index that is given up. A reader that still has the index finds no key in it. */
  release(): void {
    this.rows.clear();
    this.table.clear();
    this.sorted.clear();
    this.#changed = [];
  }

  /** Removes the rows from the totals of the store, and releases the index. */
  discard(): void {
    for (let page = 0; page < this.rows.pages; page++) this.rows.visitPage(page, (row) => this.usage.add(row, -1));
    this.release();
  }

  // -------------------------------------------------------------------------------------------------------- snapshots

  /** Passes the removals and the changed rows since the last call to `sink`. Each has the current hash of its segment. */
  takeChanges(sink: RowSink): void {
    const emit = (): void => {
      this.table.copyHash(segmentIn(probe, 0), probe, segmentHashAt);
      sink(probe, 0);
    };
    for (const key of this.#removed) {
      probeRow({ key, ballot: zeroBallot, hash: zeroHash }, nowhere).setUint8(flagsAt, removedFlag);
      emit();
    }
    for (const row of this.#changed) {
      const view = this.rows.view(row);
      const at = offsetOf(row);
      if (!hasFlag(view, at, changedFlag)) continue;
      view.setUint8(at + flagsAt, view.getUint8(at + flagsAt) & largeFlag);
      copyWords(view, at, probe, 0, rowBytesIn(view, at));
      emit();
    }
    this.#removed.clear();
    this.#changed = [];
  }

  /** Applies a row of `takeChanges`. */
  loadChange(view: DataView, at: number): void {
    const row = this.table.find(view, at);
    if (!hasFlag(view, at, removedFlag)) this.#set(row, view, at);
    else if (row !== 0) this.#delete(row);
    this.table.setHash(segmentIn(view, at), view, at + segmentHashAt);
  }

  /**
   * Passes the rows from the key `start` on to `sink`, in key order, until they add up to `maxBytes`. The caller has
   * just taken the changes.
   * @returns the key at which to continue, or null after the last row.
   */
  save(start: string, maxBytes: number, sink: RowSink): string | null {
    const { rows, sorted } = this;
    for (let at = sorted.seek(probeKey(start), 0), bytes = 0; at < sorted.end; at = sorted.after(at)) {
      const row = sorted.rowAt(at);
      if (bytes >= maxBytes) return rows.key(row);
      sink(rows.view(row), offsetOf(row));
      bytes += rowBytesIn(rows.view(row), offsetOf(row));
    }
    return null;
  }

  /** Adds a row of `save`. */
  load(view: DataView, at: number): void {
    this.#set(this.table.find(view, at), view, at);
  }

  /**
   * Called after the last row of a snapshot was loaded.
   * @returns false if a key does not belong to the segment of its row. It was then changed in memory, before the checksum of its chunk was computed.
   */
  loaded(): boolean {
    let isSound = true;
    const visit = (row: Row, view: DataView, at: number): void => {
      this.pages.touch(parentOf(segmentIn(view, at)));
      isSound &&= segmentOfBytes(this.rows.bytes(row), at + keyAt, tailIn(view, at)) === segmentIn(view, at);
    };
    for (let page = 0; page < this.rows.pages; page++) this.rows.visitPage(page, visit);
    return isSound;
  }

  // ---------------------------------------------------------------------------------------------------------- private

  /** Stores a row's place, ballot and content hash. @param found the result of a `find` for its key. */
  #set(found: Row, source: DataView, sourceAt: number): Row {
    let row = found;
    const tail = tailIn(source, sourceAt);
    if (row === 0) {
      row = this.rows.add(source, sourceAt);
      this.table.link(row);
      this.sorted.insert(row);
    } else {
      const view = this.rows.view(row);
      const at = offsetOf(row);
      this.usage.add(row, -1);
      const flags = (view.getUint8(at + flagsAt) & changedFlag) | (source.getUint8(sourceAt + flagsAt) & largeFlag);
      view.setUint8(at + flagsAt, flags);
      copyWords(source, sourceAt + fileAt, view, at + fileAt, segmentHashAt - fileAt);
      copyWords(source, tail, view, tailIn(view, at), tailBytes);
    }
    this.usage.add(row, 1);
    this.#see(source.getFloat64(tail), source.getFloat64(tail + 8));
    return row;
  }

  /** @param row the result of the last `find`. */
  #delete(row: Row): void {
    this.table.unlink(row);
    this.sorted.remove(row);
    this.usage.add(row, -1);
    this.rows.free(row);
  }

  #rehash(segment: number): void {
    this.table.rehash(segment);
    this.pages.touch(parentOf(segment));
  }

  #see(epoch: number, seq: number): void {
    if (epoch > this.#newest.epoch) Object.assign(this.#newestBefore, this.#newest);
    const highest = epoch >= this.#newest.epoch ? this.#newest : this.#newestBefore;
    if (epoch < highest.epoch || (epoch === highest.epoch && seq <= highest.seq)) return;
    highest.epoch = epoch;
    highest.seq = seq;
  }
}
