/** The pages of lists that the leaders of one node have sent lately. Many clients list the same keys, above all after a failure. */
import { LruCache } from "../../storage/tree/lru-cache.ts";

export interface CachedPage {
  readonly bytes: Uint8Array;
  /** It is good until a key from `start` up to `end` changes after this revision of the index. */
  readonly start: string;
  readonly end: string;
  readonly revision: number;
}

/** The cache holds up to twice as much. */
const generationBytes = 2 * 2 ** 20;
const pageOverhead = 500;

export class PageCache {
  readonly #pages = new LruCache<string, CachedPage>(generationBytes, generationBytes / 4);
  #owners = 0;

  /** A number that begins the names of one leader's pages. */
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
