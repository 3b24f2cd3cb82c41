/** Encodes the records that the database held up to format 5, whose layout services/storage/format-5/segments.ts describes. */
import type { LeafEntry } from "#protocol/consensus/object";
import { segmentKey } from "#services/storage/format-5/segments";
import { objectKeyOf, writeBallot } from "#services/storage/objects/object-codec";
import { segmentOf } from "#services/storage/tree/shape";

/** The keys of `MemoryDisk.records` for the ensemble `a`. */
export const names = {
  object: (key: string): string => objectKeyOf("a", key).toString("latin1"),
  segment: (key: string): string => segmentKey("a", segmentOf(key)).toString("latin1"),
};

/** Two keys of one segment, in their order. */
export const twins = ((): string[] => {
  const seen = new Map<number, string>();
  for (let n = 0; ; n += 1) {
    const before = seen.get(segmentOf(`t${n}`));
    if (before !== undefined) return [before, `t${n}`].sort();
    seen.set(segmentOf(`t${n}`), `t${n}`);
  }
})() as [string, string];

/** @param entries those of one segment, in key order. */
export function segmentContent(entries: readonly LeafEntry[]): Buffer {
  const index = Buffer.alloc(4);
  index.writeUInt32BE(segmentOf(entries[0]!.key));
  const encoded = entries.flatMap(({ key, ballot, hash }) => {
    const [keyBytes, ballotBytes] = [Buffer.from(key), Buffer.alloc(16)];
    writeBallot(ballotBytes, ballot, 0);
    return [Buffer.of(keyBytes.length >> 8, keyBytes.length), keyBytes, ballotBytes, hash];
  });
  return Buffer.concat([index, ...encoded]);
}
