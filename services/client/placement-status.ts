/** Adds to a cluster's status what its nodes report about placement. */
import type { PlacementReport } from "#machines/protocol/cluster/placement";
import { compareBallots } from "#machines/protocol/consensus/ballot";
import { nodeOf } from "#machines/protocol/identifiers";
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
  const [total, part] = [ensemble?.size?.bytes, ensemble?.peers.find(({ node }) => node === nodes.add)?.size?.bytes];
  const isKnown = total !== undefined && total > 0 && part !== undefined;
  return { ensemble: move.name, ...nodes, reason: move.reason, ...(isKnown && { copied: Math.min(1, part / total) }) };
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
