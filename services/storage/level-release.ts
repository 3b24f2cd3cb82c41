/** Frees the space that an ensemble with an empty tree still takes in LevelDB. */
import type { EnsembleName } from "#machines/protocol/identifiers";
import type { Db } from "./level-db.ts";
import { recordLists } from "./level-scan.ts";
import { sizeKeyOf } from "./level-sizes.ts";
import { objectRange } from "./object-codec.ts";
import { nodeKind, rangeOf, segmentKind, treePrefix } from "./tree/records.ts";

/** The methods of classic-level that the type `Level` does not declare, because browsers lack them. */
interface Compactable {
  approximateSize(start: Buffer, end: Buffer): Promise<number>;
  compactRange(start: Buffer, end: Buffer): Promise<void>;
}

export interface ReleasePorts {
  readonly db: Db;
  /** False once the store closes, or the ensemble is in use again. */
  isUnused(): boolean;
  /** Runs `write` between two commits. */
  serialize(write: () => Promise<void>): Promise<void>;
}

/**
 * Deletes the ensemble's remaining records, and compacts its key ranges. Besides inner pages, only damage leaves records outside the tree.
 * @param hasRemoved objects were just removed. They may be in LevelDB's log only, which `approximateSize` does not count.
 */
export async function releaseRecords(ports: ReleasePorts, ensemble: EnsembleName, hasRemoved: boolean): Promise<void> {
  const { db, isUnused, serialize } = ports;
  const tables = db as Db & Compactable;
  const remove = (keys: readonly Buffer[]): Promise<void> =>
    serialize(async () => (isUnused() ? db.batch(keys.map((key) => ({ type: "del", key }))) : undefined));
  const ranges = [
    objectRange(ensemble),
    rangeOf(treePrefix(segmentKind, ensemble)),
    rangeOf(treePrefix(nodeKind, ensemble)),
  ];
  await remove([sizeKeyOf(ensemble)]);
  for (const { gte, lt } of ranges) {
    for await (const list of recordLists(db, { gte, lt })) {
      await remove(list.map(([key]) => key));
      if (!isUnused()) return;
    }
    if (!isUnused()) return;
    if (!hasRemoved && (await tables.approximateSize(gte, lt)) === 0) continue;
    await tables.compactRange(gte, lt);
    // LevelDB rewrites a table of the deepest level only to merge another one into it. Two deletions that span the range provide that table.
    await remove([gte, Buffer.concat([gte, Buffer.from([0xff, 0xff, 0xff, 0xff, 0xff])])]);
    if (isUnused()) await tables.compactRange(gte, lt);
  }
}
