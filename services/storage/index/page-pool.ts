/**
 * Allocates the pages of a store's indexes in such a way that freed memory returns to the system.
 *
 * `malloc` keeps small blocks that were freed, but maps a block above 32 MiB by itself, and unmaps it again. So pages
 * are cut from slabs of that size, of which only the written part takes memory. The pool has no gaps: its last page
 * moves into the place of a freed one.
 */
import { invariant } from "#common/errors";

export const pageBytes = 65_536;
const slabPages = 513;
/** The first pages are allocated singly, so that a small store needs no slab. */
const singlePages = 32;

export interface PooledPage {
  bytes: Buffer;
  position: number;
  /** Tells the owner that the page's content is in these bytes now. */
  moved(bytes: Buffer): void;
}

interface Slab {
  readonly bytes: Buffer;
  writtenPages: number;
}

/** Empty slabs are used again until they are collected, so an index that replaces another takes no further memory. */
const emptySlabs: WeakRef<Slab>[] = [];

function takeSlab(): Slab {
  while (emptySlabs.length > 0) {
    const slab = emptySlabs.pop()?.deref();
    if (slab !== undefined) return slab;
  }
  return { bytes: Buffer.allocUnsafeSlow(slabPages * pageBytes), writtenPages: 0 };
}

export class PagePool {
  readonly #pages: PooledPage[] = [];
  readonly #slabs: Slab[] = [];

  /** The memory that freed pages still take, and that the next pages will use. */
  get spareBytes(): number {
    const writtenPages = this.#slabs.reduce((sum, slab) => sum + slab.writtenPages, 0);
    return pageBytes * (writtenPages - Math.max(0, this.#pages.length - singlePages));
  }

  /** Returns a page with arbitrary content. */
  allocate(moved: PooledPage["moved"]): PooledPage {
    const position = this.#pages.length;
    const bytes = position < singlePages ? Buffer.alloc(pageBytes) : this.#cut((position - singlePages) % slabPages);
    const page = { bytes, position, moved };
    this.#pages.push(page);
    return page;
  }

  free(page: PooledPage): void {
    invariant(this.#pages[page.position] === page, "a page is freed once");
    const last = this.#pages.pop() as PooledPage;
    const isFirstOfSlab = last.position >= singlePages && (last.position - singlePages) % slabPages === 0;
    if (last !== page) {
      page.bytes.set(last.bytes);
      last.bytes = page.bytes;
      last.position = page.position;
      this.#pages[last.position] = last;
      last.moved(last.bytes);
    }
    if (isFirstOfSlab) emptySlabs.push(new WeakRef(this.#slabs.pop() as Slab));
  }

  #cut(slot: number): Buffer {
    if (slot === 0) this.#slabs.push(takeSlab());
    const slab = this.#slabs.at(-1) as Slab;
    slab.writtenPages = Math.max(slab.writtenPages, slot + 1);
    return slab.bytes.subarray(slot * pageBytes, (slot + 1) * pageBytes);
  }
}
