/** A decoded LevelDB varint, and the offset after it. A varint has seven bits per byte, low bits first. */

export interface Varint {
  readonly value: number;
  readonly end: number;
}

/** Returns undefined if the varint is truncated, or too large for a safe integer. */
export function readVarint(bytes: Uint8Array, at: number, limit: number): Varint | undefined {
  let value = 0;
  let factor = 1;
  for (let end = at; end < limit && end < at + 8; end++) {
    const byte = bytes[end] as number;
    value += (byte & 127) * factor;
    if (byte < 128) return Number.isSafeInteger(value) ? { value, end: end + 1 } : undefined;
    factor *= 128;
  }
  return undefined;
}
