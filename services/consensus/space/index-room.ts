/**
 * Refuses new keys while an ensemble's index is nearly at its limit, at which a new key would fail the store. Every
 * member has the same keys, so the leader's own index decides.
 */
import { maxIndexBytes } from "../../storage/index/rows.ts";
import { noSpace, type Result } from "../leader/results.ts";
import type { PeerObjects } from "../objects.ts";

/** The rest of the limit is left for the unused ends of pages, and for the rows of locks, deletions and counters' receipts, which are never refused. */
export const fullIndexBytes = (15 / 16) * maxIndexBytes;

const indexFull = noSpace(
  `the index of the ensemble has reached ${fullIndexBytes / 2 ** 30} GiB, so it takes no new keys: delete keys, or spread them over a keyspace`,
);

/** Returns the refusal of a write that would add this key to a full index, or null. */
export function refuseNewKey(objects: Pick<PeerObjects, "rowBytes" | "leaf">, key: string): Result | null {
  return objects.rowBytes() >= fullIndexBytes && objects.leaf(key).kind === "absent" ? indexFull : null;
}
