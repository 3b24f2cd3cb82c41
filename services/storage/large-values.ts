/** Puts large values into the value log, and checks them at a start. Frees the space of old values. */
import { QuorateError } from "#machines/protocol/errors";
import type { EnsembleName } from "#machines/protocol/identifiers";
import type { WriteBatch } from "#machines/protocol/ports";
import { type LevelBatch, records } from "./tree/level-pages.ts";
import type { Db } from "./level-db.ts";
import { encodeObject, movedTo, objectKeyOf, objectKind, placeIn, decodeVerified } from "./object-codec.ts";
import type { ValueLog, ValuePlace } from "./value-log.ts";

/** At 4 KiB the value log was a tenth slower than LevelDB alone. */
const minValueBytes = 8192;
/** For less, a second fsync costs more than it saves. */
const minBatchBytes = 32 * 1024;
/** A compaction moves so many bytes between two commits. */
const movedBytes = 2 ** 20;
/** A compaction reads all records. It waits for so many bytes of garbage for each, so that it stays a small share of the work. */
const garbageForRecord = 2048;
/** A guess: few small values replace a large one. */
const garbageOfSmallValue = 128;

/** A store that has this key has used its value log. */
const usedKey = Buffer.from("v");
const allObjects = { gte: Buffer.from([objectKind]), lt: Buffer.from([objectKind + 1]) };

type Objects = WriteBatch["objects"];
type Reference = readonly [key: Buffer, record: Buffer, place: ValuePlace];

function isLarge(value: Uint8Array | null): value is Uint8Array {
  return value !== null && value.length >= minValueBytes;
}

/** Whether the large values of this batch are worth a write to the value log. */
export function hasLargeValues(objects: Objects): boolean {
  return objects.reduce((sum, { object: { value } }) => sum + (isLarge(value) ? value.length : 0), 0) >= minBatchBytes;
}

export interface LargeValuePorts {
  readonly db: Db;
  readonly log: ValueLog;
  /** Runs it between two commits. If it fails, the store has failed. */
  inTurn<T>(write: () => Promise<T>): Promise<T>;
  compactionFailed(error: unknown): void;
}

export class LargeValues {
  readonly #ports: LargeValuePorts;
  /** Ensembles in which the last start has found a damaged value. */
  readonly damaged = new Set<EnsembleName>();
  /** As of the last pass over all records. */
  #counted = { records: 0, values: 0, bytes: 0 };
  /** An estimate, since that pass. */
  #garbageBytes = 0;
  #compaction: Promise<void> | null = null;
  #isStopped = false;

  constructor(ports: LargeValuePorts) {
    this.#ports = ports;
  }

  /** Reads every value, as a start reads every table of LevelDB. */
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
      // If LevelDB cannot read on, reads of single keys report it.
      if (!(error instanceof QuorateError)) throw error;
    }
    this.#garbageBytes = files.length * log.fileBytes - this.#counted.bytes;
  }

  /** Makes the large values durable. Then it adds the records of all objects to `writes`. */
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

  /** After each commit. Begins a compaction if there may be enough garbage. */
  committed({ objects, removed }: WriteBatch): void {
    const { records: all, values, bytes } = this.#counted;
    if (values > 0) {
      const deleted = removed.length + objects.filter(({ object }) => object.value === null).length;
      this.#garbageBytes += (deleted * bytes) / all + objects.length * garbageOfSmallValue;
    }
    const enough = Math.max(4 * this.#ports.log.fileBytes, bytes / 2, all * garbageForRecord);
    if (this.#garbageBytes < enough || this.#compaction !== null || this.#isStopped) return;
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

  /** Removes each file that is less than half full, after it has moved the values that are left there. */
  async #compact(): Promise<void> {
    const { log, inTurn } = this.#ports;
    // Between two commits, LevelDB has every record that names one of these files.
    const sealed = await inTurn(() => log.sealed());
    const used = new Map<number, number>();
    for await (const [, , { file, length }] of this.#references()) used.set(file, (used.get(file) ?? 0) + length);
    const sparse = new Set(sealed.filter((file) => (used.get(file) ?? 0) < log.fileBytes / 2));
    if ([...sparse].some((file) => used.has(file))) await this.#empty(sparse);
    for (const file of sparse) await log.remove(file);
  }

  /** A file with a value that cannot be read now is taken out of `files`. */
  async #empty(files: Set<number>): Promise<void> {
    const waiting: Reference[] = [];
    const move = () => this.#ports.inTurn(() => this.#move(waiting.splice(0), files));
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
      // The key may have been written since the pass began.
      if (db.getSync(key)?.equals(record) !== true) return [];
      const value = db.readValue?.(place);
      if (value === undefined) files.delete(place.file);
      return value === undefined ? [] : [{ key, record, value }];
    });
    if (moving.length === 0) return;
    const places = await log.append(moving.map(({ value }) => value));
    const writes = db.batch();
    for (const [at, { key, record }] of moving.entries())
      writes.put(key, movedTo(key, record, places[at] as ValuePlace));
    await writes.write({ sync: true });
  }

  /** All records that name a place in the value log. */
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
