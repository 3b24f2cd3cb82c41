/** Adds to a cluster's status what its nodes report about placement. */
import type { Finding } from "#protocol/cluster/health";
import { placementWarnings } from "#protocol/cluster/obstacles";
import type { Layout, PlanEnsemble, PlanNode } from "#protocol/cluster/planner";
import type { PlacementReport } from "#protocol/cluster/placement";
import { compareBallots } from "#protocol/consensus/ballot";
import { nodeOf, peerLabel } from "#protocol/identifiers";
import { applySurvey } from "../cluster/placement/survey.ts";
import { nodesOf } from "../cluster/placement/surveyed-layout.ts";
import type { SurveyReplies } from "../rpc/discovery/discovery.ts";
import type { ClusterStatus, EnsembleStatus, MoveStatus } from "../types/public-types.ts";

export function withPlacement(status: ClusterStatus, replies: SurveyReplies): ClusterStatus {
  const reports = [...replies.values()].flatMap(({ placement }) => placement ?? []);
  const [newest] = reports.toSorted((a, b) => compareBallots(b.vsn, a.vsn));
  if (newest === undefined) return status;
  const ensembles = new Map(Object.entries(status.ensembles));
  for (const [node, { placement }] of replies) {
    for (const { name, replicas, isPlaced } of placement?.wants ?? []) {
      const ensemble = ensembles.get(name);
      if (ensemble?.leader === node) ensembles.set(name, { ...ensemble, replicas, placed: isPlaced });
    }
  }
  const { zones, moves, isPaused } = newest;
  return {
    ...status,
    ensembles: Object.fromEntries(ensembles),
    ...(zones.length > 0 && { zones: Object.fromEntries(zones.map(({ name, zone }) => [name, zone])) }),
    ...(moves.length > 0 && { moves: moves.map((move) => moveStatus(move, ensembles.get(move.name))) }),
    ...(isPaused && { paused: true }),
  };
}

function moveStatus(move: PlacementReport["moves"][number], ensemble: EnsembleStatus | undefined): MoveStatus {
  const nodes = nodesOf(move);
  const total = ensemble?.size?.bytes;
  const part = ensemble?.peers.find(({ node }) => node === nodes.add)?.size?.bytes;
  const isKnown = total !== undefined && total > 0 && part !== undefined;
  return { ensemble: move.name, ...nodes, reason: move.reason, ...(isKnown && { copied: Math.min(1, part / total) }) };
}

/** Returns the layout as the planner sees it, from a survey alone. */
export function layoutOf(status: ClusterStatus, replies: SurveyReplies): Layout {
  const lost = [...replies.values()].flatMap(({ placement }) => placement?.repair?.lost ?? []);
  const zones = new Map(Object.entries(status.zones ?? {}));
  const nodes = status.nodes.map((name): PlanNode => ({
    name,
    zone: zones.get(name) ?? "",
    condition: replies.has(name) ? "ready" : lost.includes(name) ? "lost" : "down",
    isLeaving: status.leaving?.includes(name) === true,
  }));
  const ensembles = Object.entries(status.ensembles).map(([name, { replicas = 0, placed = false }]): PlanEnsemble => ({
    name,
    replicas,
    isPlaced: placed,
    members: [],
    complete: [],
    leader: null,
    isChanging: false,
    leftOut: [],
  }));
  const isReplaced = (peer: string, name: string): boolean =>
    replies.has(nodeOf(peer)) &&
    status.ensembles[name]?.peers.some(({ id, state }) => state === "offline" && id === peerLabel(name, peer)) === true;
  return applySurvey({ nodes, ensembles }, replies, isReplaced);
}

export function warningsOfPlacement(layout: Layout, replies: SurveyReplies): Finding[] {
  return placementWarnings(
    layout,
    [...replies.values()].flatMap(({ placement }) => placement?.repair?.stalls ?? []),
  );
}

export interface NodeLoad {
  readonly node: string;
  /** Empty if the node has no zone. */
  readonly zone: string;
  readonly replicas: number;
  readonly leaders: number;
}

/** Counts each node's replicas and leaders, of all ensembles. The nodes are sorted by zone. */
export function nodeLoads({ nodes, ensembles, zones = {} }: ClusterStatus): NodeLoad[] {
  const zoneOf = new Map(Object.entries(zones));
  const loads = new Map(nodes.map((node) => [node, { node, zone: zoneOf.get(node) ?? "", replicas: 0, leaders: 0 }]));
  for (const { leader, views } of Object.values(ensembles)) {
    for (const load of (views[0] ?? []).flatMap((peer) => loads.get(nodeOf(peer)) ?? [])) {
      load.replicas += 1;
      if (load.node === leader) load.leaders += 1;
    }
  }
  return [...loads.values()].sort((a, b) => Number(a.zone > b.zone) - Number(a.zone < b.zone));
}
