/**
 * The ring divides the 160-bit SHA-1 space into equal partitions, each owned by a node. A key's preference list starts
 * at the partition after the one that contains its hash. Source: riak_core; riak_core "Quorum Requests".
 *
 * A ring is plain data, and part of the cluster state. The caller hashes the keys (services/ring/key-hash.ts).
 */
import { invariant } from "#common/errors";
import type { NodeName } from "../identifiers.ts";

export interface Ring {
  /** Incremented by each change, so the ring with the higher version is newer. */
  readonly version: number;
  /** The number of partitions: a power of two, fixed for the life of the cluster. */
  readonly partitions: number;
  /** The owner of each partition, by index. An empty string if the partition is unowned. */
  readonly owners: readonly NodeName[];
}

/** One entry of a preference list. */
export interface Placement {
  /** Index of the partition. */
  readonly partition: number;
  /** The node that currently serves the partition. */
  readonly node: NodeName;
  /** Whether `node` is a fallback for the partition's owner, which is down. */
  readonly fallback: boolean;
}

const minPartitions = 8;
export const maxPartitions = 1024;
export const defaultPartitions = 64;
/** The number of leading hash bits that are read. Two bytes are enough for the largest ring. */
const prefixBits = 16;
const ringTop = 2n ** 160n;
/** The ids by their share of the hash space, of which all rings together have `maxPartitions`. */
const partitionIds = new Map<number, string>();

export function isPartitionCount(count: number): boolean {
  return Number.isInteger(Math.log2(count)) && count >= minPartitions && count <= maxPartitions;
}

/** Returns a ring whose partitions are all unowned. */
export function emptyRing(partitions: number): Ring {
  invariant(isPartitionCount(partitions), `a ring of ${partitions} partitions`);
  return { version: 0, partitions, owners: Array.from({ length: partitions }, () => "") };
}

/** The partition's id as riak_core shows it: its start in the SHA-1 space, in decimal. */
export function partitionId(partitions: number, index: number): string {
  const share = index / partitions;
  let id = partitionIds.get(share);
  if (id === undefined) partitionIds.set(share, (id = String((BigInt(index) * ringTop) / BigInt(partitions))));
  return id;
}

/**
 * The first partition of a key's preference list: the one after the partition that contains the hash, also for a hash
 * on a boundary.
 */
export function firstPartition(hash: Uint8Array, partitions: number): number {
  const [high = 0, low = 0] = hash;
  const within = ((high << 8) | low) >>> (prefixBits - Math.log2(partitions));
  return (within + 1) % partitions;
}

/** The nodes that own at least one partition, sorted by name. */
export function ownersOf(ring: Ring): NodeName[] {
  return [...new Set(ring.owners)].filter((node) => node !== "").sort();
}

/**
 * Returns `n` partitions, walking the ring from `first`. A partition is skipped if its owner is already in the list,
 * until every node is in it. After that, nodes may repeat.
 */
export function primaryPartitions(ring: Ring, first: number, n: number): number[] {
  const { partitions, owners } = ring;
  invariant(n <= partitions, `${n} replicas in ${partitions} partitions`);
  const taken = new Set<number>();
  const round = new Set<NodeName>();
  const nodes = new Set(owners).size;
  while (taken.size < n) {
    for (let step = 0; step < partitions && taken.size < n; step += 1) {
      const partition = (first + step) % partitions;
      const owner = owners[partition] as NodeName;
      if (taken.has(partition) || round.has(owner)) continue;
      taken.add(partition);
      round.add(owner);
      if (round.size === nodes) round.clear();
    }
    round.clear();
  }
  return [...taken];
}

/**
 * Returns the vnodes of a key. A primary that is down is replaced by a fallback: the next live node on the ring,
 * preferably one that is not in the list yet. If no node is live, the owner stays in the list.
 */
export function preferenceList(
  ring: Ring,
  first: number,
  n: number,
  isDown: (node: NodeName) => boolean = () => false,
): Placement[] {
  const primaries = primaryPartitions(ring, first, n).map((partition) => ({
    partition,
    node: ring.owners[partition] as NodeName,
  }));
  const used = new Set(primaries.map(({ node }) => node));
  return primaries.map(({ partition, node }) => {
    const fallbackNode = isDown(node) ? fallbackFor(ring, partition, used, isDown) : undefined;
    if (fallbackNode !== undefined) used.add(fallbackNode);
    return { partition, node: fallbackNode ?? node, fallback: fallbackNode !== undefined };
  });
}

const ownersLists = new WeakMap<Ring, Map<number, readonly Placement[]>>();

/** The preference list while no node is down. Each ring remembers the last one of each partition. */
export function ownersList(ring: Ring, first: number, n: number): readonly Placement[] {
  let lists = ownersLists.get(ring);
  if (lists === undefined) ownersLists.set(ring, (lists = new Map()));
  let list = lists.get(first);
  if (list?.length !== n) lists.set(first, (list = preferenceList(ring, first, n)));
  return list;
}

/** The next live node after `partition`, preferably one that is not in `used`. Undefined if all nodes are down. */
export function fallbackFor(
  ring: Ring,
  partition: number,
  used: ReadonlySet<NodeName>,
  isDown: (node: NodeName) => boolean,
): NodeName | undefined {
  let repeated: NodeName | undefined;
  for (let step = 1; step < ring.partitions; step += 1) {
    const node = ring.owners[(partition + step) % ring.partitions] as NodeName;
    if (node === "" || isDown(node)) continue;
    if (!used.has(node)) return node;
    repeated ??= node;
  }
  return repeated;
}
