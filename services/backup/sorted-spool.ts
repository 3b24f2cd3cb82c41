/**
 * A map of keys to values that can outgrow memory: an external merge sort in which the last write of a key wins.
 * Whenever its buffer is full, it appends the buffer to a temporary file as a sorted _run_. The file is written
 * synchronously, so a fast source cannot outpace the disk.
 */
import { randomUUID } from "node:crypto";
import { closeSync, openSync, readSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { invariant, QuorateError } from "#common/errors";
import { compareKeys } from "#protocol/operations/key-order";

export interface SpooledEntry {
  readonly key: string;
  /** Reads the value, or null for a deletion. A merge reads only the values that win. */
  value(): Uint8Array | null;
}

interface Run {
  readonly start: number;
  end: number;
  lastKey: string;
}

/** A record is the key's length, the value's length (-1 for a deletion), the key in UTF-8, and the value. */
const headBytes = 8;
/** The estimated memory of a buffered entry, without its key and value. */
const entryBytes = 200;
/** The bounds of the read buffer of one run. Between them, all runs together get the size of the write buffer. */
const minReadBytes = 4096;
const maxReadBytes = 2 ** 18;

export class SortedSpool {
  readonly #directory: string;
  readonly #maxBufferBytes: number;
  readonly #runs: Run[] = [];
  #buffer = new Map<string, Uint8Array | null>();
  #bufferBytes = 0;
  #fd: number | undefined;

  /** @param directory receives the temporary file, if one is needed. */
  constructor(directory: string, maxBufferBytes = 8 * 2 ** 20) {
    this.#directory = directory;
    this.#maxBufferBytes = maxBufferBytes;
  }

  /** @throws QuorateError CONFIG if the temporary file cannot be written. */
  set(key: string, value: Uint8Array | null): void {
    this.#buffer.set(key, value);
    this.#bufferBytes += entryBytes + key.length + (value?.length ?? 0);
    if (this.#bufferBytes >= this.#maxBufferBytes) this.#spill();
  }

  /** Returns the last write of each key, in key order. */
  entries(): Iterable<SpooledEntry> {
    const readBytes = Math.min(
      maxReadBytes,
      Math.max(minReadBytes, Math.floor(this.#maxBufferBytes / this.#runs.length)),
    );
    const buffered = this.#sorted().map(([key, value]) => ({ key, value: () => value }));
    return merged([...this.#runs.map((run) => this.#read(run, readBytes)), buffered]);
  }

  close(): void {
    if (this.#fd !== undefined) closeSync(this.#fd);
    this.#fd = undefined;
  }

  #sorted(): [string, Uint8Array | null][] {
    return [...this.#buffer].sort(([a], [b]) => compareKeys(a, b));
  }

  #spill(): void {
    const entries = this.#sorted();
    const size = entries.reduce(
      (sum, [key, value]) => sum + headBytes + Buffer.byteLength(key) + (value?.length ?? 0),
      0,
    );
    const bytes = Buffer.allocUnsafe(size);
    let at = 0;
    for (const [key, value] of entries) {
      const keyBytes = bytes.write(key, at + headBytes);
      bytes.writeInt32BE(keyBytes, at);
      bytes.writeInt32BE(value?.length ?? -1, at + 4);
      at += headBytes + keyBytes;
      if (value !== null) bytes.set(value, at);
      at += value?.length ?? 0;
    }
    this.#append(bytes);
    const last = this.#runs.at(-1);
    const firstKey = entries[0]?.[0] ?? "";
    const lastKey = entries.at(-1)?.[0] ?? "";
    const start = last?.end ?? 0;
    // Keys that arrive in order extend the last run.
    if (last !== undefined && compareKeys(last.lastKey, firstKey) < 0)
      Object.assign(last, { end: start + size, lastKey });
    else this.#runs.push({ start, end: start + size, lastKey });
    this.#buffer = new Map();
    this.#bufferBytes = 0;
  }

  #append(bytes: Buffer): void {
    try {
      if (this.#fd === undefined) {
        const path = join(this.#directory, `quorate-spool-${randomUUID()}`);
        this.#fd = openSync(path, "wx+", 0o600);
        // The file loses its name at once, so that no copy of the data stays behind however this process ends.
        rmSync(path);
      }
      writeFileSync(this.#fd, bytes);
    } catch (cause) {
      const problem = `a temporary file in ${this.#directory} cannot be written (${(cause as Error).message})`;
      throw new QuorateError("CONFIG", `${problem}: set TMPDIR to a directory with room for the ensemble`, { cause });
    }
  }

  *#read({ start, end }: Run, readBytes: number): Generator<SpooledEntry> {
    let [block, blockAt]: [Buffer, number] = [Buffer.alloc(0), start];
    const cached = (at: number, length: number): Buffer | undefined =>
      at >= blockAt && at + length <= blockAt + block.length
        ? block.subarray(at - blockAt, at - blockAt + length)
        : undefined;
    const take = (at: number, length: number): Buffer => {
      const known = cached(at, length);
      if (known !== undefined) return known;
      block = this.#bytesAt(at, Math.min(Math.max(length, readBytes), end - at));
      blockAt = at;
      return block.subarray(0, length);
    };
    for (let at = start; at < end;) {
      const head = take(at, headBytes);
      const keyBytes = head.readInt32BE(0);
      const length = head.readInt32BE(4);
      const valueAt = at + headBytes + keyBytes;
      const key = take(at + headBytes, keyBytes).toString();
      yield { key, value: () => (length < 0 ? null : (cached(valueAt, length) ?? this.#bytesAt(valueAt, length))) };
      at = valueAt + Math.max(0, length);
    }
  }

  #bytesAt(position: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafe(length);
    for (let at = 0; at < length;) {
      const count = readSync(this.#fd as number, bytes, at, length - at, position + at);
      invariant(count > 0, "a spool has all bytes that were written to it");
      at += count;
    }
    return bytes;
  }
}

/** Merges sources that are in key order. Of equal keys, it yields the one from the last source. */
export function merged(sources: readonly Iterable<SpooledEntry>[]): Iterable<SpooledEntry> {
  if (sources.length < 2) return sources[0] ?? [];
  const half = sources.length >> 1;
  return mergedPair(merged(sources.slice(0, half)), merged(sources.slice(half)));
}

function* mergedPair(older: Iterable<SpooledEntry>, newer: Iterable<SpooledEntry>): Generator<SpooledEntry> {
  const rest = newer[Symbol.iterator]();
  let next = rest.next();
  for (const entry of older) {
    for (; next.done !== true && compareKeys(next.value.key, entry.key) < 0; next = rest.next()) yield next.value;
    if (next.done === true || next.value.key !== entry.key) yield entry;
  }
  for (; next.done !== true; next = rest.next()) yield next.value;
}
