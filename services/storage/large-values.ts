/** Stores large values in the value log, verifies them at a start, and compacts the log. */
import { QuorateError } from "#machines/protocol/errors";
import type { EnsembleName } from "#machines/protocol/identifiers";
import type { Clock, TimerHandle, WriteBatch } from "#machines/protocol/ports";
import { KeyFilter } from "./key-filter.ts";
import { recordLists } from "./level-scan.ts";
import type { LevelBatch } from "./tree/level-pages.ts";
import { type Db, isCorruption } from "./level-db.ts";
import { encodeObject, setValuePlace, objectKeyOf, objectKind, placeIn, decodeVerified } from "./object-codec.ts";
import type { ValueLog, ValuePlace } from "./value-log.ts";

/** Smaller values stay in LevelDB. At 4 KiB, the value log measured 10 % slower than LevelDB alone. */
const minValueBytes = 8192;
/** If a batch has fewer bytes of large values, the second fsync costs more than the value log saves. */
const minBatchBytes = 32 * 1024;
/** A compaction moves values in steps of about this many bytes, so that commits can run between the steps. */
const movedBytes = 2 ** 20;
/** A compaction starts when the garbage fills this many files, and is at least half as large as the live values. */
const minGarbageFiles = 4;
/** A compaction scans all object records. The next one waits this many times the scan's duration, so that scans stay a small share of the work. */
const restFactor = 10;

/** This LevelDB key exists if the store has ever used its value log. */
const usedKey = Buffer.from("v");
const allObjects = { gte: Buffer.from([objectKind]), lt: Buffer.from([objectKind + 1]) };

type Objects = WriteBatch["objects"];
type Reference = readonly [key: Buffer, record: Buffer, place: ValuePlace];

function isLarge(value: Uint8Array | null): value is Uint8Array {
  return value !== null && value.length >= minValueBytes;
}

function namesIn(objectKey: Buffer): [ensemble: EnsembleName, key: string] {
  const keyAt = 2 + (objectKey[1] ?? 0);
  return [objectKey.toString("utf8", 2, keyAt), objectKey.toString("utf8", keyAt)];
}

/** Whether a batch has enough bytes in large values to justify a write to the value log. */
export function hasLargeValues(objects: Objects): boolean {
  return objects.reduce((sum, { object: { value } }) => sum + (isLarge(value) ? value.length : 0), 0) >= minBatchBytes;
}

export interface LargeValuePorts {
  readonly db: Db;
  readonly log: ValueLog;
  readonly clock?: Clock | undefined;
  /** Runs `write` between two commits. If `write` fails, all later commits fail too. */
  serialize<T>(write: () => Promise<T>): Promise<T>;
  compactionFailed(error: unknown): void;
}

export class LargeValues {
  readonly #ports: LargeValuePorts;
  /** The ensembles in which `check` found a damaged value. */
  readonly damaged = new Set<EnsembleName>();
  /** The keys that may have a value in the log. Each compaction fills `#nextKeys`, which then replaces the filter. */
  #keys = new KeyFilter();
  #nextKeys: KeyFilter | null = null;
  /** The bytes of live values, and of the garbage since the last compaction. They decide only when a compaction starts, never what it deletes. */
  #liveBytes = 0;
  #garbageBytes = 0;
  #restTimer: TimerHandle | null = null;
  /** An ensemble was deleted, so any amount of garbage is worth a compaction. */
  #isUrgent = false;
  #compaction: Promise<void> | null = null;
  #isStopped = false;

  constructor(ports: LargeValuePorts) {
    this.#ports = ports;
  }

  /** Verifies every referenced value in the log. The store calls this when it opens, just as it verifies every LevelDB table. */
  async check(): Promise<void> {
    const { db, log } = this.#ports;
    const files = await log.sealed();
    if (files.length === 0 && db.getSync(usedKey) === undefined) return;
    try {
      for await (const [objectKey, record, { length }] of this.#references()) {
        const [ensemble, key] = namesIn(objectKey);
        this.#keys.add(key);
        this.#liveBytes += length;
        if (!decodeVerified(key, objectKey, record, db.readValue).ok) this.damaged.add(ensemble);
      }
    } catch (error) {
      // Ignore a scan that LevelDB cannot finish. Reads of the affected keys report the damage.
      if (!(error instanceof QuorateError)) throw error;
    }
    this.#garbageBytes = files.length * log.fileBytes - this.#liveBytes;
  }

