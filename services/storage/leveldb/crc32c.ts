/**
 * CRC-32C (Castagnoli), the checksum of LevelDB's files. zlib's CRC-32 uses another polynomial. The implementation is
 * slicing-by-16.
 */

const polynomial = 0x82f63b78;
const steps = 16;
const tables = makeTables();

/** Builds 16 consecutive tables. Entry `byte` of table `n` is the CRC of that byte followed by `n` zero bytes. */
function makeTables(): Int32Array {
  const result = new Int32Array(256 * steps);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 1 ? (crc >>> 1) ^ polynomial : crc >>> 1;
    result[byte] = crc;
  }
  for (let at = 256; at < result.length; at++) {
    const before = result[at - 256] as number;
    result[at] = (before >>> 8) ^ (result[before & 255] as number);
  }
  return result;
}

/** Returns the CRC contribution of a little-endian word. `last` is the offset of the table for the word's last byte. */
function crcOfWord(word: number, last: number): number {
  return (
    (tables[(last + 768) | (word & 255)] as number) ^
    (tables[(last + 512) | ((word >>> 8) & 255)] as number) ^
    (tables[(last + 256) | ((word >>> 16) & 255)] as number) ^
    (tables[last | (word >>> 24)] as number)
  );
}

export function crc32c(bytes: Uint8Array, start = 0, end = bytes.length): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let crc = -1;
  let at = start;
  for (; at + steps <= end; at += steps) {
    crc =
      crcOfWord(view.getInt32(at, true) ^ crc, 3072) ^
      crcOfWord(view.getInt32(at + 4, true), 2048) ^
      crcOfWord(view.getInt32(at + 8, true), 1024) ^
      crcOfWord(view.getInt32(at + 12, true), 0);
  }
  for (; at < end; at++) crc = (crc >>> 8) ^ (tables[(crc ^ (bytes[at] as number)) & 255] as number);
  return (crc ^ -1) >>> 0;
}

/**
 * Reverses LevelDB's CRC masking. LevelDB rotates stored CRCs, so that a CRC over data with embedded CRCs stays
 * reliable.
 */
export function unmask(stored: number): number {
  const rotated = (stored - 0xa282ead8) >>> 0;
  return ((rotated >>> 17) | (rotated << 15)) >>> 0;
}
