/** Short texts and byte ranges. For them, a loop takes a quarter of the time of a call into Node.js. A put needs about twenty on each node. */
import { crc32 } from "node:zlib";

/** Above this length, Node.js is faster. */
const shortLength = 64;

const crcOfByte = Int32Array.from({ length: 256 }, (_, byte) => ~crc32(Uint8Array.of(byte), 0xff_ff_ff_ff));

/** As `crc32` of node:zlib, for the bytes from `start` on. */
export function crcOfBytes(bytes: Uint8Array, start = 0, before = 0): number {
  if (bytes.length - start > shortLength) return crc32(start === 0 ? bytes : viewOf(bytes, start), before);
  let crc = ~before;
  for (let at = start; at < bytes.length; at++)
    crc = (crcOfByte[(crc ^ (bytes[at] as number)) & 255] as number) ^ (crc >>> 8);
  return ~crc >>> 0;
}

/** As `crc32` of node:zlib. */
export function crcOfText(text: string): number {
  if (text.length > shortLength) return crc32(text);
  let crc = -1;
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at);
    if (unit > 127) return crc32(text);
    crc = (crcOfByte[(crc ^ unit) & 255] as number) ^ (crc >>> 8);
  }
  return ~crc >>> 0;
}

/** Writes the text as UTF-8. It must fit. @returns the number of bytes. */
export function writeText(target: Buffer, text: string, start: number): number {
  if (text.length > shortLength / 2) return target.write(text, start);
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at);
    if (unit > 127) return target.write(text, start);
    target[start + at] = unit;
  }
  return text.length;
}

/** Copies the bytes from `start` to `end` to the place `at` of another buffer. They must fit. */
export function copyBytes(source: Uint8Array, start: number, end: number, target: Uint8Array, at: number): void {
  if (end - start > shortLength) target.set(viewOf(source, start, end), at);
  else for (let from = start; from < end; from++) target[at + from - start] = source[from] as number;
}

/** As `subarray`, but it makes no Buffer. The range must lie inside the bytes. */
export function viewOf(bytes: Uint8Array, start: number, end = bytes.length): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset + start, end - start);
}
