/**
 * The claim algorithm, which assigns the ring's partitions to nodes. Source: riak_core's claim.
 *
 * Its goals, in order of priority:
 * 1. Any `spacing` consecutive partitions are on distinct nodes, if that is possible with these nodes.
 * 2. Every node owns an equal share, within one partition if the spacing allows it.
 * 3. Few partitions move when nodes join or leave.
 *
 * A new ring consists of blocks that list all nodes in order. Some blocks are shortened, never below the spacing, so
 * that they fill the ring exactly. After a change, only the partitions of departed nodes and the shares of new nodes
 * move. If that breaks the spacing, a local search repairs it. The last resort is the new ring that is closest to the
 * old one.
 *
 * The algorithm is deterministic: the same ring and members give the same result on every node.
 */
import type { NodeName } from "../identifiers.ts";
import { ownersOf, type Ring } from "./ring.ts";

type Owners = NodeName[];

/** Whether `nodes` can own `partitions` in a circle so that `spacing` consecutive ones are always distinct. */
export function hasArrangement(nodes: number, partitions: number, spacing: number): boolean {
  return nodes >= spacing && Math.floor(partitions / spacing) * nodes >= partitions;
}

/**
 * Returns the ring in which exactly `members` (in any order) own the partitions, or the same object if nothing changes.
 */
export function claim(ring: Ring, members: readonly NodeName[], spacing: number): Ring {
  const nodes = [...new Set(members)].sort();
  // If the set of nodes is unchanged, keep the ring, even if a better arrangement exists.
  if (nodes.join() === ownersOf(ring).join()) return ring;
  const owners = nodes.length === 0 ? ring.owners.map(() => "") : claimed(ring.owners, nodes, spacing);
  if (owners.every((owner, index) => owner === ring.owners[index])) return ring;
  return { ...ring, version: ring.version + 1, owners };
}

/** Counts the pairs of partitions that have the same owner and are closer than `spacing`. */
export function conflictsOf(owners: readonly NodeName[], spacing: number): number {
  let conflicts = 0;
  for (let index = 0; index < owners.length; index += 1) {
    for (let step = 1; step < spacing; step += 1)
      if (owners[index] === owners[(index + step) % owners.length]) conflicts += 1;
  }
  return conflicts;
}

function claimed(before: readonly NodeName[], nodes: readonly NodeName[], spacing: number): Owners {
  const kept = before.map((owner) => (nodes.includes(owner) ? owner : ""));
  if (kept.every((owner) => owner === "")) return arranged(nodes, before.length, spacing);
  const plain = balanced(filled(kept, nodes, spacing), nodes, spacing);
  if (!hasArrangement(nodes.length, before.length, spacing)) return balanced(plain, nodes, 1);
  // An imbalance of up to a quarter of a share does not justify moving extra partitions.
  const tolerated = Math.max(2, Math.floor(before.length / nodes.length / 4));
  const isGood = (owners: Owners): boolean =>
    conflictsOf(owners, spacing) === 0 && spreadOf(owners, nodes) <= tolerated;
  if (isGood(plain)) return plain;
  const adjusted = (owners: Owners): Owners => balanced(repaired(owners, before, nodes, spacing), nodes, spacing);
  const fresh = closest(arranged(nodes, before.length, spacing), before, nodes);
  // Try three alternatives, and take the good one that moves the fewest partitions. The second alternative balances the
  // shares without regard to the spacing, so that its repair consists mostly of swaps.
  const rest = [adjusted(plain), adjusted(balanced(plain, nodes, 1)), fresh].filter(isGood);
  if (rest.length > 0) return rest.reduce((best, one) => (moved(one, before) < moved(best, before) ? one : best));
  return conflictsOf(plain, spacing) === 0 ? plain : fresh;
}

function spreadOf(owners: readonly NodeName[], nodes: readonly NodeName[]): number {
  const counts = [...countsOf(owners, nodes).values()];
  return Math.max(...counts) - Math.min(...counts);
}

function moved(owners: readonly NodeName[], before: readonly NodeName[]): number {
  return owners.filter((owner, index) => owner !== before[index]).length;
}

// ------------------------------------------------------------------------------------------------------------ new rings

