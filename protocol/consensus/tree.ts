/**
 * The Merkle tree over a peer's objects, as it appears in ports and messages. Source: riak_ensemble "Peer trees",
 * `synctree`.
 *
 * The tree has `treeHeight` levels of inner pages, each with `treeWidth` child hashes. Level 0 is the single top page.
 * The leaves, at level `treeHeight`, are segments. A segment lists the entries of the keys that hash to it.
 */
import { hashBytes, type LeafEntry } from "./object.ts";

export const treeWidth = 16;
export const treeHeight = 5;
export const segmentCount = treeWidth ** treeHeight;

/**
 * The wire form of an inner page: a mask of its non-empty children (16 bits, big endian, child 0 in the lowest bit),
 * then their hashes in index order, `hashBytes` each. A page without children is empty.
 */
export type InnerPage = Uint8Array;

export interface SegmentPage {
  readonly index: number;
  /** Sorted by the UTF-8 bytes of their keys. */
  readonly entries: readonly LeafEntry[];
}

/** The bit mask of an inner page's non-empty children. Child 0 is the lowest bit. */
export function maskOf(page: InnerPage): number {
  return page.length === 0 ? 0 : ((page[0] as number) << 8) | (page[1] as number);
}

/** Whether received bytes are a well-formed inner page. */
export function isInnerPage(page: Uint8Array): boolean {
  if (page.length === 0) return true;
  if (page.length < 2) return false;
  let count = 0;
  for (let mask = maskOf(page); mask !== 0; mask &= mask - 1) count += 1;
  return count > 0 && page.length === 2 + count * hashBytes;
}
