/**
 * The inner pages of a tree. Each has `treeWidth` hashes. The pages of the lowest level are assembled from the hashes of
 * their segments whenever they are needed. The higher ones stay in memory, and take at most 1.1 MB. A change of a
 * segment reaches them only when `refresh` is called.
 */
import { hashBytes } from "#protocol/consensus/object";
import { type InnerPage, treeHeight, treeWidth } from "#protocol/consensus/tree";
import { copyBytes } from "../objects/bytes.ts";
import { hashInto, isZero } from "./hashes.ts";
import { pageNumber, parentOf, slotOf } from "./shape.ts";

const lowest = treeHeight - 1;
const pageBytes = treeWidth * hashBytes;
/** The memory of a page, with an estimate for its objects on the heap. */
const pageMemoryBytes = pageBytes + 200;
const emptyPage = Buffer.alloc(pageBytes);
const assembled = Buffer.alloc(pageBytes);
const assembledView = new DataView(assembled.buffer, assembled.byteOffset, pageBytes);

export class InnerPages {
  readonly #assemble: (index: number, target: DataView) => void;
  /** The pages above the lowest level that are not empty, by page number (shape.ts). */
  readonly #pages = new Map<number, Buffer>();
  /** The outdated hashes of the lowest pages: for the index of each parent page, a bit mask of its slots. */
  readonly #stale = new Map<number, number>();
  readonly #top = new Uint8Array(hashBytes);

  /** @param assemble writes a page of the lowest level. */
  constructor(assemble: (index: number, target: DataView) => void) {
    this.#assemble = assemble;
  }

  get allocatedBytes(): number {
    return this.#pages.size * pageMemoryBytes;
  }

  /** Estimates the memory that the pages of a tree with this many keys take after a `refresh`. */
  static bytesFor(keys: number): number {
    return Math.min(keys, treeWidth ** (lowest - 1)) * pageMemoryBytes;
  }

  /** Marks a page of the lowest level as changed. */
  touch(index: number): void {
    const mask = this.#stale.get(parentOf(index)) ?? 0;
    if ((mask & (1 << slotOf(index))) === 0) this.#stale.set(parentOf(index), mask | (1 << slotOf(index)));
  }

  /** The number of pages that `refresh` has to visit on the level above the lowest. */
  get stalePages(): number {
    return this.#stale.size;
  }

  /** Returns a copy of the top hash. It is all zeros only for the empty tree. */
  topHash(): Uint8Array {
    this.refresh();
    return this.#top.slice();
  }

  /** Returns a page in the form that other peers get. */
  read(level: number, index: number): InnerPage {
    if (level < lowest) this.refresh();
    return compactPage(this.#page(level, index));
  }

  /** Recomputes the hashes above the changed pages. @param limit the most `stalePages` to visit. The oldest come first. */
  refresh(limit = Infinity): void {
    let indices = new Set<number>();
    for (const [parent, mask] of this.#stale) {
      if (indices.size === limit) break;
      for (let slot = 0; slot < treeWidth; slot++)
        if ((mask & (1 << slot)) !== 0) this.#hashIntoParent(lowest, parent * treeWidth + slot);
      this.#stale.delete(parent);
      indices.add(parent);
    }
    for (let level = lowest - 1; level >= 0; level--) {
      for (const index of indices) this.#hashIntoParent(level, index);
      indices = new Set([...indices].map(parentOf));
    }
  }

  #page(level: number, index: number): Buffer {
    if (level < lowest) return this.#pages.get(pageNumber(level, index)) ?? emptyPage;
    this.#assemble(index, assembledView);
    return assembled;
  }

  #hashIntoParent(level: number, index: number): void {
    const page = this.#page(level, index);
    let [target, at]: [Uint8Array, number] = [this.#top, 0];
    if (level > 0) {
      const parent = pageNumber(level - 1, parentOf(index));
      if (!this.#pages.has(parent)) this.#pages.set(parent, Buffer.alloc(pageBytes));
      [target, at] = [this.#pages.get(parent) as Buffer, slotOf(index) * hashBytes];
    }
    if (!page.equals(emptyPage)) return hashInto(page, target, at);
    if (level < lowest) this.#pages.delete(pageNumber(level, index));
    return void target.fill(0, at, at + hashBytes);
  }
}

/** Encodes a page as an `InnerPage` (protocol/consensus/tree.ts). */
function compactPage(page: Buffer): Uint8Array {
  let mask = 0;
  let count = 0;
  for (let child = 0; child < treeWidth; child++) {
    if (isZero(page, child * hashBytes)) continue;
    mask |= 1 << child;
    count += 1;
  }
  if (count === 0) return new Uint8Array(0);
  const compact = new Uint8Array(2 + count * hashBytes);
  compact[0] = mask >> 8;
  compact[1] = mask & 255;
  let at = 2;
  for (let child = 0; child < treeWidth; child++) {
    if ((mask & (1 << child)) === 0) continue;
    copyBytes(page, child * hashBytes, (child + 1) * hashBytes, compact, at);
    at += hashBytes;
  }
  return compact;
}
