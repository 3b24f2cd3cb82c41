/**
 * Caches recently read objects, and is updated by later writes to them. An entry can be stale, so the caller must
 * compare it with the index's entry.
 */
import type { EnsembleName } from "#protocol/identifiers";
import type { StoredObject } from "#protocol/consensus/object";
import { segmentCount } from "#protocol/consensus/tree";
import { LruCache } from "../tree/lru-cache.ts";

/**
 * Each object counts as at least this many bytes. That limits the number of small objects, which would slow down the
 * garbage collector.
 */
const minWeight = 2048;

export class ObjectCache {
  /**
   * The cache key is one number that combines ensemble and segment. If several keys share a segment, only the last one
   * is cached.
   */
  readonly #objects: LruCache<number, StoredObject>;
  readonly #keyBases = new Map<EnsembleName, number>();

  /** @param generationBytes the size of each of the cache's two generations (tree/lru-cache.ts). */
  constructor(generationBytes: number) {
    this.#objects = new LruCache(generationBytes);
  }

  /** @param segment the segment of `key`. */
  get(ensemble: EnsembleName, segment: number, key: string): StoredObject | undefined {
    const object = this.#objects.get(this.#keyBase(ensemble) + segment);
    return object?.key === key ? object : undefined;
  }

  /** Caches an object. Its bytes must not be views of a larger buffer, which the cache would keep alive. */
  set(ensemble: EnsembleName, segment: number, object: StoredObject): void {
    const weight = Math.max(minWeight, object.key.length + (object.value?.length ?? 0));
    this.#objects.set(this.#keyBase(ensemble) + segment, object, weight);
  }

  /** Whether an object of this segment is cached. */
  has(ensemble: EnsembleName, segment: number): boolean {
    return this.#objects.get(this.#keyBase(ensemble) + segment) !== undefined;
  }

  /** True until the cache is first used. */
  get isEmpty(): boolean {
    return this.#keyBases.size === 0;
  }

  delete(ensemble: EnsembleName, segment: number): void {
    this.#objects.delete(this.#keyBase(ensemble) + segment);
  }

  #keyBase(ensemble: EnsembleName): number {
    let base = this.#keyBases.get(ensemble);
    if (base === undefined) this.#keyBases.set(ensemble, (base = this.#keyBases.size * segmentCount));
    return base;
  }
}
