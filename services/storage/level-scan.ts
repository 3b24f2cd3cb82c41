/** Range reads from LevelDB: raw records, and the objects of `Storage.scan`. */
import { QuorateError } from "#machines/protocol/errors";
import type { EnsembleName } from "#machines/protocol/identifiers";
import type { KeyScan, ScannedKey } from "#machines/protocol/ports";
import { type Db, isCorruption } from "./level-db.ts";
import { objectRange, scannedKey } from "./object-codec.ts";

const rawRecordsPerRead = 1000;
const iteration = { highWaterMarkBytes: 262_144, fillCache: false };

/**
 * Yields all records in a range, from a snapshot taken when the iteration starts.
 * @throws QuorateError CORRUPT if LevelDB cannot read the whole range.
 */
export async function* records(db: Db, range: { gte: Buffer; lt: Buffer }): AsyncGenerator<[Buffer, Buffer]> {
  for await (const list of recordLists(db, range)) yield* list;
}

/** Like `records`, but yields the records in batches. */
export async function* recordLists(db: Db, range: { gte: Buffer; lt: Buffer }): AsyncGenerator<[Buffer, Buffer][]> {
  const iterator = db.iterator({ ...range, ...iteration });
  try {
    for (
      let page = await iterator.nextv(rawRecordsPerRead);
      page.length > 0;
      page = await iterator.nextv(rawRecordsPerRead)
    )
      yield page;
  } catch (cause) {
    if (!isCorruption(cause)) throw cause;
    throw new QuorateError("CORRUPT", "the object store cannot be read through", { cause });
  } finally {
    await iterator.close();
  }
}

/** The number of records per read. LevelDB's thread prefetches the next batch while the current one is verified. */
const recordsPerRead = 250;
const bytesPerRead = 64 * 1024;

export async function scanObjects(
  db: Db,
  ensemble: EnsembleName,
  { start, end, reverse }: KeyScan,
  visit: (found: ScannedKey) => boolean,
): Promise<void> {
  // Keys are read as strings, which is much faster than a Buffer per key. An ensemble's name has fewer than 128 bytes,
  // so the prefix is ASCII.
  const prefix = objectRange(ensemble).gte.toString();
  const iterator = db.iterator<string, Buffer>({
    gte: prefix + start,
    lt: prefix + end,
    reverse,
    keyEncoding: "utf8",
    highWaterMarkBytes: bytesPerRead,
  });
  try {
    for (let records = await iterator.nextv(recordsPerRead); records.length > 0;) {
      const next = iterator.nextv(recordsPerRead);
      next.catch(() => undefined);
      const shouldContinue = records.every(([key, record]) => visit(scannedKey(key.slice(prefix.length), key, record)));
      records = await next;
      if (shouldContinue) continue;
      // Even a closed iterator retains its last records until V8 collects it. A read that returns nothing frees them, so seek outside the range ("~"
      // sorts after all object keys) and read once more.
      iterator.seek("~");
      records = await iterator.nextv(1);
    }
  } finally {
    await iterator.close();
  }
}
