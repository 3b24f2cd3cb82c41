/**
 * Explains what the planner cannot do, and what it could not do after the next failure. `quorate cluster plan`, the
 * health status and the error of a removal all take their causes and remedies from here.
 */
import type { EnsembleName, NodeName } from "../identifiers.ts";
import type { Finding } from "./health.ts";
import type { Stall } from "./placement.ts";
import {
  fits,
  isDown,
  isFreeFor,
  isShort,
  isTarget,
  largestFirst,
  type Layout,
  massOutage,
  mayStart,
  type PlanEnsemble,
  type PlanNode,
} from "./planner.ts";
import { afterIndexing, afterWriting, bytesAbove, memoryAbove } from "./room.ts";
import { formatList } from "./root-operations.ts";

/** A list has at most this many findings of one kind, because a cluster can have thousands of ensembles. */
const maxOfKind = 20;

const namesOf = (items: readonly { readonly name: string }[]): string => formatList(items.map(({ name }) => name));

/** Returns the warnings about placement. */
export function placementWarnings(layout: Layout, stalls: readonly Stall[]): Finding[] {
  return [blockedRepairs(layout), stalledMoves(stalls), unabsorbedLosses(layout), zoneMajorities(layout)].flatMap(
    (findings) => findings.slice(0, maxOfKind),
  );
}

/** Returns the findings that explain why a plan leaves the nodes uneven. Health has them under the same kinds. */
export function spaceShortages({ nodes }: Layout): Finding[] {
  const short = nodes.filter((node) => isShort({ ...node, memory: undefined }));
  const low = nodes.filter((node) => isShort({ ...node, disk: undefined }));
  const ofMemory = `memory is short on ${namesOf(low)}, and replicas move only to nodes with ample room: add memory or a node, or delete keys`;
  const message = `space is short on ${namesOf(short)}, and replicas move only to nodes with ample room: add disk space or a node, or delete data`;
  return [
    ...(short.length === 0 ? [] : [{ kind: "disk-filling", message }]),
    ...(low.length === 0 ? [] : [{ kind: "memory-filling", message: ofMemory }]),
  ];
}

/** Returns why the ensemble cannot get a new member in place of `source`, with the remedy, or null if it can. */
export function obstacleTo({ nodes }: Layout, ensemble: PlanEnsemble, source: NodeName | null): string | null {
  const { members, complete, leader, leftOut } = ensemble;
  const awaited = formatList(members.filter((member) => !complete.includes(member) && member !== source));
  if (leader === null) {
    const down = nodes.filter((node) => isDown(node) && members.includes(node.name));
    return `there is no leader: ${down.length > 0 ? `start ${namesOf(down)}, or ` : ""}see quorate cluster recover`;
  }
  if (ensemble.isChanging) return null;
  const free = nodes.filter((node) => isFreeFor(ensemble, node));
  const target = free.find((node) => isTarget(node) && fits(ensemble, node, "repair"));
  const isDropped = free.length === 0 && nodes.some(({ name, isLeaving }) => name === source && isLeaving);
  if (target !== undefined || isDropped)
    return mayStart(ensemble, { add: target?.name ?? null, remove: source }, target)
      ? null
      : `a majority needs a complete copy on ${awaited}: start each such node, or give it room`;
  const down = free.filter(isDown);
  const up = free.filter((node) => !isDown(node));
  if (up.some(isTarget) && ensemble.bytes === undefined) return "the members still count their data: wait";
  const cramped = up.filter((node) => !fits(ensemble, node, "repair"));
  const withoutMemory = cramped.filter((node) => fits(ensemble, { ...node, memory: undefined }, "repair"));
  if (withoutMemory.length > 0)
    return `there is no room in the memory of ${namesOf(withoutMemory)}: add memory or a node, or delete keys`;
  if (cramped.length > 0)
    return `there is no room on the disk of ${namesOf(cramped)}: add disk space or a node, or delete data`;
  if (up.length > 0) return `the free nodes are not ready: solve the problems of ${namesOf(up)}, or add a node`;
  const keeper = leftOut.find((node) => !members.includes(node));
  if (keeper !== undefined)
    return `${keeper} keeps a copy that a recovery has left out: add a node, or call quorate cluster discard ${keeper}`;
  return down.length > 0
    ? `the free nodes are down: start or remove ${namesOf(down)}, or add a node`
    : "no node is free: start another node";
}

