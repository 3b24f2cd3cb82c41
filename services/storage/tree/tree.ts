/**
 * The Merkle tree over the objects of one peer. It detects objects that the store has lost or changed, and lets two peers find their differences
 * without listing all keys. Source: riak_ensemble "Peer trees", `synctree`.
 *
 * Reads and changes are synchronous, and do no I/O except reads of single pages. Every access verifies the hashes from the top of the tree down to
 * the segment. An inner page is verified once, when it is loaded, and then stays in memory. A segment, even a cached one, is checked against the hash
 * in its parent page on each read. So a key is reported as absent only if the tree proves that.
 *
 * A changed segment stays in memory until its checkpoint is durable (`takeSegmentWrites`, `markDurable`). Its hash is written to its parent page at once,
 * and higher pages are updated on demand (`topHash`, `readPages`). Inner pages are written when the store closes (`takeNodeWrites`).
 *
 * A change is never applied to a damaged segment, because the new hash would make the damage look valid. The segment is "given up" instead: it is
 * stored as a zero-length record, and stays damaged until `drop` clears it.
 */
import { invariant } from "#common/errors";
import { hashBytes, type LeafEntry } from "#machines/protocol/consensus/object";
import { isBytes } from "#common/realms";
import {
  type InnerPage,
  type SegmentPage,
  treeHeight,
  type TreeDamage,
  type TreeRead,
  treeWidth,
} from "#machines/protocol/consensus/tree";
import { TreeBuilder } from "./builder.ts";
import { hashInto, isHashAt, isZero, Sum, zeroHash } from "./hashes.ts";
import { compactPage, InnerPages, verifyPage } from "./inner-pages.ts";
import type { NodeWrite, PageRead, SegmentWrite, TreePages } from "./pages.ts";
import { PendingSegments } from "./pending-segments.ts";
import { decodeSegment, findEntry, hasEntry, withEntry, withoutEntry } from "./segment.ts";
import { parentOf, segmentOf, slotOf } from "./shape.ts";

export type Lookup =
  | { readonly kind: "found"; readonly entry: LeafEntry }
  | { readonly kind: "absent" }
  | ({ readonly kind: "damaged" } & TreeDamage);

/** The segment writes for one batch, and the token to pass to `markDurable`. */
export interface SegmentWrites {
  readonly token: number;
  readonly writes: readonly SegmentWrite[];
}

/** The state that a clean stop saves, and from which a tree resumes. */
export interface TreeState {
  readonly topHash: Uint8Array;
  readonly sum: Uint8Array;
}

/** The record that replaces a damaged segment when a write to it is attempted. It stays recognizable as damage, because no valid segment is empty. */
const givenUp = Buffer.alloc(0);
const absent: Lookup = { kind: "absent" };
/** A long walk yields to the event loop after this many segments or pages. */
const stepsPerPause = 256;

type Found<T> = T | undefined | TreeDamage;

function isDamage<T extends Uint8Array>(found: Found<T>): found is TreeDamage {
  return found !== undefined && !isBytes(found);
}

const scratchHash = new Uint8Array(hashBytes);

export class Tree {
  readonly #pages: TreePages;
  #inner: InnerPages;
  #sum: Sum;
  readonly #pending = new PendingSegments();
  /**
   * During a rebuild of the inner pages: the segments that were not durable at its start, or have changed since. The rebuild's scan may miss their
   * current content, so `endRehash` adds them again.
   */
  #journal: Set<number> | null = null;
  #rehashing: Promise<TreeDamage[]> | null = null;
  /** The inner pages were rebuilt in memory, so the stored ones are obsolete. */
  #isRebuilt = false;

  /** Creates an empty tree, or resumes from `state`. A resumed tree reads and verifies its pages on demand. */
  constructor(pages: TreePages, state?: TreeState) {
    this.#pages = pages;
    this.#inner = new InnerPages(state === undefined ? zeroHash : new Uint8Array(state.topHash));
    this.#sum = state === undefined ? new Sum() : Sum.from(state.sum);
  }

