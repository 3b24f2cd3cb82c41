/** Stores large values in the value log, verifies them at a start, and compacts the log. */
import { QuorateError } from "#machines/protocol/errors";
import type { EnsembleName } from "#machines/protocol/identifiers";
import type { WriteBatch } from "#machines/protocol/ports";
import { records } from "./level-scan.ts";
import type { LevelBatch } from "./tree/level-pages.ts";
import type { Db } from "./level-db.ts";
import { encodeObject, setValuePlace, objectKeyOf, objectKind, placeIn, decodeVerified } from "./object-codec.ts";
import type { ValueLog, ValuePlace } from "./value-log.ts";

/** Smaller values stay in LevelDB. At 4 KiB, the value log measured 10 % slower than LevelDB alone. */
const minValueBytes = 8192;
/** If a batch has fewer bytes of large values, the second fsync costs more than the value log saves. */
const minBatchBytes = 32 * 1024;
/** A compaction moves values in steps of about this many bytes, so that commits can run between the steps. */
const movedBytes = 2 ** 20;
/**
 * A compaction scans all object records. It starts only when the value log has this many bytes of garbage per record, so that the scan stays a small
 * share of the total work.
 */
const minGarbagePerRecord = 2048;
/**
 * The bytes of garbage that each write is assumed to leave in the value log, in case it replaces a large value. The estimate is low, because a small
 * value rarely replaces a large one.
 */
const garbageOfSmallValue = 128;

/** This LevelDB key exists if the store has ever used its value log. */
const usedKey = Buffer.from("v");
const allObjects = { gte: Buffer.from([objectKind]), lt: Buffer.from([objectKind + 1]) };

type Objects = WriteBatch["objects"];
type Reference = readonly [key: Buffer, record: Buffer, place: ValuePlace];

function isLarge(value: Uint8Array | null): value is Uint8Array {
  return value !== null && value.length >= minValueBytes;
}

/** Whether a batch has enough bytes in large values to justify a write to the value log. */
export function hasLargeValues(objects: Objects): boolean {
  return objects.reduce((sum, { object: { value } }) => sum + (isLarge(value) ? value.length : 0), 0) >= minBatchBytes;
}

export interface LargeValuePorts {
  readonly db: Db;
  readonly log: ValueLog;
  /** Runs `write` between two commits. If `write` fails, all later commits fail too. */
  serialize<T>(write: () => Promise<T>): Promise<T>;
  compactionFailed(error: unknown): void;
}

export class LargeValues {
  readonly #ports: LargeValuePorts;
  /** The ensembles in which `check` found a damaged value. */
  readonly damaged = new Set<EnsembleName>();
  /** Totals from the last scan of all object records. */
  #counted = { records: 0, values: 0, bytes: 0 };
  /** The estimated bytes of garbage in the value log. */
  #garbageBytes = 0;
  #compaction: Promise<void> | null = null;
  #isStopped = false;

  constructor(ports: LargeValuePorts) {
    this.#ports = ports;
  }

  /** Verifies every referenced value in the log. The store calls this when it opens, just as it verifies every LevelDB table. */
  async check(): Promise<void> {
    const { db, log } = this.#ports;
    const files = await log.sealed();
    if (files.length === 0 && (await db.get(usedKey)) === undefined) return;
    try {
      for await (const [key, record] of this.#references()) {
        const keyAt = 2 + (key[1] ?? 0);
        if (!decodeVerified(key.toString("utf8", keyAt), key, record, db.readValue).ok)
          this.damaged.add(key.toString("utf8", 2, keyAt));
      }
    } catch (error) {
      // Ignore a scan that LevelDB cannot finish. Reads of the affected keys report the damage.
      if (!(error instanceof QuorateError)) throw error;
    }
    this.#garbageBytes = files.length * log.fileBytes - this.#counted.bytes;
  }

