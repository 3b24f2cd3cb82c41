/**
 * A map for short-lived entries, such as one for each request.
 *
 * A Map whose entries change often keeps replacing its internal hash table. Once the Map is in V8's old generation, each new table is allocated there
 * too, and the discarded tables keep their entries alive until a full garbage collection. To avoid that, this class periodically copies its entries
 * into a new Map, which starts in the young generation.
 */
export class InFlight<K, V> {
  #entries = new Map<K, V>();
  #deletes = 0;
  /**
   * The number of running iterations. The Map is not replaced during one, because the iterator must see later changes.
   */
  #loops = 0;

  get size(): number {
    return this.#entries.size;
  }

  has(key: K): boolean {
    return this.#entries.has(key);
  }

  get(key: K): V | undefined {
    return this.#entries.get(key);
  }

  set(key: K, value: V): void {
    this.#entries.set(key, value);
  }

  delete(key: K): boolean {
    if (!this.#entries.delete(key)) return false;
    this.#deletes += 1;
    if (this.#deletes > 16 * (this.size + 1) && this.#loops === 0) {
      this.#entries = new Map(this.#entries);
      this.#deletes = 0;
    }
    return true;
  }

  clear(): void {
    this.#entries.clear();
  }

  *[Symbol.iterator](): Generator<[K, V]> {
    this.#loops += 1;
    try {
      yield* this.#entries;
    } finally {
      this.#loops -= 1;
    }
  }

  *keys(): Iterable<K> {
    for (const [key] of this) yield key;
  }

  *values(): Iterable<V> {
    for (const [, value] of this) yield value;
  }
}
