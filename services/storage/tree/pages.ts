/** The storage port of a tree. database-pages.ts implements it. */

/** The result of reading a record: its verified bytes, undefined if there is no record, or why it does not verify. */
export type PageRead =
  { readonly ok: true; readonly bytes: Buffer | undefined } | { readonly ok: false; readonly what: string };

export const nothing: PageRead = { ok: true, bytes: undefined };

/**
 * A cache of segments. It returns a segment only if its hash matches the parent page, so a hit is as reliable as a
 * verified read.
 */
export interface SegmentCache {
  /** Returns the cached content, if it has the hash that is stored in `page` at offset `at`. */
  get(index: number, page: Buffer, at: number): Buffer | undefined;
  /** Caches `content`, whose hash is stored in `page` at offset `at`. */
  set(index: number, content: Buffer, page: Buffer, at: number): void;
  has(index: number): boolean;
  delete(index: number): void;
}

export interface TreePages {
  /** Without a cache, every read goes to the store. */
  readonly cache?: SegmentCache;
  /** Reads an inner page, which consists of `treeWidth` hashes. */
  node(level: number, index: number): PageRead;
  /** Reads the content of a segment. */
  segment(index: number): PageRead;
  /**
   * Yields a snapshot of all stored segments in lists, ordered by index.
   * @throws QuorateError CORRUPT if the store cannot be read to the end.
   */
  segments(): AsyncIterable<readonly { readonly index: number; readonly read: PageRead }[]>;
  /** Yields to the event loop. Long walks call this periodically. */
  pause(): Promise<void>;
}

/** A write of one segment. `content` is undefined if the segment's record is deleted. */
export interface SegmentWrite {
  readonly index: number;
  readonly content: Uint8Array | undefined;
}

export interface NodeWrite {
  readonly level: number;
  readonly index: number;
  readonly page: Uint8Array | undefined;
}
