/**
 * Checksums and copies of short strings and byte ranges. For short inputs, a JavaScript loop takes a quarter of the
 * time of a native call, and a put needs about twenty such operations on each node.
 */
import { crc32 } from "node:zlib";
import { crcTable } from "../../runtime/crc.ts";

/** Above this length, the native Node.js function is faster. */
const shortLength = 64;

/** Equivalent to `crc32` of node:zlib, for `bytes[start, end)`. `before` is the CRC to continue from. */
export function crcOfBytes(bytes: Uint8Array, start = 0, before = 0, end = bytes.length): number {
  if (end - start > shortLength) return crc32(end - start === bytes.length ? bytes : viewOf(bytes, start, end), before);
  let crc = ~before;
  for (let at = start; at < end; at++) crc = (crcTable[(crc ^ (bytes[at] as number)) & 255] as number) ^ (crc >>> 8);
  return ~crc >>> 0;
}

/** Writes `text` as UTF-8. The caller ensures that it fits. @returns the number of bytes written. */
export function writeText(target: Buffer, text: string, start: number): number {
  if (text.length > shortLength / 2) return target.write(text, start);
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at);
    if (unit > 127) return target.write(text, start);
    target[start + at] = unit;
  }
  return text.length;
}

/** Copies `source[start, end)` to offset `at` of `target`. The caller ensures that the bytes fit. */
export function copyBytes(source: Uint8Array, start: number, end: number, target: Uint8Array, at: number): void {
  if (end - start > shortLength) target.set(viewOf(source, start, end), at);
  else for (let from = start; from < end; from++) target[at + from - start] = source[from] as number;
}

/** Like `subarray`, but returns a plain Uint8Array instead of a Buffer. The range must be within bounds. */
export function viewOf(bytes: Uint8Array, start: number, end = bytes.length): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset + start, end - start);
}

/** Returns a function like `viewOf(bytes, 0, length)` that reuses its short views, because a new one costs a tenth of a hash. */
export function prefixViews(bytes: Uint8Array): (length: number) => Uint8Array {
  const views = Array.from<Uint8Array | undefined>({ length: 1024 });
  return (length) => (length < views.length ? (views[length] ??= viewOf(bytes, 0, length)) : viewOf(bytes, 0, length));
}
