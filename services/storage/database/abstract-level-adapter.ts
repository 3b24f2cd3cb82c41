/** Implements the store's `Database` with a database of the Level family. */
import { setImmediate } from "node:timers";
import { QuorateError } from "#common/errors";
import type { CompactionLimits, Database, DatabaseBatch, Range } from "./database.ts";
import { isCorruption } from "../leveldb/open.ts";
import { type AnyLevel, type Compactable, compactInSlices } from "../leveldb/sliced-compaction.ts";
import { nodeFiles } from "../disk/node-files.ts";

export type { AnyLevel };

const binary = { keyEncoding: "buffer", valueEncoding: "buffer" };
const synced = { sync: true } as object;
const unreadable = Buffer.alloc(0);
const recordsPerRead = 500;
const lastKey = Buffer.from([0xff]);

/** Returns a key that is less than `key`, and not less than any stored key before it. */
function keyBefore(key: Buffer): Buffer {
  const at = key.findLastIndex((byte) => byte !== 0);
  return Buffer.concat([key.subarray(0, at), Buffer.of((key[at] as number) - 1), Buffer.alloc(key.length - at, 0xff)]);
}

export class LevelDatabase implements Database {
  /** The default of LevelDB. */
  readonly blockBytes = 4096;
  readonly #level: AnyLevel & Compactable;
  readonly #location: string | undefined;
  /**
   * Empty if the database has binary encodings by default, which saves the copy of an options object for each record.
   */
  readonly #options: object;

  /**
   * @param location the database's folder. It is synced after each batch, because LevelDB does not sync the entry of a
   *   new log file.
   */
  constructor(level: object, location?: string) {
    this.#level = level as AnyLevel;
    this.#location = location;
    const isBinary = [this.#level.keyEncoding(), this.#level.valueEncoding()].every(({ name }) => name === "buffer");
    this.#options = isBinary ? {} : binary;
  }

  get(key: Buffer): Buffer | undefined {
    try {
      const level = this.#level;
      return (this.#options === binary ? level.getSync(key, binary) : level.getSync(key)) as Buffer | undefined;
    } catch (error) {
      if (isCorruption(error)) return unreadable;
      throw error;
    }
  }

  async *scan(range: Range, values = true): AsyncGenerator<[Buffer, Buffer][]> {
    const options = { ...range, ...binary, values, highWaterMarkBytes: 65_536, fillCache: false };
    const iterator = this.#level.iterator<Buffer, Buffer>(options);
    // The database's thread reads the next list while the caller works on the current one.
    let next = iterator.nextv(recordsPerRead);
    try {
      for (let list = await next; list.length > 0; list = await next) {
        next = iterator.nextv(recordsPerRead);
        next.catch(() => undefined);
        yield list;
      }
    } catch (cause) {
      if (!isCorruption(cause)) throw cause;
      throw new QuorateError("CORRUPT", "the object store cannot be read through", { cause });
    } finally {
      // Even a closed iterator of classic-level retains its last records until V8 collects it. A read outside the range
      // frees them.
      if ((await next.catch(() => [])).length > 0 && this.#level.compactRange !== undefined) {
        iterator.seek(lastKey, binary);
        await iterator.nextv(1);
      }
      await iterator.close();
    }
  }

  batch(): DatabaseBatch {
    if (this.#level.compactRange !== undefined) return this.#arrayBatch();
    const batch = this.#level.batch();
    const options = this.#options;
    return {
      put: (key, record) => void batch.put(key, record, options),
      del: (key) => void batch.del(key, options),
      // Each batch is synced. In LevelDB 1.20, a synced write does not cover unsynced batches in an earlier log file.
      write: async () => {
        await batch.write(synced);
        await this.#syncFolder();
      },
    };
  }

  /** classic-level frees the native copy of a chained batch only when V8, which does not know its size, collects it. */
  #arrayBatch(): DatabaseBatch {
    const writes: ({ type: "put"; key: Buffer; value: Buffer } | { type: "del"; key: Buffer })[] = [];
    return {
      put: (key, value) => void writes.push({ type: "put", key, value }),
      del: (key) => void writes.push({ type: "del", key }),
      write: async () => {
        await this.#level.batch(writes.splice(0), { ...this.#options, ...synced });
        await this.#syncFolder();
      },
    };
  }

  async #syncFolder(): Promise<void> {
    if (this.#location !== undefined) await nodeFiles.syncDirectory(this.#location);
  }

  async compact({ gte, lt }: Range): Promise<void> {
    await this.#level.compactRange?.(gte, lt, binary);
    // LevelDB rewrites a table of the deepest level only to merge another one into it. Two deletions that span the
    // range provide that table.
    const batch = this.batch();
    for (const key of [gte, keyBefore(lt)]) batch.del(key);
    await batch.write();
    await this.#level.compactRange?.(gte, lt, binary);
  }

  compactAll(limits: CompactionLimits): Promise<boolean> {
    return compactInSlices(this.#level, limits);
  }

  pause(): Promise<void> {
    return new Promise((resolve) => setImmediate(resolve));
  }

  /** A compaction of no key moves LevelDB's own log into a table, so that the next start need not read that log. */
  async flush(): Promise<void> {
    if (this.#location !== undefined) await this.#level.compactRange?.(lastKey, lastKey, binary).catch(() => undefined);
  }

  async close(): Promise<void> {
    if (this.#location !== undefined) await this.#level.close();
  }
}
