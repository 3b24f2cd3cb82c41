/** Reads the stored index from the records of a simulated disk, so that a fault can find the bytes of a key. */
import type { EnsembleName } from "#protocol/identifiers";
import type { Database } from "#services/storage/database/database";
import { hasFlag, keyAt, placeIn, removedFlag, tailIn } from "#services/storage/index/row";
import type { RecordPlace } from "#services/storage/objects/object-codec";
import { chunksOf, readCheckpoint } from "#services/storage/snapshot/checkpoint";
import { unpackChunk } from "#services/storage/snapshot/chunks";
import { readStripe } from "#services/storage/snapshot/stripes";

export interface StoredRow {
  readonly ensemble: EnsembleName;
  readonly key: string;
  /** The name of the chunk that has the row. */
  readonly chunk: Buffer;
  /** Null for a removal. */
  readonly place: RecordPlace | null;
}

export type StoredRows = ReadonlyMap<EnsembleName, ReadonlyMap<string, StoredRow & { readonly place: RecordPlace }>>;

type Records = ReadonlyMap<string, Buffer>;

const databaseOf = (records: Records): Pick<Database, "get"> => ({ get: (key) => records.get(key.toString("latin1")) });

/** Whether a stripe is intact, or can be restored from its parity. */
export function isReadable(records: Records, stripe: Buffer): boolean {
  return readStripe(databaseOf(records), stripe) !== undefined;
}

/** Returns the rows of one chunk, or none if it is beyond repair. */
export function rowsIn(records: Records, chunk: Buffer): StoredRow[] {
  const rows: StoredRow[] = [];
  const content = readStripe(databaseOf(records), chunk)?.content ?? Buffer.alloc(0);
  unpackChunk(content, (ensemble) => (view, at) => {
    const key = content.toString("utf8", at + keyAt, tailIn(view, at));
    rows.push({ ensemble, key, chunk, place: hasFlag(view, at, removedFlag) ? null : placeIn(view, at) });
  });
  return rows;
}

/** Returns the names of the chunks that the last checkpoint uses. */
export function chunksIn(records: Records): Buffer[] {
  const checkpoint = readCheckpoint(databaseOf(records));
  return checkpoint === undefined ? [] : [...chunksOf(checkpoint)].map(({ name }) => name);
}

/** Returns the newest row of each key as of the last checkpoint, by ensemble. */
export function storedRows(records: Records): StoredRows {
  const ensembles = new Map<EnsembleName, Map<string, StoredRow & { readonly place: RecordPlace }>>();
  for (const { place, ...row } of chunksIn(records).flatMap((chunk) => rowsIn(records, chunk))) {
    if (!ensembles.has(row.ensemble)) ensembles.set(row.ensemble, new Map());
    if (place === null) ensembles.get(row.ensemble)?.delete(row.key);
    else ensembles.get(row.ensemble)?.set(row.key, { ...row, place });
  }
  return new Map([...ensembles].filter(([, rows]) => rows.size > 0));
}