  /** Durably appends the large values to the log, then adds the records of all objects to `writes`. */
  async write(objects: Objects, writes: LevelBatch): Promise<void> {
    const places = (await this.#ports.log.append(objects.map(({ object }) => object.value).filter(isLarge))).values();
    for (const { ensemble, object } of objects) {
      const key = objectKeyOf(ensemble, object.key);
      const place = isLarge(object.value) ? places.next().value : undefined;
      this.#garbageBytes += place?.length ?? 0;
      writes.put(key, encodeObject(key, object, place));
    }
    writes.put(usedKey, usedKey);
  }

  /** Called after each commit. Starts a compaction if the estimated garbage is large enough. */
  committed({ objects, removed }: WriteBatch): void {
    const { records: all, values, bytes } = this.#counted;
    if (values > 0) {
      const deleted = removed.length + objects.filter(({ object }) => object.value === null).length;
      this.#garbageBytes += (deleted * bytes) / all + objects.length * garbageOfSmallValue;
    }
    const thresholdBytes = Math.max(4 * this.#ports.log.fileBytes, bytes / 2, all * minGarbagePerRecord);
    if (this.#garbageBytes < thresholdBytes || this.#compaction !== null || this.#isStopped) return;
    this.#garbageBytes = 0;
    this.#compaction = this.#compact()
      .catch((error: unknown) => (this.#isStopped ? undefined : this.#ports.compactionFailed(error)))
      .finally(() => (this.#compaction = null));
  }

  async stopCompaction(): Promise<void> {
    this.#isStopped = true;
    await this.#compaction;
  }

  close(): Promise<void> {
    return this.#ports.log.close();
  }

  /** Moves the live values out of each file in which they take less than half of `fileBytes`, then deletes the file. */
  async #compact(): Promise<void> {
    const { log, serialize } = this.#ports;
    // List the files while no commit is running. Otherwise a file could hold values whose records are not in LevelDB yet, and the scan below would
    // count these values as garbage.
    const sealed = await serialize(() => log.sealed());
    const used = new Map<number, number>();
    for await (const [, , { file, length }] of this.#references()) used.set(file, (used.get(file) ?? 0) + length);
    const sparse = new Set(sealed.filter((file) => (used.get(file) ?? 0) < log.fileBytes / 2));
    if ([...sparse].some((file) => used.has(file))) await this.#evacuate(sparse);
    for (const file of sparse) await log.remove(file);
  }

  /**
   * Moves all live values out of `files`. A file with an unreadable value is removed from the set, so that it is kept.
   */
  async #evacuate(files: Set<number>): Promise<void> {
    const waiting: Reference[] = [];
    const move = () => this.#ports.serialize(() => this.#move(waiting.splice(0), files));
    for await (const reference of this.#references()) {
      if (!files.has(reference[2].file)) continue;
      waiting.push(reference);
      if (waiting.reduce((sum, [, , { length }]) => sum + length, 0) >= movedBytes) await move();
    }
    await move();
  }

  async #move(references: readonly Reference[], files: Set<number>): Promise<void> {
    const { db, log } = this.#ports;
    const moving = references.flatMap(([key, record, place]) => {
      // Skip a key that was overwritten after the scan started.
      if (db.getSync(key)?.equals(record) !== true) return [];
      const value = db.readValue?.(place);
      if (value === undefined) files.delete(place.file);
      return value === undefined ? [] : [{ key, record, value }];
    });
    if (moving.length === 0) return;
    const places = await log.append(moving.map(({ value }) => value));
    const writes = db.batch();
    for (const [at, { key, record }] of moving.entries())
      writes.put(key, setValuePlace(key, record, places[at] as ValuePlace));
    await writes.write({ sync: true });
  }

  /** Yields all object records that refer to the value log, and updates `#counted`. */
  async *#references(): AsyncGenerator<Reference> {
    const counted = { records: 0, values: 0, bytes: 0 };
    for await (const [key, record] of records(this.#ports.db, allObjects)) {
      if (this.#isStopped) throw new QuorateError("CLOSED", "the store is closed");
      counted.records += 1;
      const place = placeIn(key, record);
      if (place === undefined) continue;
      counted.values += 1;
      counted.bytes += place.length;
      yield [key, record, place];
    }
    this.#counted = counted;
  }
}
