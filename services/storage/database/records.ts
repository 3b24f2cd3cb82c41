/** A checksummed database record has a format (8 bits), a CRC-32 over its key and content, and the content. So a record under the wrong key does not verify. */
import { crcOfBytes } from "../objects/bytes.ts";

const format = 1;
export const contentAt = 5;

export function encodeRecord(key: Buffer, content: Uint8Array): Buffer {
  const record = Buffer.allocUnsafe(contentAt + content.length);
  record[0] = format;
  record.set(content, contentAt);
  record.writeUInt32BE(crcOfBytes(content, 0, crcOfBytes(key)), 1);
  return record;
}

/** Returns the content, or undefined if the record is missing or does not verify. */
export function decodeRecord(key: Buffer, record: Buffer | undefined): Buffer | undefined {
  if (record === undefined || record.length < contentAt || record[0] !== format) return undefined;
  const content = record.subarray(contentAt);
  return record.readUInt32BE(1) === crcOfBytes(content, 0, crcOfBytes(key)) ? content : undefined;
}