  // ---------------------------------------------------------------------------------------------------------- reading

  get(key: string): Lookup {
    return lookUp(this.#content(segmentOf(key)), key);
  }

  /**
   * Whether the tree has exactly this entry, whose key belongs to `segment`. False if the segment or a page above it is damaged; `get` reports such
   * damage.
   */
  contains(segment: number, entry: LeafEntry): boolean {
    const content = this.#content(segment);
    return content !== undefined && !isDamage(content) && hasEntry(content, entry);
  }

  /** Returns a copy of the top hash. It is all zeros only for the empty tree. */
  topHash(): Uint8Array {
    return new Uint8Array(this.#inner.refresh());
  }

  /** A copy of the running sum over all segments (`Sum` in hashes.ts). */
  get sum(): Uint8Array {
    return this.#sum.toBytes();
  }

  /** Whether any changed segment is not durable yet. */
  get hasUnsavedSegments(): boolean {
    return !this.#pending.isEmpty;
  }

  /** The number of inner pages in memory. */
  get loadedPages(): number {
    return this.#inner.size;
  }

  /** Reads inner pages for an exchange. */
  readPages(level: number, indices: readonly number[]): TreeRead<InnerPage> {
    this.#inner.refresh();
    const pages: InnerPage[] = [];
    for (const index of indices) {
      const page = this.#page(level, index);
      if (isDamage(page)) return { kind: "damaged", damage: page };
      pages.push(compactPage(page));
    }
    return { kind: "pages", pages };
  }

  /** Reads segments with all their entries for an exchange. */
  readSegments(indices: readonly number[]): TreeRead<SegmentPage> {
    const pages: SegmentPage[] = [];
    for (const index of indices) {
      const content = this.#content(index, "scan");
      if (isDamage(content)) return { kind: "damaged", damage: content };
      pages.push(decodeSegment(index, content));
    }
    return { kind: "pages", pages };
  }

  // --------------------------------------------------------------------------------------------------------- changing

  /** @returns the entry that was replaced. */
  insert(entry: LeafEntry): Lookup {
    return this.#change(entry.key, entry);
  }

  /** @returns the entry that was removed. */
  remove(key: string): Lookup {
    return this.#change(key, undefined);
  }

  /** Empties a segment, damaged or not. */
  drop(segment: number): void {
    this.#put(segment, undefined);
  }

  /** Returns the sum that the tree would have if these segments held exactly these entries. Does not change the tree. */
  sumWith(segments: Iterable<readonly [segment: number, entries: readonly LeafEntry[]]>): Uint8Array {
    const sum = Sum.from(this.sum);
    for (const [segment, entries] of segments) {
      const parentPage = this.#page(treeHeight - 1, parentOf(segment));
      if (parentPage !== undefined && !isDamage(parentPage)) sum.subtract(parentPage, slotOf(segment) * hashBytes);
      const content = entries.reduce<Buffer | undefined>((built, entry) => withEntry(built, segment, entry), undefined);
      if (content === undefined) continue;
      hashInto(content, scratchHash);
      sum.add(scratchHash, 0);
    }
    return sum.toBytes();
  }

  /** Returns the segments changed since the last call. The next checkpoint must write them. */
  takeSegmentWrites(): SegmentWrites {
    return this.#pending.take();
  }

  /** Called when the batch for `token` is durable. From then on, its segments are read from the store. */
  markDurable(token: number): void {
    const { cache } = this.#pages;
    this.#pending.release(token, (index, content) => {
      // Only a segment that was read from the store is worth a cache entry. Most new keys are not touched again soon.
      if (cache?.has(index) !== true) return;
      const page = this.#inner.get(treeHeight - 1, parentOf(index));
      if (content === null || content === givenUp || page === undefined) cache.delete(index);
      else cache.set(index, content, page, slotOf(index) * hashBytes);
    });
  }

