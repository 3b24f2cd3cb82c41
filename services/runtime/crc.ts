/** The CRC-32 of short texts, such as keys. For those, a call into zlib costs more than the computation. */
import { crc32 } from "node:zlib";

/** Above this length, the native Node.js function is faster. */
const shortLength = 64;

export const crcTable = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit += 1) crc = (crc >>> 1) ^ (crc & 1 ? 0xed_b8_83_20 : 0);
  return crc;
});

/** Equivalent to `crc32` of node:zlib, for a string. `before` is the CRC to continue from. */
export function crcOfText(text: string, before = 0): number {
  if (text.length > shortLength) return crc32(text, before);
  let crc = ~before;
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at);
    if (unit > 127) return crc32(text, before);
    crc = (crcTable[(crc ^ unit) & 255] as number) ^ (crc >>> 8);
  }
  return ~crc >>> 0;
}
