/** Returns the memory of removed keys, by moving the other rows of their pages together. */
import type { EnsembleIndex } from "./ensemble-index.ts";

/** A step evacuates this many pages of rows, or hashes this many pages of the tree, in a few milliseconds. */
const rowPagesPerStep = 4;
const treePagesPerStep = 64;

/** An index is packed when its freed rows exceed both limits. */
export interface Slack {
  readonly bytes: number;
  /** The share of the rows in use. A packing may move all of those, so this bounds the moves for each removal. */
  readonly share: number;
}

export function isSparse({ rows }: EnsembleIndex, slack: Slack): boolean {
  return rows.freedBytes > Math.max(slack.bytes, slack.share * rows.usedBytes);
}

/** Packs an index, which may be read and written during each `pause`. It needs one further page meanwhile. */
export async function pack(index: EnsembleIndex, pause: () => Promise<void>): Promise<void> {
  const { rows, table, pages } = index;
  for (const [done, page] of rows.retireSparsePages().entries()) {
    if (done > 0 && done % rowPagesPerStep === 0) await pause();
    index.evacuate(page);
  }
  table.shrink();
  if (index.memoryBytes <= 2 * index.neededBytes) return;
  // Only hashing drops the pages of the tree that have become empty.
  for (let left = pages.stalePages; left > treePagesPerStep; left -= treePagesPerStep) {
    pages.refresh(treePagesPerStep);
    await pause();
  }
}