  /**
   * Returns the inner pages that must be written. If `replacesAll` is true, all other stored inner pages must be
   * deleted.
   */
  takeNodeWrites(): { readonly replacesAll: boolean; readonly writes: Iterable<NodeWrite> } {
    const replacesAll = this.#isRebuilt;
    this.#isRebuilt = false;
    return { replacesAll, writes: this.#inner.takeUnsaved(replacesAll) };
  }

  // --------------------------------------------------------------------------------------- verifying and rebuilding

  /**
   * Yields every non-empty inner page and, if `segments` is true, every non-empty segment. `what` describes the damage,
   * or is undefined if there is none. The tree may change between two steps.
   */
  *walk(segments: boolean): Generator<{ level: number; index: number; what: string | undefined }> {
    this.#inner.refresh();
    const open: (readonly [level: number, index: number])[] = [[0, 0]];
    for (let next = open.pop(); next !== undefined; next = open.pop()) {
      const [level, index] = next;
      const page = level === treeHeight ? this.#content(index, "check") : this.#page(level, index);
      if (isDamage(page)) yield page;
      else if (page !== undefined) yield { level, index, what: undefined };
      if (isDamage(page) || page === undefined || level === treeHeight) continue;
      if (level === treeHeight - 1 && !segments) continue;
      for (let slot = treeWidth - 1; slot >= 0; slot--) {
        if (!isZero(page, slot * hashBytes)) open.push([level + 1, index * treeWidth + slot]);
      }
    }
  }

  /** Verifies the inner pages, and returns the damaged ones. @param limit the maximum number of pages to load. */
  async verifyUpper(limit = Infinity): Promise<TreeDamage[]> {
    this.#inner.refresh();
    const damages: TreeDamage[] = [];
    let steps = 0;
    for (const { level, index } of this.#inner.missing()) {
      const page = this.#page(level, index);
      if (isDamage(page)) damages.push(page);
      if (++steps >= limit) break;
      if (steps % stepsPerPause === 0) await this.#pages.pause();
    }
    return damages;
  }

  /** Verifies inner pages and segments, and returns the damaged ones. Does not descend below a damaged page. */
  async verify(): Promise<TreeDamage[]> {
    const damages: TreeDamage[] = [];
    let steps = 0;
    for (const { level, index, what } of this.walk(true)) {
      if (what !== undefined) damages.push({ level, index, what });
      if (++steps % stepsPerPause === 0) await this.#pages.pause();
    }
    return damages;
  }

  /** Rebuilds all inner pages from the segments. @returns the damaged segments, which stay damaged. */
  rehash(): Promise<TreeDamage[]> {
    this.#rehashing ??= this.#rehash().finally(() => {
      this.#rehashing = null;
    });
    return this.#rehashing;
  }

  async #rehash(): Promise<TreeDamage[]> {
    const builder = this.beginRehash();
    try {
      for await (const list of this.#pages.segments()) for (const { index, read } of list) builder.add(index, read);
    } catch (error) {
      this.#journal = null;
      throw error;
    }
    return this.endRehash(builder);
  }

  /** Starts a stepwise `rehash`. The caller adds every stored segment to the builder, then calls `endRehash`. */
  beginRehash(): TreeBuilder {
    invariant(this.#journal === null, "one rebuilding at a time");
    this.#journal = new Set(this.#pending.indices());
    return new TreeBuilder();
  }

  endRehash(builder: TreeBuilder): TreeDamage[] {
    for (const index of this.#journal ?? []) {
      const pending = this.#pending.get(index);
      builder.add(
        index,
        pending === undefined ? this.#pages.segment(index) : { ok: true, bytes: pending ?? undefined },
      );
    }
    this.#journal = null;
    const { inner, sum, damages } = builder.finish();
    this.#inner = inner;
    this.#sum = sum;
    this.#isRebuilt = true;
    return damages;
  }

  // -------------------------------------------------------------------------------------------------------- private

  /** Returns a verified inner page, undefined if the page is empty, or its damage. */
  #page(level: number, index: number): Found<Buffer> {
    const present = this.#inner.get(level, index);
    if (present !== undefined) return present;
    if (level > 0) {
      const parent = this.#page(level - 1, parentOf(index));
      if (parent === undefined || isDamage(parent)) return parent;
    }
    const { bytes, at } = this.#inner.expected(level, index);
    if (isZero(bytes, at)) return undefined;
    const what = verifyPage(this.#pages.node(level, index), bytes, at);
    if (typeof what === "string") return { level, index, what };
    return this.#inner.load(level, index, what);
  }

  /**
   * Returns a segment's verified content, undefined if the segment is empty, or its damage.
   * @param purpose `key` reads and fills the cache, `scan` only reads it, and `check` bypasses it.
   */
  #content(index: number, purpose: "key" | "scan" | "check" = "key"): Found<Buffer> {
    const pending = this.#pending.get(index);
    if (pending !== undefined) {
      if (pending !== givenUp) return pending ?? undefined;
      return { level: treeHeight, index, what: "the segment was given up when it was written to while damaged" };
    }
    const page = this.#page(treeHeight - 1, parentOf(index));
    if (page === undefined || isDamage(page)) return page;
    const at = slotOf(index) * hashBytes;
    if (isZero(page, at)) return undefined;
    const { cache } = this.#pages;
    const cached = purpose === "check" ? undefined : cache?.get(index, page, at);
    if (cached !== undefined) return cached;
    const content = verifySegment(this.#pages.segment(index), page, at);
    if (typeof content === "string") {
      cache?.delete(index);
      return { level: treeHeight, index, what: content };
    }
    if (purpose === "key") cache?.set(index, content, page, at);
    return content;
  }

  #change(key: string, entry: LeafEntry | undefined): Lookup {
    const index = segmentOf(key);
    const content = this.#content(index);
    if (isDamage(content)) this.#giveUp(index);
    else {
      const next = entry === undefined ? withoutEntry(content, key) : withEntry(content, index, entry);
      if (next !== content) this.#put(index, next);
    }
    return lookUp(content, key);
  }

  #put(index: number, content: Buffer | undefined): void {
    this.#setPending(index, content ?? null);
    const parentPage = this.#page(treeHeight - 1, parentOf(index));
    // Only `drop` gets here with a damaged page above the segment. That page cannot be updated, so a later `rehash` recomputes the hashes.
    if (isDamage(parentPage)) return;
    if (parentPage === undefined && content === undefined) return;
    const page = parentPage ?? this.#inner.make(treeHeight - 1, parentOf(index));
    const at = slotOf(index) * hashBytes;
    this.#sum.subtract(page, at);
    if (content === undefined) page.fill(0, at, at + hashBytes);
    else hashInto(content, page, at);
    this.#sum.add(page, at);
    this.#inner.touch(parentOf(index));
  }

  /** Replaces a damaged segment with the empty record `givenUp`. Its parent page keeps the old hash, so the segment stays damaged. */
  #giveUp(index: number): void {
    this.#setPending(index, givenUp);
  }

  #setPending(index: number, content: Buffer | null): void {
    this.#pending.set(index, content);
    this.#journal?.add(index);
  }
}

function lookUp(content: Found<Buffer>, key: string): Lookup {
  if (content === undefined) return absent;
  if (isDamage(content)) return { kind: "damaged", ...content };
  const entry = findEntry(content, key);
  return entry === undefined ? absent : { kind: "found", entry };
}

/** Returns the content if it has the expected hash (in `bytes` at `at`), and otherwise a description of the damage. */
function verifySegment(read: PageRead, bytes: Uint8Array, at: number): Buffer | string {
  if (!read.ok) return `the segment does not verify: ${read.what}`;
  if (read.bytes === undefined) return "the segment is missing from the store";
  hashInto(read.bytes, scratchHash);
  return isHashAt(scratchHash, bytes, at) ? read.bytes : "the segment is not the one that the page above it names";
}
