/**
 * The ordered key/value database that checkpoints fill. abstract-level-adapter.ts implements it with `abstract-level`, and
 * memory-disk.ts with a Map.
 */

/** The keys from `gte`, inclusive, to `lt`, exclusive. */
export interface Range {
  readonly gte: Buffer;
  readonly lt: Buffer;
}

export interface DatabaseBatch {
  put(key: Buffer, record: Buffer): void;
  del(key: Buffer): void;
  /** Applies the batch atomically, and resolves when it is durable. */
  write(): Promise<void>;
}

export interface CompactionLimits {
  /** The live data that one step compacts. */
  readonly sliceBytes: number;
  /** A database with more live data than this is left alone, because the disk may have no room for a step's output. */
  readonly maxLiveBytes: number;
  /** Asked before each step. */
  isWanted(): boolean;
}

export interface Database {
  /** Neighbouring records share a block, and are lost together, until they add up to this size. */
  readonly blockBytes?: number;
  /** A record that cannot be read is returned as an empty one, which no decoder accepts. */
  get(key: Buffer): Buffer | undefined;
  /**
   * Yields the records of a range in lists, from a snapshot that the first `next()` takes.
   * @param values false allows the database to leave out the records, and to yield only their keys.
   * @throws QuorateError CORRUPT if the range cannot be read to its end.
   */
  scan(range: Range, values?: boolean): AsyncIterable<readonly (readonly [key: Buffer, record: Buffer])[]>;
  batch(): DatabaseBatch;
  /** Frees the space of a range whose records are all deleted, if the database can. */
  compact(range: Range): Promise<void>;
  /**
   * Frees the space of all replaced and deleted records, if the database can.
   * @returns false if the limits have ended the work early.
   */
  compactAll?(limits: CompactionLimits): Promise<boolean>;
  /** Yields to the event loop. Long loops call this periodically. */
  pause(): Promise<void>;
  /**
   * Shortens the next start. It creates files by their paths, so it is not called after a failure, when the directory
   * may be another one.
   */
  flush?(): Promise<void>;
  close(): Promise<void>;
}

/** The range of all keys with this prefix, which does not end in the byte 0xff. */
export function rangeOf(prefix: Buffer): Range {
  const lt = Buffer.from(prefix);
  lt[lt.length - 1] = (lt.at(-1) ?? 0) + 1;
  return { gte: prefix, lt };
}

/** Like `Database.scan`, but yields single records. */
export async function* eachRecord(db: Database, range: Range): AsyncGenerator<readonly [Buffer, Buffer]> {
  for await (const list of db.scan(range)) yield* list;
}

const deletionsPerBatch = 8192;

/** Deletes the records of these ranges, in batches of bounded size. */
export async function clearRanges(db: Database, ranges: readonly Range[]): Promise<void> {
  const keys: Buffer[] = [];
  const flush = (): Promise<void> => {
    const batch = db.batch();
    for (const key of keys.splice(0)) batch.del(key);
    return batch.write();
  };
  for (const range of ranges)
    for await (const list of db.scan(range, false)) {
      for (const [key] of list) keys.push(key);
      if (keys.length >= deletionsPerBatch) await flush();
    }
  if (keys.length > 0) await flush();
}

export async function hasRecords(db: Database, range: Range): Promise<boolean> {
  for await (const list of db.scan(range, false)) if (list.length > 0) return true;
  return false;
}
