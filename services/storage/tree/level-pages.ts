/** Reads a tree's records from LevelDB, and adds the tree's writes to a LevelDB batch that the caller commits. */
import type { EnsembleName } from "#machines/protocol/identifiers";
import { segmentCount } from "#machines/protocol/tree";
import { type Db, isCorruption } from "../level-db.ts";
import { recordLists, records } from "../level-scan.ts";
import {
  nothing,
  type NodeWrite,
  type PageRead,
  type SegmentCache,
  type SegmentWrite,
  type StoredNode,
  type TreePages,
} from "./pages.ts";
import { LruCache } from "./lru-cache.ts";
import {
  decodeRecord,
  encodeRecord,
  nodeKey,
  nodeKind,
  nodePlace,
  rangeOf,
  segmentKey,
  segmentKind,
  segmentPlace,
  treePrefix,
} from "./records.ts";

/** The methods of a LevelDB batch that the store uses. */
export interface LevelBatch {
  put(key: Buffer, value: Buffer): unknown;
  del(key: Buffer): unknown;
}

/** The size in bytes of each of the segment cache's two generations (lru-cache.ts). All trees of a store share this cache. */
const cacheBytes = 4 * 2 ** 20;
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
  readonly #segments = new LruCache<number, CachedSegment>(cacheBytes);
  readonly #numbers = new Map<EnsembleName, number>();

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
      delete: (index) => this.#segments.delete(first + index),
    };
  }
}

export class LevelPages implements TreePages {
  readonly cache?: SegmentCache;
  readonly #db: Db;
  readonly #segmentPrefix: Buffer;
  readonly #nodePrefix: Buffer;

  constructor(db: Db, ensemble: EnsembleName, segmentCache?: SharedSegmentCache) {
    this.#db = db;
    if (segmentCache !== undefined) this.cache = segmentCache.of(ensemble);
    this.#segmentPrefix = treePrefix(segmentKind, ensemble);
    this.#nodePrefix = treePrefix(nodeKind, ensemble);
  }

  node(level: number, index: number): PageRead {
    return this.#read(nodeKey(this.#nodePrefix, level, index));
  }

  segment(index: number): PageRead {
    return this.#read(segmentKey(this.#segmentPrefix, index));
  }

  async *segments() {
    for await (const [key, record] of records(this.#db, rangeOf(this.#segmentPrefix))) {
      const place = segmentPlace(key);
      if (place !== undefined) yield { index: place.index, read: decodeRecord(key, record) };
    }
  }

  async *nodes() {
    for await (const list of recordLists(this.#db, rangeOf(this.#nodePrefix))) {
      const nodes: StoredNode[] = [];
      for (const [key, record] of list) {
        const place = nodePlace(key, this.#nodePrefix);
        if (place === undefined) continue;
        nodes.push({ level: place.level, index: place.index, read: decodeRecord(key, record) });
      }
      yield nodes;
    }
  }

  /** Yields to the event loop by awaiting a read on the thread pool. It uses an iterator, because `get` holds a snapshot (level-db.ts). */
  async pause(): Promise<void> {
    await this.#db.iterator({ gte: this.#nodePrefix, lt: this.#nodePrefix }).all();
  }

  /**
   * Adds a segment write to the batch. Returns the encoded record, or the key if the segment is deleted. The caller includes these bytes in the
   * turn's checksum (the seal in commit-chain.ts).
   */
  addSegment(batch: LevelBatch, { index, content }: SegmentWrite): Buffer {
    const key = segmentKey(this.#segmentPrefix, index);
    if (content === undefined) {
      batch.del(key);
      return key;
    }
    const record = encodeRecord(key, content);
    batch.put(key, record);
    return record;
  }

  addNode(batch: LevelBatch, { level, index, page }: NodeWrite): void {
    const key = nodeKey(this.#nodePrefix, level, index);
    if (page === undefined) batch.del(key);
    else batch.put(key, encodeRecord(key, page));
  }

  /** Deletes all stored inner pages. The deletion is not durable until the next synced write. */
  async clearNodes(): Promise<void> {
    // `db.clear` would hold a snapshot while it deletes (level-db.ts).
    for await (const list of recordLists(this.#db, rangeOf(this.#nodePrefix)))
      await this.#db.batch(list.map(([key]) => ({ type: "del", key })));
  }

  #read(key: Buffer): PageRead {
    try {
      const record = this.#db.getSync(key);
      return record === undefined ? nothing : decodeRecord(key, record);
    } catch (error) {
      if (isCorruption(error)) return { ok: false, what: "the store cannot read it" };
      throw error;
    }
  }
}