function arranged(nodes: readonly NodeName[], partitions: number, spacing: number): Owners {
  if (!hasArrangement(nodes.length, partitions, spacing))
    return Array.from({ length: partitions }, (_, index) => nodes[index % nodes.length] as NodeName);
  const blocks = Math.ceil(partitions / nodes.length);
  const missing = blocks * nodes.length - partitions;
  const mixed = inBlocks(nodes, deficits(blocks, missing, nodes.length - spacing));
  if (conflictsOf(mixed, spacing) === 0) return balanced(mixed, nodes, spacing);
  // Fallback: make each block a prefix of the node list. A node's distance to its next partition is then the length of
  // a block.
  const even = Array.from({ length: blocks }, (_, block) => {
    const end = Math.floor(((block + 1) * partitions) / blocks);
    return nodes.slice(0, end - Math.floor((block * partitions) / blocks));
  }).flat();
  return balanced(even, nodes, spacing);
}

/** Returns how many nodes each block omits. There are as few short blocks as possible, and they are spread evenly. */
function deficits(blocks: number, missing: number, maxDeficit: number): number[] {
  const list = Array.from({ length: blocks }, () => 0);
  const short = missing === 0 ? 0 : Math.ceil(missing / maxDeficit);
  for (let nth = 0, left = missing; nth < short; nth += 1) {
    const deficit = Math.ceil(left / (short - nth));
    list[Math.floor(((nth + 1) * blocks) / short) - 1] = deficit;
    left -= deficit;
  }
  return list;
}

/**
 * Concatenates the blocks, each of which lists the nodes in order except for `leftOut[block]` of them. The omitted
 * nodes rotate, so that the shares stay even.
 */
function inBlocks(nodes: readonly NodeName[], leftOut: readonly number[]): Owners {
  let next = 0;
  return leftOut.flatMap((count) => {
    const out = new Set(Array.from({ length: count }, () => nodes[next++ % nodes.length]));
    return nodes.filter((node) => !out.has(node));
  });
}

/** Rotates an arrangement and permutes its nodes, so that as many partitions as possible keep their owner. */
function closest(owners: readonly NodeName[], before: readonly NodeName[], nodes: readonly NodeName[]): Owners {
  const size = owners.length;
  let best: Owners = [...owners];
  for (let offset = 0; offset < size; offset += 1) {
    const rotated = owners.map((_, index) => owners[(index + offset) % size] as NodeName);
    const renamed = rename(rotated, before, nodes);
    if (moved(renamed, before) < moved(best, before)) best = renamed;
  }
  return best;
}

/** Greedily replaces each node of `owners` with the node of `before` that it overlaps most. */
function rename(owners: readonly NodeName[], before: readonly NodeName[], nodes: readonly NodeName[]): Owners {
  const overlaps = new Map<string, number>();
  owners.forEach((owner, index) => {
    const pair = `${owner} ${before[index]}`;
    overlaps.set(pair, (overlaps.get(pair) ?? 0) + 1);
  });
  const pairs = nodes.flatMap((from) => nodes.map((to) => ({ from, to, count: overlaps.get(`${from} ${to}`) ?? 0 })));
  pairs.sort((one, other) => other.count - one.count);
  const names = new Map<NodeName, NodeName>();
  const given = new Set<NodeName>();
  for (const { from, to } of pairs) {
    if (names.has(from) || given.has(to)) continue;
    names.set(from, to);
    given.add(to);
  }
  return owners.map((owner) => names.get(owner) as NodeName);
}

// -------------------------------------------------------------------------------------------------------------- changes

function countsOf(owners: readonly NodeName[], nodes: readonly NodeName[]): Map<NodeName, number> {
  const counts = new Map(nodes.map((node) => [node, 0]));
  for (const owner of owners) if (owner !== "") counts.set(owner, (counts.get(owner) ?? 0) + 1);
  return counts;
}

/** Counts the other partitions closer than `spacing` to `index` that `node` owns. */
function nearby(owners: readonly NodeName[], index: number, node: NodeName, spacing: number): number {
  const size = owners.length;
  let found = 0;
  for (let step = 1; step < spacing; step += 1) {
    if (owners[(index + step) % size] === node) found += 1;
    if (owners[(index - step + size) % size] === node) found += 1;
  }
  return found;
}

/** Assigns each unowned partition to the node with the fewest partitions, preferring nodes that keep the spacing. */
function filled(kept: readonly NodeName[], nodes: readonly NodeName[], spacing: number): Owners {
  const owners = [...kept];
  const counts = countsOf(owners, nodes);
  owners.forEach((owner, index) => {
    if (owner !== "") return;
    const cost = (node: NodeName): number =>
      nearby(owners, index, node, spacing) * owners.length + (counts.get(node) ?? 0);
    const node = nodes.reduce((best, one) => (cost(one) < cost(best) ? one : best));
    owners[index] = node;
    counts.set(node, (counts.get(node) ?? 0) + 1);
  });
  return owners;
}

