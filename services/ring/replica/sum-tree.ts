/**
 * The hash tree over a node's entries, in memory. Its leaves are segments, and 16 segments form a block. Each has the
 * sum of its entries' hashes, so a write updates the tree without reading its neighbours. Keys with different numbers
 * of replicas have different owners, and so separate blocks.
 */
import { hashBytes } from "#protocol/consensus/object";
import { maxPartitions } from "#protocol/ring/ring";
import { ringSegments, type Span } from "#protocol/ring/ring-transfer";
import type { VnodeEntry } from "#protocol/ring/vnode-store";
import { hashInto, Sum } from "../../storage/tree/hashes.ts";
import { defaultReplicas } from "./layout.ts";

/** A block is the range of one partition in the largest ring. */
export const blockSegments = ringSegments / maxPartitions;

interface Summary {
  readonly sum: Sum;
  entries: number;
}

export interface Block extends Summary {
  /** The block's first segment. */
  readonly from: number;
  readonly n: number;
  tombstones: number;
  /** No tombstone of the block has an older stamp. */
  oldestTombstoneMs: number;
  /** The tree's count of `changes` when an entry was last added, or the block was touched. */
  changedAt: number;
  readonly segments: Map<number, Summary>;
}

/** What vnode-codec.ts and LevelDB add to each entry. */
const recordOverheadBytes = 36;
const entryHash = new Uint8Array(hashBytes);

export class SumTree {
  /** Counts the entries that were ever added, and the blocks that were touched. */
  changes = 0;
  /** The size of the records of all entries. */
  bytes = 0;
  /** The blocks that have entries, by first segment. */
  readonly #blocks = new Map<number, Block[]>();
  /** All blocks as one list, until a block is added or removed. Each status request reads it. */
  #listed: readonly Block[] | undefined;

  get isEmpty(): boolean {
    return this.#blocks.size === 0;
  }

  /** Adds an entry, or with a `sign` of -1 removes it. */
  count(segment: number, key: string, { value, stamp, n = defaultReplicas }: VnodeEntry, sign: 1 | -1): void {
    hashInto(Buffer.from(`${stamp.ms} ${stamp.count} ${stamp.writer} ${n} ${key}`, "latin1"), entryHash);
    const block = this.#blockOf(segment, n);
    let leaf = block.segments.get(segment);
    if (leaf === undefined) block.segments.set(segment, (leaf = { sum: new Sum(), entries: 0 }));
    for (const summary of [block, leaf]) {
      summary.entries += sign;
      if (sign > 0) summary.sum.add(entryHash, 0);
      else summary.sum.subtract(entryHash, 0);
    }
    this.bytes += sign * (recordOverheadBytes + key.length + stamp.writer.length + (value?.length ?? 0));
    if (value === null) {
      block.tombstones += sign;
      block.oldestTombstoneMs = block.tombstones === 0 ? Infinity : Math.min(block.oldestTombstoneMs, stamp.ms);
    }
    if (sign > 0) block.changedAt = this.changes += 1;
    if (leaf.entries === 0) block.segments.delete(segment);
    if (block.entries > 0) return;
    this.#listed = undefined;
    const others = this.#blocks.get(block.from)?.filter((one) => one !== block) ?? [];
    if (others.length === 0) this.#blocks.delete(block.from);
    else this.#blocks.set(block.from, others);
  }

  /** Makes blocks count as changed. */
  touch(matches: (block: Block) => boolean): void {
    for (const block of this.blocks()) if (matches(block)) block.changedAt = this.changes += 1;
  }

  blocks(): readonly Block[] {
    return (this.#listed ??= [...this.#blocks.values()].flat());
  }

  /** The blocks that overlap the span. */
  blocksIn({ from, to, minN }: Span): Block[] {
    const found: Block[] = [];
    for (let first = from - (from % blockSegments); first < to; first += blockSegments)
      for (const block of this.#blocks.get(first) ?? []) if (block.n >= minN) found.push(block);
    return found;
  }

  sumOf(span: Span): Uint8Array {
    const total = new Sum();
    for (const { sum } of this.#summariesIn(span)) total.addSum(sum);
    return total.toBytes();
  }

  entriesIn(span: Span): number {
    return this.#summariesIn(span).reduce((total, { entries }) => total + entries, 0);
  }

  /** The blocks that the span covers, and the segments of those that it only overlaps. */
  #summariesIn(span: Span): Summary[] {
    const found: Summary[] = [];
    for (const block of this.blocksIn(span)) {
      const from = Math.max(span.from, block.from);
      const to = Math.min(span.to, block.from + blockSegments);
      if (to - from === blockSegments) found.push(block);
      else
        for (let segment = from; segment < to; segment += 1) {
          const leaf = block.segments.get(segment);
          if (leaf !== undefined) found.push(leaf);
        }
    }
    return found;
  }

  #blockOf(segment: number, n: number): Block {
    const from = segment - (segment % blockSegments);
    const blocks = this.#blocks.get(from) ?? [];
    let block = blocks.find((one) => one.n === n);
    if (block === undefined) {
      block = {
        from,
        n,
        sum: new Sum(),
        entries: 0,
        tombstones: 0,
        oldestTombstoneMs: Infinity,
        changedAt: 0,
        segments: new Map(),
      };
      this.#blocks.set(from, [...blocks, block]);
      this.#listed = undefined;
    }
    return block;
  }
}
