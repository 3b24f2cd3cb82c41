/**
 * The indexes and objects of a store as of its newest turn. `persist` and the replay of the log change them in the same
 * way.
 */
import type { EnsembleName } from "#protocol/identifiers";
import type { LeafEntry, StoredObject } from "#protocol/consensus/object";
import type { Clock, ReadResult } from "#protocol/ports";
import type { Database } from "./database/database.ts";
import { EnsembleIndex } from "./index/ensemble-index.ts";
import { PagePool } from "./index/page-pool.ts";
import type { Row } from "./index/rows.ts";
import { StoreUsage } from "./index/usage.ts";
import { BatchedReads } from "./log/batched-reads.ts";
import type { Changes } from "./log/frame.ts";
import { ReadBudget } from "./log/read-budget.ts";
import { ObjectCache } from "./objects/object-cache.ts";
import {
  inRecord,
  isIntactRecord,
  type ReadValue,
  type RecordPlace,
  uncheckedPlaceIn,
  valueBytesIn,
  verifyObject,
} from "./objects/object-codec.ts";
import { IndexCount } from "./space/index-count.ts";
import { segmentOf } from "./tree/shape.ts";

const absent: ReadResult = { kind: "absent" };
const unlimited = new ReadBudget();

export class Contents {
  readonly db: Database;
  readonly reads: BatchedReads;
  readonly ensembles = new Map<EnsembleName, EnsembleIndex>();
  readonly usage = new StoreUsage();
  readonly pool = new PagePool();
  readonly memory: IndexCount = new IndexCount(this);
  readonly #readLog: ReadValue;
  readonly #objects: ObjectCache;

  constructor(db: Database, readLog: ReadValue, cacheBytes: number, clock?: Pick<Clock, "now">) {
    this.db = db;
    this.reads = new BatchedReads(readLog, () => db.pause(), clock);
    this.#readLog = readLog;
    this.#objects = new ObjectCache(cacheBytes / 2);
  }

  /** The size of all rows, which is that of a snapshot. */
  get rowBytes(): number {
    let bytes = 0;
    for (const { rows } of this.ensembles.values()) bytes += rows.usedBytes;
    return bytes;
  }

  /** Returns the ensemble's index. If there is none, adds an empty one. */
  of(ensemble: EnsembleName): EnsembleIndex {
    let index = this.ensembles.get(ensemble);
    if (index === undefined) this.ensembles.set(ensemble, (index = new EnsembleIndex(ensemble, this.usage, this.pool)));
    return index;
  }

  /** Discards the index of an ensemble. */
  drop(ensemble: EnsembleName): void {
    this.ensembles.get(ensemble)?.discard();
    this.ensembles.delete(ensemble);
    this.memory.invalidate();
  }

  /** Gives up all indexes, so that the next contents of this process use their memory. */
  release(): void {
    for (const index of this.ensembles.values()) index.release();
  }

  /** @param pending the key's object in a batch that is not durable, and that may not be in the log yet. */
  read(ensemble: EnsembleName, key: string, pending?: StoredObject | null, budget = unlimited): ReadResult {
    const index = this.of(ensemble);
    const row = index.find(key);
    if (row === 0) return absent;
    const known = this.#inMemory(index, row, key, pending);
    return known === undefined ? this.#load(index, row, key, budget) : { kind: "found", object: known };
  }

  /** Whether `read` would read the log. */
  needsDisk(ensemble: EnsembleName, key: string, pending?: StoredObject | null): boolean {
    const index = this.of(ensemble);
    const row = index.find(key);
    return row !== 0 && this.#inMemory(index, row, key, pending) === undefined;
  }

  /** Drops a key from the cache, which would hide damage of its stored object. */
  evict(ensemble: EnsembleName, key: string): void {
    this.#objects.delete(ensemble, segmentOf(key));
  }

  /** @param isWanted selects the changes to apply. `object` is undefined for a removal. */
  apply(changes: Changes, isWanted?: (ensemble: EnsembleName, object?: LeafEntry) => boolean): void {
    const { removed, objects, records, recordsAt, isBodyIntact } = changes;
    this.memory.invalidate();
    for (const { ensemble, key } of removed) if (isWanted?.(ensemble) !== false) this.of(ensemble).remove(key);
    for (let at = 0, { offset } = recordsAt; at < objects.length; offset += (records[at++] as Buffer).length) {
      const { ensemble, object } = objects[at] as Changes["objects"][number];
      const record = records[at] as Buffer;
      if (isWanted?.(ensemble, object) === false) continue;
      const isIntact = isBodyIntact || isIntactRecord(ensemble, object.key, record);
      const isLarge = isIntact && uncheckedPlaceIn(record) !== undefined;
      const valueBytes = isIntact ? valueBytesIn(record) : 0;
      this.of(ensemble).put(object, { file: recordsAt.file, offset, length: record.length, valueBytes, isLarge });
      if (!this.#objects.isEmpty && !isLarge) this.#cacheIfRead(ensemble, object, record);
    }
  }

  #inMemory(index: EnsembleIndex, row: Row, key: string, pending?: StoredObject | null): StoredObject | undefined {
    const known = pending ?? this.#objects.get(index.ensemble, index.table.segmentOf(row), key);
    return known !== undefined && index.names(row, known) ? known : undefined;
  }

  #load(index: EnsembleIndex, row: Row, key: string, budget: ReadBudget): ReadResult {
    const stored = budget.spend(() => {
      const record = this.#readLog(index.placeOf(row) as RecordPlace);
      return verifyObject(index.ensemble, index.rows.entry(row, key), record, this.#readLog);
    });
    if (stored.kind === "found") this.#objects.set(index.ensemble, index.table.segmentOf(row), stored.object);
    return stored;
  }

  /** Caches a written object only if the cache already holds an object of its segment, which means that the segment was read recently. */
  #cacheIfRead(ensemble: EnsembleName, object: LeafEntry | StoredObject, record: Buffer): void {
    const segment = segmentOf(object.key);
    if (!this.#objects.has(ensemble, segment) || !("value" in object)) return;
    // The record is a view of its whole frame, which the cache must not keep alive.
    this.#objects.set(ensemble, segment, inRecord(object, Buffer.from(record)));
  }
}
