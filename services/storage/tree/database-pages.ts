/** Reads a tree's records from the database, and adds the tree's writes to a batch that the caller persists. */
import type { EnsembleName } from "#machines/protocol/identifiers";
import { segmentCount } from "#machines/protocol/consensus/tree";
import { type Database, type DatabaseBatch, rangeOf } from "../database/database.ts";
import {
  nothing,
  type NodeWrite,
  type PageRead,
  type SegmentCache,
  type SegmentWrite,
  type TreePages,
} from "./pages.ts";
import { LruCache } from "./lru-cache.ts";
import {
  decodeRecord,
  encodeRecord,
  nodeKey,
  nodeKind,
  segmentKey,
  segmentKind,
  segmentPlace,
  treePrefix,
} from "./records.ts";

/** The estimated bytes of a cache entry, in addition to the segment's content. */
const cacheEntryOverhead = 200;

/** A cached segment. Its hash is stored as four integers, which take less memory than a separate byte array. */
class CachedSegment {
  readonly content: Buffer;
  readonly #a: number;
  readonly #b: number;
  readonly #c: number;
  readonly #d: number;

  constructor(content: Buffer, page: Buffer, at: number) {
    this.content = content;
    this.#a = page.readInt32BE(at);
    this.#b = page.readInt32BE(at + 4);
    this.#c = page.readInt32BE(at + 8);
    this.#d = page.readInt32BE(at + 12);
  }

  isAt(page: Buffer, at: number): boolean {
    return (
      page.readInt32BE(at) === this.#a &&
      page.readInt32BE(at + 4) === this.#b &&
      page.readInt32BE(at + 8) === this.#c &&
      page.readInt32BE(at + 12) === this.#d
    );
  }
}

/** One segment cache for all trees of a store, so that its size does not grow with the number of ensembles. */
export class SharedSegmentCache {
  readonly #segments: LruCache<number, CachedSegment>;
  readonly #numbers = new Map<EnsembleName, number>();

  /** @param generationBytes the size of each of the cache's two generations (lru-cache.ts). */
  constructor(generationBytes: number) {
    this.#segments = new LruCache(generationBytes);
  }

  of(ensemble: EnsembleName): SegmentCache {
    let number = this.#numbers.get(ensemble);
    if (number === undefined) this.#numbers.set(ensemble, (number = this.#numbers.size));
    const first = number * segmentCount;
    return {
      get: (index, page, at) => {
        const cached = this.#segments.get(first + index);
        return cached?.isAt(page, at) === true ? cached.content : undefined;
      },
      set: (index, content, page, at) =>
        this.#segments.set(first + index, new CachedSegment(content, page, at), content.length + cacheEntryOverhead),
      has: (index) => this.#segments.get(first + index) !== undefined,
      delete: (index) => this.#segments.delete(first + index),
    };
  }
}

export class DatabasePages implements TreePages {
  readonly cache?: SegmentCache;
  readonly segmentPrefix: Buffer;
  readonly nodePrefix: Buffer;
  readonly #db: Database;

  constructor(db: Database, ensemble: EnsembleName, segmentCache?: SharedSegmentCache) {
    this.#db = db;
    if (segmentCache !== undefined) this.cache = segmentCache.of(ensemble);
    this.segmentPrefix = treePrefix(segmentKind, ensemble);
    this.nodePrefix = treePrefix(nodeKind, ensemble);
  }

  node(level: number, index: number): PageRead {
    return this.#read(nodeKey(this.nodePrefix, level, index));
  }

  segment(index: number): PageRead {
    return this.#read(segmentKey(this.segmentPrefix, index));
  }

  async *segments(): ReturnType<TreePages["segments"]> {
    for await (const list of this.#db.scan(rangeOf(this.segmentPrefix)))
      yield list.flatMap(([key, record]) => {
        const place = segmentPlace(key);
        return place === undefined ? [] : [{ index: place.index, read: decodeRecord(key, record) }];
      });
  }

  pause(): Promise<void> {
    return this.#db.pause();
  }

  addSegment(batch: DatabaseBatch, { index, content }: SegmentWrite): void {
    add(batch, segmentKey(this.segmentPrefix, index), content);
  }

  addNode(batch: DatabaseBatch, { level, index, page }: NodeWrite): void {
    add(batch, nodeKey(this.nodePrefix, level, index), page);
  }

  #read(key: Buffer): PageRead {
    const record = this.#db.get(key);
    return record === undefined ? nothing : decodeRecord(key, record);
  }
}

function add(batch: DatabaseBatch, key: Buffer, content: Uint8Array | undefined): void {
  if (content === undefined) batch.del(key);
  else batch.put(key, encodeRecord(key, content));
}
