/**
 * An approximate LRU cache with two generations. When the young generation is full, it becomes the old one, and the
 * previous old generation is dropped. A read does not promote an entry.
 */
export class LruCache<K, V> {
  readonly #maxWeight: number;
  readonly #maxEntryWeight: number;
  #young = new Map<K, V>();
  #old = new Map<K, V>();
  #weight = 0;

  /**
   * @param maxWeight the total weight of one generation.
   * @param maxEntryWeight heavier entries are not cached.
   */
  constructor(maxWeight: number, maxEntryWeight = maxWeight / 16) {
    this.#maxEntryWeight = maxEntryWeight;
    this.#maxWeight = maxWeight;
  }

  get(key: K): V | undefined {
    const young = this.#young.get(key);
    if (young !== undefined) return young;
    return this.#old.get(key);
  }

  /** @param weight the entry's approximate size in memory. */
  set(key: K, value: V, weight: number): void {
    if (weight > this.#maxEntryWeight) return this.delete(key);
    if (this.#weight + weight > this.#maxWeight) {
      this.#old = this.#young;
      this.#young = new Map();
      this.#weight = 0;
    }
    this.#young.set(key, value);
    this.#weight += weight;
    return undefined;
  }

  delete(key: K): void {
    this.#young.delete(key);
    this.#old.delete(key);
  }
}
