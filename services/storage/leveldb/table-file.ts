/**
 * Parses and verifies LevelDB's table files without LevelDB, which does not verify them when it reads. A flipped bit in
 * a filter or an index hides keys, and one in a block under compaction aborts the process with an assertion. Source:
 * LevelDB doc/table_format.md.
 *
 * A table has data blocks, a filter block, a metaindex block that points to the filter, an index block, and a footer of
 * 48 bytes. Each block is followed by its type and a checksum. Blocks are never compressed, because level-db.ts turns
 * compression off.
 */
import { crc32c, unmask } from "./crc32c.ts";
import { readVarint } from "./varint.ts";

const footerBytes = 48;
const trailerBytes = 5;
const magic = [0x57, 0xfb, 0x80, 0x8b, 0x24, 0x75, 0x47, 0xdb];
/** The size of the sequence number and kind that LevelDB appends to each key. */
const internalBytes = 8;

interface Handle {
  readonly at: number;
  readonly size: number;
}

interface Block {
  readonly handle: Handle;
  readonly isUnverified: boolean;
}

/** One write in LevelDB. Of two writes to a key, the one with the higher `sequence` wins. */
export interface LevelEntry {
  readonly key: Buffer;
  readonly sequence: number;
  /** Null for a deletion. */
  readonly value: Buffer | null;
  /** The write comes from a block or batch that fails its checksum. */
  readonly isUnverified: boolean;
}

export interface Table {
  /** Human-readable descriptions of the parts that do not verify. */
  readonly damages: readonly string[];
  /** False if the footer or the index is damaged, which makes the table unreadable for LevelDB. `entries` may then lack its last blocks. */
  readonly isReadable: boolean;
  /** Yields all readable entries, in key order. */
  entries(): Generator<LevelEntry>;
}

export function readTable(file: Uint8Array): Table {
  const bytes = Buffer.from(file.buffer, file.byteOffset, file.length);
  const damages: string[] = [];
  const blocks: Block[] = [];
  const verify = (name: string, handle: Handle | undefined): handle is Handle => {
    const what = handle === undefined ? "has no place in the file" : validateBlock(bytes, handle);
    if (what !== undefined) damages.push(`${name} ${what}`);
    return what === undefined;
  };
  const footer = readFooter(bytes);
  if (footer === undefined) damages.push("its footer is damaged");
  if (footer !== undefined && verify("the block of names", footer.metaindex)) {
    for (const { value } of blockEntries(bytes, footer.metaindex) ?? []) verify("the filter", readHandle(value, 0));
  }
  if (footer !== undefined && verify("the index", footer.index)) {
    const places: (Handle | undefined)[] = [];
    const isWhole = eachEntry(bytes, footer.index, ({ valueAt }) => places.push(readHandle(bytes, valueAt)));
    if (!isWhole) damages.push("the index is malformed");
    for (const handle of isWhole ? places : []) {
      const isInside = handle !== undefined && handle.at + handle.size <= bytes.length;
      if (isInside) blocks.push({ handle, isUnverified: !verify("a data block", handle) });
      else verify("a data block", handle);
    }
  }
  const isReadable = blocks.length > 0;
  return { damages, isReadable, entries: () => entriesOf(bytes, isReadable ? blocks : blocksWithoutIndex(bytes)) };
}

/**
 * Finds the data blocks, which are adjacent from the start of the file, up to the first one that does not verify. One
 * table can have all shards of a stripe, so the parity does not cover the loss of its index.
 */
function* blocksWithoutIndex(bytes: Buffer): Generator<Block> {
  for (
    let handle = blockAt(bytes, 0);
    handle !== undefined;
    handle = blockAt(bytes, handle.at + handle.size + trailerBytes)
  )
    yield { handle, isUnverified: false };
}

function blockAt(bytes: Buffer, at: number): Handle | undefined {
  let next = at;
  let entries = 0;
  // The restart offsets begin with a zero word. No entry does, because its key is not empty.
  for (; next + 4 <= bytes.length && bytes.readUInt32LE(next) !== 0; entries++)
    next = readEntry(bytes, next, bytes.length)?.end ?? bytes.length;
  for (let restarts = 1; restarts <= entries; restarts++) {
    const end = next + 4 * restarts + 4;
    if (end + trailerBytes > bytes.length) break;
    if (bytes.readUInt32LE(end - 4) === restarts && hasChecksum(bytes, at, end)) return { at, size: end - at };
  }
  return undefined;
}

