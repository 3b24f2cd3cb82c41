/** Upper estimates of what the parts of an exchange's replies take on the wire. Both sides size replies by them. */
import type { InnerPage, SegmentPage } from "#protocol/consensus/tree";

/** The estimated encoded size in bytes of a page, a leaf and an object, excluding their keys and contents. */
const pageOverhead = 8;
const leafOverhead = 64;
const objectOverhead = 320;

/** A request names at most this many pages, which is also the limit of the wire format. */
export const maxPages = 4096;

export function innerPageBytes(page: InnerPage): number {
  return page.length + pageOverhead;
}

export function segmentBytes({ entries }: SegmentPage): number {
  return entries.reduce((bytes, { key }) => bytes + key.length * 3 + leafOverhead, 32);
}

export function objectBytes(key: string, valueBytes: number): number {
  return valueBytes + key.length * 3 + objectOverhead;
}
