/** The plan that `quorate cluster plan` prints. The leader of the root ensemble makes it. */
import type { ClusterState } from "#protocol/cluster/cluster-state";
import type { Finding } from "#protocol/cluster/health";
import { placementWarnings, spaceShortages } from "#protocol/cluster/obstacles";
import type { Stall } from "#protocol/cluster/placement";
import { placementOf } from "#protocol/cluster/layout";
import { planHandovers, type PlannedHandover } from "#protocol/cluster/leader-planner";
import { planMoves, type PlannedMove } from "#protocol/cluster/planner";
import type { EnsembleName, NodeName } from "#protocol/identifiers";
import type { NodeWatch } from "./node-watch.ts";
import { nodesOf, type SurveyedLayout } from "./surveyed-layout.ts";

export interface ClusterPlan {
  readonly paused: boolean;
  readonly running: readonly PlannedMove[];
  /** The first of the moves that have not begun. */
  readonly moves: readonly PlannedMove[];
  /** The first of the handovers. They are planned only when no move is left. */
  readonly handovers: readonly PlannedHandover[];
  /** The number of moves or handovers that the two lists leave out. */
  readonly more: number;
  /** The nodes that are down, each with the time until it may be replaced. */
  readonly down: readonly { readonly node: NodeName; readonly replaceInMs: number }[];
  /** The first of the ensembles that cannot move, because they have no leader. */
  readonly leaderless: readonly EnsembleName[];
  /** What the moves will not solve, with causes and remedies. */
  readonly warnings?: readonly Finding[];
}

/** With this many entries of the longest names, the plan still fits into the response. */
const maxListed = 500;
const maxLeaderless = 5;
const maxWarnings = 20;

export function planFor(
  state: ClusterState,
  surveyed: SurveyedLayout,
  watch: NodeWatch,
  stalls: readonly Stall[],
): ClusterPlan {
  const { isPaused, moves: running } = placementOf(state);
  const { nodes, ensembles } = surveyed.after(running);
  // The plan includes the work for a node that has just come, although the driver waits until that node is steady.
  const isNew = (name: NodeName): boolean => watch.conditionOf(name) === "ready";
  const layout = {
    ensembles,
    nodes: nodes.map((node) =>
      node.condition === "ready" && isNew(node.name) ? { ...node, condition: "steady" as const } : node,
    ),
  };
  const moves = planMoves(layout);
  const handovers = moves.length === 0 ? planHandovers(layout) : [];
  return {
    paused: isPaused,
    running: running.map((move) => ({ ensemble: move.name, ...nodesOf(move), reason: move.reason })),
    moves: moves.slice(0, maxListed),
    handovers: handovers.slice(0, maxListed),
    more: Math.max(0, moves.length + handovers.length - maxListed),
    down: nodes
      .filter(({ condition }) => condition === "down" || condition === "lost")
      .map(({ name }) => ({ node: name, replaceInMs: Math.ceil(watch.msUntilLost(name)) })),
    leaderless: ensembles.flatMap(({ name, leader }) => (leader === null ? name : [])).slice(0, maxLeaderless),
    warnings: [...spaceShortages(layout), ...placementWarnings(layout, stalls)].slice(0, maxWarnings),
  };
}
