/**
 * Parses LevelDB's log files without LevelDB. Source: LevelDB doc/log_format.md.
 *
 * A log consists of 32 KiB blocks of records. A record has a checksum, length, type and content. A write batch is one
 * full record, or is fragmented into a first record, any middle records, and a last record.
 */
import { crc32c, unmask } from "./crc32c.ts";
import type { LevelEntry } from "./table-file.ts";
import { readVarint } from "./varint.ts";

const blockBytes = 32_768;
const headerBytes = 7;
const full = 1;
const first = 2;
const last = 4;
const batchHeaderBytes = 12;

/**
 * Yields every readable write. Damaged batches at the end are skipped, because a power loss can tear an unacknowledged
 * write.
 */
export function* readLog(file: Uint8Array): Generator<LevelEntry> {
  for (const batch of completedBatches(file)) if (batch !== null) yield* batchEntries(batch);
}

/** Whether a batch fails its checksum although a later one was written. LevelDB would silently drop it, with the rest of its block. */
export function hasDamagedBatch(file: Uint8Array): boolean {
  return completedBatches(file).some((batch) => batch?.isUnverified === true);
}

/**
 * Yields the writes of valid batches that lie behind the last valid record that a sequential read reaches. Such batches prove that a bad record
 * header is damage in the middle of the log, and not a torn write at its end. The writes must not be applied: they are found by trying every offset,
 * and a user's value can look like a batch.
 */
export function* unreachableWrites(file: Uint8Array): Generator<LevelEntry> {
  const bytes = Buffer.from(file.buffer, file.byteOffset, file.length);
  const reached = [...records(bytes)].findLast((one) => one?.isUnverified === false)?.content;
  const from = reached === undefined ? 0 : reached.byteOffset - bytes.byteOffset + reached.length;
  // Search only two blocks. Each later block starts with a record header, so a sequential read finds its records.
  const limit = Math.min(bytes.length, from + 2 * blockBytes);
  for (let at = from; at + headerBytes <= limit; at += 1) {
    if (bytes[at + 6] !== full) continue;
    const end = at + headerBytes + bytes.readUInt16LE(at + 4);
    if (end <= bytes.length && unmask(bytes.readUInt32LE(at)) === crc32c(bytes, at + 6, end))
      yield* batchEntries({ content: bytes.subarray(at + headerBytes, end), isUnverified: true });
  }
}

function completedBatches(file: Uint8Array): (LogRecord | null)[] {
  const all = [...readRecords(file)];
  return all.slice(0, all.findLastIndex((batch) => batch?.isUnverified === false) + 1);
}

interface LogRecord {
  readonly content: Buffer;
  /** The record fails its checksum. */
  readonly isUnverified: boolean;
}

/** Yields records reassembled from their fragments, and null where data is missing. */
export function* readRecords(file: Uint8Array): Generator<LogRecord | null> {
  const bytes = Buffer.from(file.buffer, file.byteOffset, file.length);
  let parts: LogRecord[] | null = null;
  for (const record of records(bytes)) {
    if (record === null) {
      parts = null;
      yield null;
      continue;
    }
    const { type } = record;
    if (type === full || type === first) parts = [];
    parts?.push(record);
    if (type !== full && type !== last) continue;
    yield (
      parts && {
        content: Buffer.concat(parts.map((part) => part.content)),
        isUnverified: parts.some((part) => part.isUnverified),
      }
    );
    parts = null;
  }
}

export interface LogReport {
  /** The byte offsets of records that do not verify. */
  readonly damagedAt: readonly number[];
  /** The file ends in the middle of a record, as after a crash during a write. */
  readonly isCut: boolean;
}

export function checkLog(file: Uint8Array): LogReport {
  const bytes = Buffer.from(file.buffer, file.byteOffset, file.length);
  const damagedAt: number[] = [];
  let isCut = false;
  let isOpen = false;
  for (const record of records(bytes, (at, isEnd) => (isEnd ? (isCut = true) : damagedAt.push(at)))) {
    isOpen = record !== null && record.type !== full && record.type !== last;
  }
  return { damagedAt, isCut: isCut || isOpen };
}

/**
 * Yields the physical records, and null where data is missing. `onDamage` receives the offset of each damaged record,
 * and whether the file ends inside that record.
 */
function* records(
  bytes: Buffer,
  onDamage?: (at: number, isEnd: boolean) => void,
): Generator<(LogRecord & { readonly type: number }) | null> {
  for (let block = 0; block < bytes.length; block += blockBytes) {
    const limit = Math.min(block + blockBytes, bytes.length);
    for (let at = block; at + headerBytes <= limit;) {
      const end = at + headerBytes + bytes.readUInt16LE(at + 4);
      const type = bytes[at + 6] as number;
      // A zero header marks preallocated space or the padding at the end of a block.
      if (type === 0 && end === at + headerBytes) break;
      if (end > limit || type > last) {
        onDamage?.(at, end > limit && limit === bytes.length);
        yield null;
        break;
      }
      const isUnverified = unmask(bytes.readUInt32LE(at)) !== crc32c(bytes, at + 6, end);
      if (isUnverified) onDamage?.(at, false);
      yield { type, content: bytes.subarray(at + headerBytes, end), isUnverified };
      at = end;
    }
  }
}

/** Decodes a write batch. Returns no entries if the batch is malformed. */
function batchEntries({ content: batch, isUnverified }: LogRecord): LevelEntry[] {
  if (batch.length < batchHeaderBytes) return [];
  const entries: LevelEntry[] = [];
  let sequence = batch.readUIntLE(0, 6) + batch.readUInt16LE(6) * 2 ** 48;
  for (let at = batchHeaderBytes; at < batch.length; sequence++) {
    const isPut = batch[at] === 1;
    const keySize = readVarint(batch, at + 1, batch.length);
    if (keySize === undefined || (!isPut && batch[at] !== 0)) return [];
    const keyEnd = keySize.end + keySize.value;
    const valueSize = isPut ? readVarint(batch, keyEnd, batch.length) : { value: 0, end: keyEnd };
    if (valueSize === undefined || valueSize.end + valueSize.value > batch.length) return [];
    const key = batch.subarray(keySize.end, keyEnd);
    at = valueSize.end + valueSize.value;
    entries.push({ key, sequence, value: isPut ? batch.subarray(valueSize.end, at) : null, isUnverified });
  }
  return entries;
}
