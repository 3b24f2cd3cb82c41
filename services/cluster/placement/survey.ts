/** Corrects a layout by a survey of all ensembles, so that it has what the nodes say now about copies and disks. */
import { rootEnsemble } from "#protocol/cluster/cluster-state";
import { fits, type Layout, type NodeCondition, type PlanEnsemble, type PlanNode } from "#protocol/cluster/planner";
import { afterIndexing, afterWriting, copyBytesOf, indexBytesOf } from "#protocol/cluster/room";
import { isRecoveredBetween } from "#protocol/consensus/recovery";
import { type EnsembleName, type NodeName, nodeOf, type PeerId } from "#protocol/identifiers";
import type { Located, PeerStatus } from "#protocol/messages";
import { statusesOf, type SurveyReplies } from "../../rpc/discovery/discovery.ts";

/** The copy of a new member, during a change of members. */
export interface RunningCopy {
  readonly ensemble: EnsembleName;
  readonly node: NodeName;
  readonly copiedBytes: number;
  readonly remainingBytes: number;
  /** A change can be withdrawn only until its views are joint. */
  readonly isJoint: boolean;
}

export interface Survey extends Layout {
  readonly leaders: ReadonlyMap<EnsembleName, PeerStatus>;
  /** Their remaining bytes are already subtracted from the disks of `nodes`. */
  readonly copies: readonly RunningCopy[];
}

/** Books bytes on the disks and in the memory of a layout's nodes. */
export class Bookings {
  readonly #nodes: Map<NodeName, PlanNode>;

  constructor(nodes: readonly PlanNode[]) {
    this.#nodes = new Map(nodes.map((node) => [node.name, node]));
  }

