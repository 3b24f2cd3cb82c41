/**
 * The inner pages of a tree. Each has `treeWidth` hashes. The pages of the lowest level are assembled from the hashes of
 * their segments whenever they are needed. The higher ones stay in memory, and take at most 1.1 MB. A change of a
 * segment reaches them only when `refresh` is called.
 */
import { hashBytes } from "#machines/protocol/consensus/object";
import { type InnerPage, treeHeight, treeWidth } from "#machines/protocol/consensus/tree";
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
  /** The indices of the lowest pages whose hash in the parent page is out of date. */
  readonly #stale = new Set<number>();
  readonly #top = new Uint8Array(hashBytes);

  /** @param assemble writes a page of the lowest level. */
  constructor(assemble: (index: number, target: DataView) => void) {
    this.#assemble = assemble;
  }

  get allocatedBytes(): number {
    return this.#pages.size * pageMemoryBytes;
  }

  /** Marks a page of the lowest level as changed. */
  touch(index: number): void {
    this.#stale.add(index);
  }

  /** The number of lowest pages that have changed since their last refresh. */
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

  /** Recomputes the hashes above the changed pages. @param share a part of the tree, as the index of a page on level 2. */
  refresh(share?: number): void {
    if (this.#stale.size === 0) return;
    let indices: Iterable<number> = share === undefined ? this.#stale : this.#staleBelow(share);
    for (let level = lowest; level >= 0; level--) {
      const parents = new Set<number>();
      for (const index of indices) {
        this.#hashIntoParent(level, index);
        parents.add(parentOf(index));
      }
      indices = parents;
    }
    if (share === undefined) this.#stale.clear();
  }

  *#staleBelow(share: number): Generator<number> {
    const span = treeWidth ** (lowest - 2);
    for (let index = share * span; index < (share + 1) * span; index++) if (this.#stale.delete(index)) yield index;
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

/** The number of shares that `refresh` accepts. */
export const refreshShares = treeWidth ** 2;

/** Encodes a page as an `InnerPage` (machines/protocol/consensus/tree.ts). */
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