/**
 * Moves partitions from nodes with many to nodes with few, as long as the spacing does not get worse. A move is direct,
 * or goes through a third node that takes one partition and gives up another.
 */
function balanced(owners: readonly NodeName[], nodes: readonly NodeName[], spacing: number): Owners {
  const result = [...owners];
  const counts = countsOf(result, nodes);
  const count = (node: NodeName): number => counts.get(node) ?? 0;
  const give = (from: NodeName, to: NodeName): number => {
    const index = result.findIndex((owner, at) => owner === from && isBetter(result, at, to, spacing));
    if (index === -1) return -1;
    result[index] = to;
    return index;
  };
  const giveThrough = (from: NodeName, to: NodeName): boolean =>
    nodes.some((between) => {
      if (between === from || between === to) return false;
      const index = give(from, between);
      if (index === -1) return false;
      if (give(between, to) !== -1) return true;
      result[index] = from;
      return false;
    });
  const moveOne = (isDirect: boolean): boolean => {
    const order = [...nodes].sort((one, other) => count(one) - count(other));
    for (const to of order) {
      for (const from of [...order].reverse()) {
        if (count(from) - count(to) < 2) break;
        if (isDirect ? give(from, to) === -1 : !giveThrough(from, to)) continue;
        counts.set(from, count(from) - 1);
        counts.set(to, count(to) + 1);
        return true;
      }
    }
    return false;
  };
  while (moveOne(true) || moveOne(false));
  return result;
}

function isBetter(owners: readonly NodeName[], index: number, to: NodeName, spacing: number): boolean {
  return nearby(owners, index, to, spacing) <= (nearby(owners, index, owners[index] as NodeName, spacing) > 0 ? 1 : 0);
}

/** The maximum number of steps of the local search. Each step examines every partition once. */
const repairSteps = 400;

/**
 * Repairs spacing conflicts by local search. Each step reassigns one partition or swaps two, choosing the change that
 * removes the most conflicts and then moves the least. Steps without a gain escape local minima. Returns the best
 * arrangement found.
 */
function repaired(
  owners: readonly NodeName[],
  before: readonly NodeName[],
  nodes: readonly NodeName[],
  spacing: number,
): Owners {
  const now = [...owners];
  let best: Owners = [...owners];
  let fewest = conflictsOf(best, spacing);
  let seed = 1;
  for (let step = 0; step < repairSteps && fewest > 0; step += 1) {
    const bad = now.flatMap((owner, index) => (nearby(now, index, owner, spacing) > 0 ? [index] : []));
    seed = (seed * 48_271) % 2_147_483_647;
    const index = bad[seed % bad.length] as number;
    change(now, before, nodes, spacing, index, seed);
    const conflicts = conflictsOf(now, spacing);
    if (conflicts >= fewest) continue;
    fewest = conflicts;
    best = [...now];
  }
  return best;
}

/** Applies the best reassignment or swap of the partition `index`, in place. */
function change(
  now: Owners,
  before: readonly NodeName[],
  nodes: readonly NodeName[],
  spacing: number,
  index: number,
  seed: number,
): void {
  const owner = now[index] as NodeName;
  const cost = (at: number): number =>
    nearby(now, at, now[at] as NodeName, spacing) * 4 + (now[at] === before[at] ? 0 : 1);
  let chosen: (() => void) | undefined;
  let bestDelta = Number.POSITIVE_INFINITY;
  const consider = (delta: number, make: () => void): void => {
    if (delta > bestDelta || (delta === bestDelta && seed % 2 === 0)) return;
    bestDelta = delta;
    chosen = make;
  };
  const mine = cost(index);
  for (const node of nodes) {
    if (node === owner) continue;
    now[index] = node;
    consider(cost(index) - mine + 2, () => void (now[index] = node));
    now[index] = owner;
  }
  for (let other = 0; other < now.length; other += 1) {
    const theirs = now[other] as NodeName;
    if (theirs === owner) continue;
    const was = mine + cost(other);
    now[index] = theirs;
    now[other] = owner;
    const delta = cost(index) + cost(other) - was;
    now[index] = owner;
    now[other] = theirs;
    consider(delta, () => {
      now[index] = theirs;
      now[other] = owner;
    });
  }
  chosen?.();
}
