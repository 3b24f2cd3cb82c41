/**
 * Holds the validated entries of an import, so that nothing is written before the whole source has been read. Large
 * imports spill to disk.
 */
import { tmpdir } from "node:os";
import { maxTtlMs } from "#protocol/operations/expiry";
import type { StoredRevision } from "#protocol/operations/history";
import { largestValueBytes } from "#protocol/consensus/object";
import { defaultSettings } from "#protocol/settings";
import { checkKey, formatArgument, invalid } from "../rpc/arguments.ts";
import { asEncoded, decodeValue, encodeValue } from "../rpc/values/values.ts";
import { SortedSpool, type SpooledEntry } from "../backup/sorted-spool.ts";
import { writable } from "./long-json-encoder.ts";
import { at, malformed, type SourceEntry, type SourceOptions, valueOfBytes } from "./source.ts";

export interface StagedEntry extends SourceEntry {
  /** The size of the encoded value. */
  readonly bytes: number;
}

const maxBatchEntries = 500;
const maxBatchBytes = 2 * 2 ** 20;
const ordinalDigits = 16;
const maxDecodedBytes = 1024;

/** A larger value stays encoded, because its objects can take 60 times as much memory as its bytes. */
function compactValue(bytes: Uint8Array, key: string): unknown {
  return bytes.length > maxDecodedBytes ? asEncoded(Buffer.from(bytes)) : decodeValue(bytes, key);
}

/** The value of a deletion has no bytes. */
function unspooled(spooled: SpooledEntry): Omit<SourceEntry, "key" | "value"> & { readonly bytes: Buffer } {
  const stored = spooled.value() as Buffer;
  const headEnd = stored.indexOf("\n");
  return { ...(JSON.parse(stored.toString("utf8", 0, headEnd)) as SourceEntry), bytes: stored.subarray(headEnd + 1) };
}

export class StagedEntries {
  readonly #spool = new SortedSpool(tmpdir());
  readonly #options: SourceOptions;
  readonly #isLog: boolean;
  #count = 0;

  /**
   * @param isLog whether the entries are revisions in bytes, of which the highest wins. In a file, two different
   * entries of a key are an error.
   */
  constructor(options: SourceOptions, isLog: boolean) {
    this.#options = options;
    this.#isLog = isLog;
  }

  /** @throws QuorateError CONFIG if a client would refuse the entry. */
  add({ place, key, value, ttlMs, endMs, revision, atMs, removal }: SourceEntry): void {
    const bytes = at(this.#options.name, place, () => {
      checkKey(key);
      if (ttlMs !== undefined && !(Number.isInteger(ttlMs) && ttlMs >= 1 && ttlMs <= maxTtlMs))
        throw invalid(`the expiry must be whole milliseconds from 1 to ${maxTtlMs}`);
      return value === undefined ? null : encodeValue(writable(value), largestValueBytes);
    });
    if (bytes !== null && bytes.length > defaultSettings.maxValueBytes)
      this.#options.warn(
        `some values exceed ${defaultSettings.maxValueBytes} bytes, so the nodes need a larger maxValueBytes`,
      );
    this.#count += 1;
    // No JSON string is a prefix of another, so the entries of one key are neighbours in the spool. The highest
    // revision comes first.
    const rank = revision === undefined ? this.#count : Number.MAX_SAFE_INTEGER - revision;
    const ordinal = String(rank).padStart(ordinalDigits, "0");
    const head = Buffer.from(`${JSON.stringify({ place, ttlMs, endMs, revision, atMs, removal })}\n`);
    this.#spool.set(JSON.stringify(key) + ordinal, bytes === null ? head : Buffer.concat([head, bytes]));
  }

  /**
   * Yields each key once, in batches that can be in flight together.
   * @throws QuorateError CONFIG if a key has two different entries.
   */
  *batches(): Generator<StagedEntry[]> {
    let [batch, batchBytes]: [StagedEntry[], number] = [[], 0];
    let previous: { readonly entry: StagedEntry; readonly bytes: Buffer } | undefined;
    let lastKey: string | undefined;
    for (const spooled of this.#spool.entries()) {
      const key = JSON.parse(spooled.key.slice(0, -ordinalDigits)) as string;
      if (this.#isLog && key === lastKey) continue;
      lastKey = key;
      const { place, ttlMs, endMs, bytes } = unspooled(spooled);
      if (bytes.length === 0) continue;
      if (previous?.entry.key === key) {
        if (previous.bytes.equals(bytes) && previous.entry.ttlMs === ttlMs) continue;
        const problem = `the key ${formatArgument(key)} has another entry in ${previous.entry.place}: remove one of the two`;
        throw malformed(this.#options.name, place, problem);
      }
      if (batch.length >= maxBatchEntries || (batch.length > 0 && batchBytes + bytes.length > maxBatchBytes)) {
        yield batch;
        batch = [];
        batchBytes = 0;
      }
      const value = this.#valueOf(place, key, bytes);
      previous = { entry: { place, key, value, ttlMs, endMs, bytes: bytes.length }, bytes };
      batch.push(previous.entry);
      batchBytes += bytes.length;
    }
    if (batch.length > 0) yield batch;
  }

  /** Yields the newest revisions of each key of a log, newest first. No leader has the epoch 0 of their versions. */
  *histories(kept: number): Generator<readonly [key: string, revisions: StoredRevision[]]> {
    const revisions: StoredRevision[] = [];
    let lastKey = "";
    for (const spooled of kept > 0 && this.#isLog ? this.#spool.entries() : []) {
      const key = JSON.parse(spooled.key.slice(0, -ordinalDigits)) as string;
      if (key !== lastKey && revisions.length > 0) yield [lastKey, revisions.splice(0)];
      lastKey = key;
      if (revisions.length === kept) continue;
      const { revision, atMs = null, removal = "delete", bytes } = unspooled(spooled);
      const stamp = { number: 0 - revisions.length, atMs, user: null };
      if (bytes.length === 0) revisions.push({ ...stamp, type: removal, version: "", value: bytes });
      else revisions.push({ ...stamp, type: "put", version: `0.${revision}`, value: this.#earlierValue(key, bytes) });
    }
    if (revisions.length > 0) yield [lastKey, revisions];
  }

  /** An earlier revision that does not have the wanted type stays text or bytes. */
  #earlierValue(key: string, bytes: Buffer): Uint8Array {
    try {
      return encodeValue(this.#valueOf("", key, bytes), largestValueBytes);
    } catch {
      return encodeValue(valueOfBytes(decodeValue(bytes, key) as Buffer, undefined), largestValueBytes);
    }
  }

  /** A revision gets its type only here, because a superseded one need not have it. */
  #valueOf(place: string, key: string, bytes: Buffer): unknown {
    if (!this.#isLog) return compactValue(bytes, key);
    return at(this.#options.name, place, () => {
      const value = valueOfBytes(decodeValue(bytes, key) as Buffer, this.#options.type);
      return compactValue(encodeValue(writable(value), largestValueBytes), key);
    });
  }

  close(): void {
    this.#spool.close();
  }
}
