/**
 * Refuses new keys while memory is full, or an ensemble's index is nearly at its limit, at which a new key would fail
 * the store. Every member has the same keys, so for that limit the leader's own index decides.
 */
import type { Views } from "#protocol/consensus/fact";
import { maxIndexBytes } from "../../storage/index/rows.ts";
import { noSpace, type Result, unavailable } from "../leader/results.ts";
import type { LeaderPorts } from "../leader/leader-ports.ts";

/** The rest of the limit is left for the unused ends of pages, and for the rows of locks, deletions and counters' receipts, which are never refused. */
export const fullIndexBytes = (15 / 16) * maxIndexBytes;

const indexFull = noSpace(
  `the index of the ensemble has reached ${fullIndexBytes / 2 ** 30} GiB, so it takes no new keys: delete keys, or spread them over a keyspace`,
);

const awaitsCopy = unavailable(
  "the memory is full, and the deletion of an absent key needs some until a quorum has copied the leader; ask again",
);

/**
 * Whether a deletion is answered like a read, because its key is absent and a member has no memory for a tombstone.
 * Until a quorum has copied the leader, the tombstone is needed to override a write of an earlier epoch (PROTOCOL R24).
 */
export function omitsTombstone(
  { objects, keyRoom, chart }: Pick<LeaderPorts, "objects" | "keyRoom" | "chart">,
  views: Views,
  key: string,
): boolean {
  return keyRoom?.hasFullMemory(views) === true && objects.leaf(key).kind === "absent" && chart.isCopied();
}

/**
 * Returns the refusal of a write that would add this key, or null.
 * @param isDeletion the write is a tombstone. That of an absent key takes memory too, until it is reaped.
 */
export function refuseNewKey(
  { objects, keyRoom }: Pick<LeaderPorts, "objects" | "keyRoom">,
  views: Views,
  key: string,
  isDeletion = false,
): Result | null {
  const isIndexFull = !isDeletion && objects.rowBytes() >= fullIndexBytes;
  if (!isIndexFull && keyRoom?.isMemoryShort !== true) return null;
  if (objects.leaf(key).kind !== "absent") return null;
  if (isIndexFull) return indexFull;
  const refusal = keyRoom?.admitKey(views, key, isDeletion ? "rewrites" : "grows") ?? null;
  return isDeletion && refusal?.noSpace === true ? awaitsCopy : refusal;
}
