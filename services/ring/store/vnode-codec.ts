/**
 * The encoding of the vnodes' LevelDB records. The key is the partition (two bytes, so that a vnode's keys are
 * adjacent) followed by the user's key. The record starts with a checksum over key and record.
 *
 *   crc32 4 | kind 1 | stamp ms 8 | stamp count 8 | length of writer 1 | writer | replicas 2, in kinds 2 and 3 | value
 */
import { crc32 } from "node:zlib";
import type { VnodeEntry, VnodeRead } from "#protocol/ring/vnode-store";

const headBytes = 22;
/** The bits of `kind`. */
const hasValue = 1;
const hasReplicas = 2;

export function vnodeKey(partition: number, key: string): Buffer {
  const bytes = Buffer.allocUnsafe(2 + key.length);
  bytes.writeUInt16BE(partition, 0);
  bytes.write(key, 2, "latin1");
  return bytes;
}

export function parseVnodeKey(bytes: Buffer): { readonly partition: number; readonly key: string } {
  return { partition: bytes.readUInt16BE(0), key: bytes.toString("latin1", 2) };
}

export function encodeEntry(at: Buffer, { value, stamp, n }: VnodeEntry): Buffer {
  const writer = Buffer.from(stamp.writer, "latin1");
  const valueAt = headBytes + writer.length + (n === undefined ? 0 : 2);
  const bytes = Buffer.allocUnsafe(valueAt + (value?.length ?? 0));
  bytes.writeUInt8((value === null ? 0 : hasValue) | (n === undefined ? 0 : hasReplicas), 4);
  bytes.writeDoubleBE(stamp.ms, 5);
  bytes.writeDoubleBE(stamp.count, 13);
  bytes.writeUInt8(writer.length, 21);
  bytes.set(writer, headBytes);
  if (n !== undefined) bytes.writeUInt16BE(n, valueAt - 2);
  if (value !== null) bytes.set(value, valueAt);
  bytes.writeUInt32BE(crc32(bytes.subarray(4), crc32(at)), 0);
  return bytes;
}

export function decodeEntry(at: Buffer, bytes: Buffer | undefined): VnodeRead {
  if (bytes === undefined) return { kind: "absent" };
  if (bytes.length < headBytes || bytes.readUInt32BE(0) !== crc32(bytes.subarray(4), crc32(at)))
    return { kind: "damaged", what: "its checksum is wrong" };
  const end = headBytes + bytes.readUInt8(21);
  const stamp = {
    ms: bytes.readDoubleBE(5),
    count: bytes.readDoubleBE(13),
    writer: bytes.toString("latin1", headBytes, end),
  };
  const kind = bytes.readUInt8(4);
  const n = kind & hasReplicas ? bytes.readUInt16BE(end) : undefined;
  // Copy the value, because the record's memory belongs to LevelDB.
  const value = kind & hasValue ? new Uint8Array(bytes.subarray(n === undefined ? end : end + 2)) : null;
  return { kind: "found", entry: n === undefined ? { value, stamp } : { value, stamp, n } };
}