function blockedRepairs(layout: Layout): Finding[] {
  const outage = massOutage(layout);
  const lost = new Set(layout.nodes.flatMap(({ name, condition }) => (condition === "lost" ? name : [])));
  const leaving = new Set(layout.nodes.flatMap(({ name, isLeaving }) => (isLeaving ? name : [])));
  const causeOf = (ensemble: PlanEnsemble): string | null => {
    const { members, replicas, isPlaced, leader, evicted = [] } = ensemble;
    const going = members.filter((node) => lost.has(node) || leaving.has(node) || evicted.includes(node));
    const [source = null] = going;
    if (leader === null || members.length - going.length >= replicas) return null;
    if (source !== null && leaving.has(source)) return obstacleTo(layout, ensemble, source);
    if (!isPlaced) return "the members are pinned: call quorate cluster members, or quorate cluster place";
    if (source !== null && lost.has(source) && outage.length > 0)
      return `half of the nodes or more are down: start ${namesOf(outage)}, or call quorate cluster remove for each`;
    return obstacleTo(layout, ensemble, source);
  };
  return grouped(layout.ensembles.map((ensemble) => [causeOf(ensemble), ensemble.name])).map(([cause, names]) => ({
    kind: "repair-blocked",
    message: `${names} cannot get a new replica, because ${cause}`,
  }));
}

function stalledMoves(stalls: readonly Stall[]): Finding[] {
  return grouped(stalls.map(({ node, ensemble }) => [node, ensemble])).map(([node, names]) => ({
    kind: "move-stalled",
    node,
    message: `the copy of ${names} to ${node} has made no progress: check the disk, the connection and the log of ${node}`,
  }));
}

/** An ensemble with a replica on every node is left out: that a small cluster has no spare node is no news. */
function unabsorbedLosses({ nodes, ensembles }: Layout): Finding[] {
  const up = nodes.filter((node) => !isDown(node) && !node.isLeaving);
  const leastBytes = Math.min(...up.map(({ disk }) => bytesAbove(disk, "repair")));
  const leastMemory = Math.min(...up.map(({ memory }) => memoryAbove(memory, "repair")));
  const movable = ensembles.filter(
    ({ isPlaced, members, bytes }) => isPlaced && members.length > 2 && bytes !== undefined,
  );
  return up.flatMap(({ name: node }) => {
    const held = movable.filter(({ members }) => members.includes(node));
    const hasMemory = held.reduce((sum, { indexBytes = 0 }) => sum + indexBytes, 0) <= leastMemory;
    if (hasMemory && held.reduce((sum, { bytes = 0 }) => sum + bytes, 0) <= leastBytes) return [];
    const left = withoutRoom(held, up);
    const message = `if ${node} were lost, the other nodes would have no room for its replicas of ${namesOf(left)}: add ${hasMemory ? "disk space" : "memory, disk space"} or a node`;
    return left.length === 0 ? [] : { kind: "no-spare-room", node, message };
  });
}

/** Gives each ensemble one more copy on the free node with the most room, and returns those that do not fit. */
function withoutRoom(ensembles: readonly PlanEnsemble[], nodes: readonly PlanNode[]): PlanEnsemble[] {
  const drafts = nodes.map((node) => ({ ...node }));
  const roomOf = ({ disk }: PlanNode): number => Math.min(Number.MAX_SAFE_INTEGER, bytesAbove(disk, "repair"));
  return ensembles.toSorted(largestFirst).filter((ensemble) => {
    const free = drafts.filter((node) => isFreeFor(ensemble, node)).sort((a, b) => roomOf(b) - roomOf(a));
    const target = free.find((node) => fits(ensemble, node, "repair"));
    if (target === undefined) return free.length > 0;
    target.disk = afterWriting(target.disk, ensemble.bytes ?? 0);
    target.memory = afterIndexing(target.memory, ensemble.indexBytes);
    return false;
  });
}

function zoneMajorities({ nodes, ensembles }: Layout): Finding[] {
  const zones = [...new Set(nodes.map(({ zone }) => zone))].map((zone) => {
    const inside = nodes.filter((node) => node.zone === zone);
    const usable = inside.filter(({ isLeaving }) => !isLeaving).length;
    return { zone, usable, names: new Set(inside.map(({ name }) => name)) };
  });
  const crowdedZone = ({ members }: PlanEnsemble): string | null => {
    const half = Math.floor(members.length / 2);
    if (zones.reduce((sum, { usable }) => sum + Math.min(usable, half), 0) < members.length) return null;
    return zones.find(({ names }) => members.filter((member) => names.has(member)).length > half)?.zone ?? null;
  };
  return grouped(ensembles.map((ensemble) => [crowdedZone(ensemble), ensemble.name])).map(([zone, names]) => ({
    kind: "zone-majority",
    message:
      `${zone === "" ? "the nodes without a zone hold" : `zone ${zone} holds`} a majority of ${names}, although there are enough zones. ` +
      "A placed ensemble spreads when the other zones have running nodes with room; change a pinned one with quorate cluster members",
  }));
}

/** Groups the ensembles by a key, and formats each group. Those with the key null are dropped. */
export function grouped(pairs: readonly (readonly [string | null, EnsembleName])[]): [key: string, names: string][] {
  const groups = new Map<string, Set<EnsembleName>>();
  for (const [key, name] of pairs) if (key !== null) groups.set(key, (groups.get(key) ?? new Set<string>()).add(name));
  return [...groups].map(([key, names]) => [key, formatList([...names])]);
}
