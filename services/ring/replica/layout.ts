/**
 * Where the ring's records lie in a node's store. The first 16 bits of a record's position select its kind:
 *
 *   0 to 1023       by partition: the entries of one vnode, as a cluster without the feature `ring-handoff` stores them
 *   1024 and above  by hash: the entries of one segment. The node has one copy of a key, for whichever vnode it answers
 *   65535           marks that describe the store
 */
import { hash } from "node:crypto";
import { maxPartitions } from "#protocol/ring/ring";
import { compareStamps } from "#protocol/ring/ring-stamp";
import { ringSegments } from "#protocol/ring/ring-transfer";
import { lossMark, type VnodeEntry, type VnodePosition } from "#protocol/ring/vnode-store";

/** Source: riak_core's default n_val. */
export const defaultReplicas = 3;

/** The store has this mark from the time that it keeps entries by hash. */
export const hashedMark: VnodePosition = { partition: lossMark.partition, key: "hashed" };
/** The store has this mark once it holds what the other nodes have for it. */
export const filledMark: VnodePosition = { partition: lossMark.partition, key: "filled" };

/** The leading bits of the SHA-1 that also chooses the key's partition. */
export function segmentOf(key: string): number {
  const digest = hash("sha1", Buffer.from(key, "latin1"), "binary");
  return Math.floor(((digest.charCodeAt(0) << 8) | digest.charCodeAt(1)) / (2 ** 16 / ringSegments));
}

export const slotOf = (segment: number): number => maxPartitions + segment;
export const segmentAt = (slot: number): number => slot - maxPartitions;

/**
 * Whether `offered` adds anything to `stored`. Stamp and number of replicas only grow, so all replicas converge in any
 * order of merges.
 */
export function adds(offered: Pick<VnodeEntry, "stamp" | "n">, stored: VnodeEntry | undefined): boolean {
  return stored === undefined || compareStamps(offered.stamp, stored.stamp) > 0 || (offered.n ?? 0) > (stored.n ?? 0);
}

export function merged(offered: VnodeEntry, stored: VnodeEntry | undefined): Required<VnodeEntry> {
  const { value, stamp } = stored === undefined || compareStamps(offered.stamp, stored.stamp) > 0 ? offered : stored;
  return { value, stamp, n: Math.max(offered.n ?? 0, stored?.n ?? 0) || defaultReplicas };
}
