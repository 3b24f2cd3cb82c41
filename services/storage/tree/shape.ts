/** Maps keys to segments, and numbers the pages of a tree. */
import { treeWidth } from "#protocol/consensus/tree";
import { crcOfBytes } from "../objects/bytes.ts";
import { crcOfText } from "../../runtime/crc.ts";

/** The number of bits of a key's CRC-32 that select its segment. */
const segmentBits = 20;

/**
 * Returns the top bits of the CRC-32 of the key's UTF-8 bytes. They are evenly distributed, and the same on every node.
 */
export function segmentOf(key: string): number {
  return crcOfText(key) >>> (32 - segmentBits);
}

/** Like `segmentOf`, for the key in `bytes[start, end)`. */
export function segmentOfBytes(bytes: Uint8Array, start: number, end: number): number {
  return crcOfBytes(bytes, start, 0, end) >>> (32 - segmentBits);
}

/** The page number of the first page of each level. Pages are numbered consecutively, from the top level down. */
const firstOf = [0, 1, 17, 273, 4369] as const;

export function pageNumber(level: number, index: number): number {
  return (firstOf[level] as number) + index;
}

export function parentOf(index: number): number {
  return index >>> 4;
}

export function slotOf(index: number): number {
  return index & (treeWidth - 1);
}