  get nodes(): PlanNode[] {
    return [...this.#nodes.values()];
  }

  get(name: NodeName): PlanNode | undefined {
    return this.#nodes.get(name);
  }

  /** Books a part of a copy of this ensemble, and the same part of its index. */
  incoming(name: NodeName, bytes: number, copy?: Pick<PlanEnsemble, "bytes" | "indexBytes">): void {
    const node = this.get(name);
    if (node === undefined) return;
    const memory = afterIndexing(node.memory, ((copy?.indexBytes ?? 0) * bytes) / (copy?.bytes || 1));
    this.#nodes.set(name, { ...node, disk: afterWriting(node.disk, bytes), memory });
  }

  outgoing(name: NodeName, bytes: number): void {
    const node = this.get(name);
    if (node !== undefined) this.#nodes.set(name, { ...node, outgoingBytes: (node.outgoingBytes ?? 0) + bytes });
  }
}

/** @param isReplaced whether a member is that of an earlier data directory of its node. */
export function applySurvey(
  known: Layout,
  replies: SurveyReplies,
  isReplaced: (peer: PeerId, ensemble: EnsembleName) => boolean,
): Survey {
  const statuses = new Map<EnsembleName, PeerStatus[]>();
  for (const status of statusesOf(replies))
    statuses.set(status.ensemble, [...(statuses.get(status.ensemble) ?? []), status]);
  const keepers = [...replies.values()]
    .map(({ node, placement }) => ({ node, names: new Set(placement?.leftOut) }))
    .filter(({ names }) => names.size > 0);
  const disks = new Bookings(known.nodes.map((node) => surveyedNode(node, replies.get(node.name))));
  const reported = [...replies.values()].flatMap(({ placement }) => placement?.repair?.indexes ?? []);
  const indexes = new Map(reported.map(({ name, bytes }) => [name, bytes]));
  const leaders = new Map<EnsembleName, PeerStatus>();
  const copies: RunningCopy[] = [];
  const surveyed = known.ensembles.map((stored): PlanEnsemble => {
    const { name } = stored;
    const peers = statuses.get(name) ?? [];
    const [newest] = peers.toSorted((a, b) => b.epoch - a.epoch || Number(b.serving) - Number(a.serving));
    // A copy of the root ensemble is not worth keeping, because every node has the cluster state and gossips it.
    const kept = name === rootEnsemble ? [] : keepers.flatMap(({ node, names }) => (names.has(name) ? node : []));
    const ensemble = {
      ...stored,
      ...surveyedMembers(stored, newest, peers, indexes.get(name)),
      leftOut: [...kept, ...unawareOfRecovery(peers)],
    };
    if (newest === undefined || ensemble.leader === null) return ensemble;
    leaders.set(name, newest);
    copies.push(...bookCopies(disks, ensemble, newest, peers));
    return ensemble;
  });
  // The refills of a replaced disk are booked in the order of names, so that all leaders agree on those that fit.
  const ensembles = surveyed.map((ensemble) => {
    const { name, isPlaced, bytes } = ensemble;
    const replaced = (leaders.get(name)?.views[0] ?? []).filter((peer) => isReplaced(peer, name));
    const evicted: NodeName[] = [];
    for (const node of replaced.flatMap((peer) => disks.get(nodeOf(peer)) ?? [])) {
      if (bytes === undefined || copies.some((copy) => copy.ensemble === name && copy.node === node.name)) continue;
      if (isPlaced && !fits(ensemble, node, "repair")) evicted.push(node.name);
      else disks.incoming(node.name, bytes, ensemble);
    }
    return evicted.length === 0 ? ensemble : { ...ensemble, evicted };
  });
  return { nodes: disks.nodes, ensembles, leaders, copies };
}

/** Books what the ensemble's peers still have to copy or to delete. @returns the copies of its new members. */
function bookCopies(
  disks: Bookings,
  { name: ensemble, bytes = 0, indexBytes, isChanging }: PlanEnsemble,
  leader: PeerStatus,
  peers: readonly PeerStatus[],
): RunningCopy[] {
  return peers.flatMap(({ peer, size, trusted, epoch }) => {
    const node = nodeOf(peer);
    const isOld = leader.views.at(-1)?.includes(peer) === true;
    if (isOld && (trusted || size === undefined)) return [];
    const copiedBytes = size === undefined ? 0 : copyBytesOf(size);
    const remainingBytes = Math.max(0, bytes - copiedBytes);
    if (isOld || isChanging) disks.incoming(node, remainingBytes, { bytes, indexBytes });
    else if (!isRecoveredBetween(epoch, leader.epoch)) disks.outgoing(node, copiedBytes);
    return isOld || !isChanging
      ? []
      : { ensemble, node, copiedBytes, remainingBytes, isJoint: leader.views.length > 1 };
  });
}

function surveyedMembers(
  { members }: PlanEnsemble,
  newest: PeerStatus | undefined,
  peers: readonly PeerStatus[],
  indexBytes: number | undefined,
): Partial<PlanEnsemble> {
  const view = newest?.views[0];
  if (newest?.serving !== true || view === undefined)
    return { members: view?.map(nodeOf) ?? members, complete: [], leader: null };
  const complete = peers.filter(
    (status) => status.trusted && view.includes(status.peer) && (status === newest || status.leader === newest.peer),
  );
  const size = newest.size ?? complete.find((status) => status.size !== undefined)?.size;
  return {
    members: view.map(nodeOf),
    complete: complete.map(({ peer }) => nodeOf(peer)),
    leader: nodeOf(newest.peer),
    isChanging: newest.isChanging ?? newest.views.length > 1,
    bytes: size && copyBytesOf(size),
    indexBytes: indexBytes ?? (size && indexBytesOf(size)),
  };
}

function surveyedNode(node: PlanNode, reply: Located | undefined): PlanNode {
  const { zone = node.zone, repair } = reply?.placement ?? {};
  const condition = surveyedCondition(node.condition, reply);
  // A node that is deleting a copy gives no other one away until its disk shows the result.
  return {
    ...node,
    zone,
    condition,
    disk: repair?.disk,
    memory: repair?.memory,
    outgoingBytes: repair?.isDeleting === true ? Infinity : 0,
  };
}

/** Returns the nodes that still run a member from before a recovery, because they have not heard of it. */
function unawareOfRecovery(statuses: readonly PeerStatus[]): NodeName[] {
  const newest = Math.max(...statuses.map(({ epoch }) => epoch));
  return statuses.flatMap(({ peer, epoch, views }) =>
    isRecoveredBetween(epoch, newest) && views.some((view) => view.includes(peer)) ? nodeOf(peer) : [],
  );
}

/**
 * The problems of single ensembles and of the ring do not count. Otherwise one ensemble without a leader, or the first
 * copy that a node receives, would stop all repairs.
 */
function surveyedCondition(known: NodeCondition, reply: Located | undefined): NodeCondition {
  if (known === "down" || known === "lost") return known;
  const { problems = [], warnings = [] } = reply?.findings ?? {};
  const hasProblem = problems.some(({ kind, ensemble }) => ensemble === undefined && !kind.startsWith("ring-"));
  if (reply === undefined || reply.membership === null || hasProblem) return "unfit";
  return warnings.some(({ kind }) => kind === "disk-filling") ? "ready" : known;
}
