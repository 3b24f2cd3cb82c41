/** Indexes without a store around them. */
import type { LeafEntry } from "#protocol/consensus/object";
import { EnsembleIndex } from "#services/storage/index/ensemble-index";
import { StoreUsage } from "#services/storage/index/usage";
import { contentHash } from "#services/storage/objects/content-hash";
import type { RecordPlace } from "#services/storage/objects/object-codec";

export function entryOf(key: string, seq = 1, text: string | null = "v", epoch = 1): LeafEntry {
  return { key, ballot: { epoch, seq }, hash: contentHash(key, String(seq), text === null ? null : Buffer.from(text)) };
}

export const somePlace: RecordPlace = { file: 1, offset: 36, length: 50, valueBytes: 10, isLarge: false };

export const insert = (index: EnsembleIndex, entry: LeafEntry): void => index.put(entry, somePlace);

export function indexOf(entries: Iterable<LeafEntry>, usage = new StoreUsage()): EnsembleIndex {
  const index = new EnsembleIndex("a", usage);
  for (const entry of entries) insert(index, entry);
  return index;
}

/** A key whose order is that of its number. */
export const keyOf = (n: number): string => `k${String(n).padStart(6, "0")}`;