  /** Durably appends the large values to the log, then adds the records of all objects to `writes`. */
  async write(objects: Objects, writes: LevelBatch): Promise<void> {
    const places = (await this.#ports.log.append(objects.map(({ object }) => object.value).filter(isLarge))).values();
    for (const { ensemble, object } of objects) {
      const key = objectKeyOf(ensemble, object.key);
      const place = isLarge(object.value) ? places.next().value : undefined;
      writes.put(key, encodeObject(key, object, place));
      if (place === undefined) continue;
      this.#liveBytes += place.length;
      this.#keys.add(object.key);
      this.#nextKeys?.add(object.key);
    }
    writes.put(usedKey, usedKey);
  }

  /** Counts the values in the log that a batch turns into garbage. Call this after the previous batch is written, and before this one. */
  countReplaced({ objects, removed }: WriteBatch): void {
    if (this.#keys.isEmpty) return;
    for (const { ensemble, object } of objects) this.#countReplaced(ensemble, object.key);
    for (const { ensemble, key } of removed) this.#countReplaced(ensemble, key);
  }

  #countReplaced(ensemble: EnsembleName, key: string): void {
    if (!this.#keys.mayHave(key)) return;
    const objectKey = objectKeyOf(ensemble, key);
    try {
      const record = this.#ports.db.getSync(objectKey);
      const bytes = record === undefined ? 0 : (placeIn(objectKey, record)?.length ?? 0);
      this.#liveBytes -= bytes;
      this.#garbageBytes += bytes;
    } catch (error) {
      // The write may be the repair of this record, so it must not fail.
      if (!isCorruption(error)) throw error;
    }
  }

  /** Starts a compaction if there is enough garbage. The store calls this after each commit. */
  compactIfDue(): void {
    if (
      !this.#isUrgent &&
      this.#garbageBytes < Math.max(minGarbageFiles * this.#ports.log.fileBytes, this.#liveBytes / 2)
    )
      return;
    if (this.#compaction !== null || this.#restTimer !== null || this.#isStopped) return;
    const isUrgent = this.#isUrgent;
    [this.#garbageBytes, this.#isUrgent] = [0, false];
    this.#compaction = this.#compact(isUrgent)
      .catch((error: unknown) => (this.#isStopped ? undefined : this.#ports.compactionFailed(error)))
      .finally(() => {
        this.#compaction = null;
        this.compactIfDue();
      });
  }

  /** Compacts the log as soon as possible if it has any garbage, including the file that is being appended to. */
  compactSoon(): void {
    this.#isUrgent ||= this.#garbageBytes > 0;
    this.compactIfDue();
  }

  async stopCompaction(): Promise<void> {
    this.#isStopped = true;
    if (this.#restTimer !== null) this.#ports.clock?.clearTimer(this.#restTimer);
    await this.#compaction;
  }

  close(): Promise<void> {
    return this.#ports.log.close();
  }

  /** Moves the live values out of each file in which they take less than half of `fileBytes`, then deletes the file. */
  async #compact(includesCurrent: boolean): Promise<void> {
    const { log, serialize, clock } = this.#ports;
    const keys = new KeyFilter();
    // List the files while no commit is running. Otherwise a file could hold values whose records are not in LevelDB yet, and the scan below would
    // count these values as garbage.
    const sealed = await serialize(async () => {
      this.#nextKeys = keys;
      if (includesCurrent) await log.close();
      return log.sealed();
    });
    const startMs = clock?.now() ?? 0;
    const used = new Map<number, number>();
    for await (const [objectKey, , { file, length }] of this.#references()) {
      used.set(file, (used.get(file) ?? 0) + length);
      keys.add(namesIn(objectKey)[1]);
    }
    [this.#keys, this.#nextKeys] = [keys, null];
    if (clock !== undefined && !this.#isStopped) this.#rest(clock, restFactor * (clock.now() - startMs));
    const sparse = new Set(sealed.filter((file) => (used.get(file) ?? 0) < log.fileBytes / 2));
    if ([...sparse].some((file) => used.has(file))) await this.#evacuate(sparse);
    for (const file of sparse) await log.remove(file);
  }

  #rest(clock: Clock, delayMs: number): void {
    this.#restTimer = clock.setTimer(() => {
      this.#restTimer = null;
      this.compactIfDue();
    }, delayMs);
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

  /** Yields all object records that refer to the value log. */
  async *#references(): AsyncGenerator<Reference> {
    for await (const list of recordLists(this.#ports.db, allObjects)) {
      if (this.#isStopped) throw new QuorateError("CLOSED", "the store is closed");
      for (const [key, record] of list) {
        const place = placeIn(key, record);
        if (place !== undefined) yield [key, record, place];
      }
    }
  }
}
