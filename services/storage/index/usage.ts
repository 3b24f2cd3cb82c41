/** Counts what the objects of a store take: their size for users by ensemble, and their live bytes by log file. */
import type { EnsembleSize } from "#protocol/consensus/size";
import { countersStart } from "#protocol/operations/lock";
import { isInternalKey } from "#protocol/operations/stored-key";
import { fileAt, hasFlag, isTombstoneIn, keyAt, keyBytesIn, largeFlag, lengthAt, valueBytesAt } from "./row.ts";
import { offsetOf, type Row, type Rows } from "./rows.ts";

/** The totals of all ensembles of a store. */
export class StoreUsage {
  /** The bytes that the current objects take in each log file. A file without any has no entry. */
  readonly files = new Map<number, number>();
  liveBytes = 0;
  /** The live bytes that have become garbage since the last checkpoint began. */
  freedBytes = 0;
  /** The number of keys that have changed since the last checkpoint began. */
  changedKeys = 0;

  add(file: number, bytes: number): void {
    const live = (this.files.get(file) ?? 0) + bytes;
    if (live === 0) this.files.delete(file);
    else this.files.set(file, live);
    this.liveBytes += bytes;
    if (bytes < 0) this.freedBytes -= bytes;
  }
}

export class Usage {
  #keys = 0;
  #counters = 0;
  #tombstones = 0;
  #bytes = 0;
  readonly #rows: Rows;
  readonly #store: StoreUsage;
  readonly #entryBytes: number;

  /** @param entryBytes the size of an object's entry in the index of a frame, without its key. */
  constructor(rows: Rows, store: StoreUsage, entryBytes: number) {
    this.#rows = rows;
    this.#store = store;
    this.#entryBytes = entryBytes;
  }

  get size(): EnsembleSize {
    return {
      keys: this.#keys,
      tombstones: this.#tombstones,
      bytes: this.#bytes,
      ...(this.#counters > 0 && { counters: this.#counters }),
    };
  }

  /** Counts a row, or with the sign -1 its end. */
  add(row: Row, sign: 1 | -1): void {
    const view = this.#rows.view(row);
    const at = offsetOf(row);
    const keyBytes = keyBytesIn(view, at);
    const valueBytes = view.getUint32(at + valueBytesAt, true);
    if (isTombstoneIn(view, at)) this.#tombstones += sign;
    else if (view.getUint8(at + keyAt) !== 0 || !isInternalKey(this.#rows.key(row))) this.#keys += sign;
    else if (this.#rows.key(row).startsWith(countersStart)) this.#counters += sign;
    this.#bytes += sign * (keyBytes + valueBytes);
    const bodyBytes = view.getUint32(at + lengthAt, true) + (hasFlag(view, at, largeFlag) ? valueBytes : 0);
    this.#store.add(view.getUint32(at + fileAt, true), sign * (this.#entryBytes + keyBytes + bodyBytes));
  }
}