function* entriesOf(bytes: Buffer, blocks: Iterable<Block>): Generator<LevelEntry> {
  for (const { handle, isUnverified } of blocks) {
    for (const { key, value } of blockEntries(bytes, handle) ?? []) {
      if (key.length < internalBytes) continue;
      const at = key.length - internalBytes;
      // The lowest byte of the suffix is the kind, and the other seven are the sequence number.
      const isDeletion = key[at] === 0;
      const sequence = key.readUIntLE(at + 1, 6) + (key[at + 7] as number) * 2 ** 48;
      yield { key: key.subarray(0, at), sequence, value: isDeletion ? null : value, isUnverified };
    }
  }
}

function readFooter(bytes: Buffer): { readonly metaindex: Handle; readonly index: Handle } | undefined {
  const at = bytes.length - footerBytes;
  if (at < 0 || magic.some((byte, n) => bytes[bytes.length - magic.length + n] !== byte)) return undefined;
  const metaindex = readHandle(bytes, at);
  if (metaindex === undefined) return undefined;
  const index = readHandle(bytes, metaindex.end);
  return index === undefined ? undefined : { metaindex, index };
}

function readHandle(bytes: Buffer, start: number): (Handle & { readonly end: number }) | undefined {
  const at = readVarint(bytes, start, bytes.length);
  const size = at && readVarint(bytes, at.end, bytes.length);
  return at && size && { at: at.value, size: size.value, end: size.end };
}

function hasChecksum(bytes: Buffer, at: number, end: number): boolean {
  return unmask(bytes.readUInt32LE(end + 1)) === crc32c(bytes, at, end + 1);
}

function validateBlock(bytes: Buffer, { at, size }: Handle): string | undefined {
  const end = at + size;
  if (end + trailerBytes > bytes.length - footerBytes) return "lies outside of the file";
  if (!hasChecksum(bytes, at, end)) return "fails its checksum";
  return bytes[end] === 0 ? undefined : "is compressed";
}

/**
 * The position of a block entry. Its key is `shared` bytes of the previous key plus `[keyAt, valueAt)`, and its value
 * is `[valueAt, end)`.
 */
interface Entry {
  readonly shared: number;
  readonly keyAt: number;
  readonly valueAt: number;
  readonly end: number;
}

/**
 * Visits each entry of a block. @returns false if the block is malformed, and the visited entries must be discarded.
 */
function eachEntry(bytes: Buffer, { at, size }: Handle, visit: (entry: Entry) => void): boolean {
  if (size < 4) return false;
  const restarts = bytes.readUInt32LE(at + size - 4);
  const limit = at + size - 4 - restarts * 4;
  if (limit < at) return false;
  let keyLength = 0;
  for (let next = at; next < limit;) {
    const entry = readEntry(bytes, next, limit);
    if (entry === undefined || entry.shared > keyLength) return false;
    keyLength = entry.shared + entry.valueAt - entry.keyAt;
    next = entry.end;
    visit(entry);
  }
  return true;
}

function readEntry(bytes: Buffer, at: number, limit: number): Entry | undefined {
  const shared = readVarint(bytes, at, limit);
  const rest = shared && readVarint(bytes, shared.end, limit);
  const valueSize = rest && readVarint(bytes, rest.end, limit);
  if (shared === undefined || rest === undefined || valueSize === undefined) return undefined;
  const valueAt = valueSize.end + rest.value;
  const end = valueAt + valueSize.value;
  return end > limit ? undefined : { shared: shared.value, keyAt: valueSize.end, valueAt, end };
}

/**
 * Decodes the entries of a block, expanding the prefix-compressed keys. Returns undefined if the block is malformed.
 */
function blockEntries(bytes: Buffer, block: Handle): { key: Buffer; value: Buffer }[] | undefined {
  const entries: { key: Buffer; value: Buffer }[] = [];
  let before = Buffer.alloc(0);
  const isWhole = eachEntry(bytes, block, ({ shared, keyAt, valueAt, end }) => {
    before = Buffer.concat([before.subarray(0, shared), bytes.subarray(keyAt, valueAt)]);
    entries.push({ key: before, value: bytes.subarray(valueAt, end) });
  });
  return isWhole ? entries : undefined;
}
