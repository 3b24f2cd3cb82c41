/** Caches the list pages that the leaders of one node have recently sent. Many clients list the same keys, especially after a failure. */
import { LruCache } from "../../storage/tree/lru-cache.ts";

export interface CachedPage {
  readonly bytes: Uint8Array;
  /** The page is valid until a key from `start` to `end` changes after `revision` of the key index. */
  readonly start: string;
  readonly end: string;
  readonly revision: number;
}

/** The size of one generation of the cache. It holds up to two generations. */
const generationBytes = 2 * 2 ** 20;
const pageOverhead = 500;

export class PageCache {
  readonly #pages = new LruCache<string, CachedPage>(generationBytes, generationBytes / 4);
  #owners = 0;

  /** Returns a new prefix for cache keys. Each leader takes one, so that it never gets another leader's pages. */
  nextOwner(): number {
    this.#owners += 1;
    return this.#owners;
  }

  get(name: string): CachedPage | undefined {
    return this.#pages.get(name);
  }

  set(name: string, page: CachedPage): void {
    this.#pages.set(name, page, page.bytes.length + 4 * name.length + pageOverhead);
  }
}
