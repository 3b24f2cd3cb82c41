/** Corrects the layout of the cluster state by a survey of all ensembles, so that moves rest on what the nodes say now. */
import type { MoveStage } from "#machines/move/machine";
import { type ClusterState, find, memberNamed, peerOf } from "#machines/protocol/cluster/cluster-state";
import { placementOf, storedLayout } from "#machines/protocol/cluster/layout";
import type { Move } from "#machines/protocol/cluster/placement";
import {
  changed,
  type Layout,
  mayStart,
  type NodeCondition,
  type PlanEnsemble,
  type PlannedMove,
} from "#machines/protocol/cluster/planner";
import { isRecoveredBetween } from "#machines/protocol/consensus/recovery";
import type { ViewChange } from "#machines/protocol/consensus/views";
import { type EnsembleName, type NodeName, nodeOf } from "#machines/protocol/identifiers";
import type { Located, PeerStatus } from "#machines/protocol/messages";
import { statusesOf, type SurveyReplies } from "../../rpc/discovery/discovery.ts";

export class SurveyedLayout implements Layout {
  readonly nodes: Layout["nodes"];
  /** Sorted by name, like the ensembles of the cluster state. */
  readonly ensembles: Layout["ensembles"];
  readonly #state: ClusterState;
  readonly #leaders = new Map<EnsembleName, PeerStatus>();

  /** @param conditionOf returns what is known of a node's liveness apart from this survey. */
  constructor(
    state: ClusterState,
    rootPeers: number,
    replies: SurveyReplies,
    conditionOf: (node: NodeName) => NodeCondition,
  ) {
    this.#state = state;
    const stored = storedLayout(state, rootPeers, conditionOf);
    this.nodes = stored.nodes.map((node) => {
      const reply = replies.get(node.name);
      return {
        ...node,
        zone: reply?.placement?.zone ?? node.zone,
        condition: surveyedCondition(node.condition, reply),
      };
    });
    const statuses = new Map<EnsembleName, PeerStatus[]>();
    for (const status of statusesOf(replies))
      statuses.set(status.ensemble, [...(statuses.get(status.ensemble) ?? []), status]);
    const keepers = [...replies.values()].filter(({ placement }) => (placement?.leftOut.length ?? 0) > 0);
    const leftOut = keepers.map(({ node, placement }) => ({ node, ensembles: new Set(placement?.leftOut) }));
    this.ensembles = stored.ensembles.map((ensemble) => ({
      ...ensemble,
      ...this.#surveyed(ensemble, statuses.get(ensemble.name) ?? []),
      leftOut: [
        ...leftOut.flatMap(({ node, ensembles }) => (ensembles.has(ensemble.name) ? node : [])),
        ...unawareOfRecovery(statuses.get(ensemble.name) ?? []),
      ],
    }));
  }

  /** Returns the layout that these running moves lead to. Their ensembles count as changing. */
  after(moves: readonly Move[]): Layout {
    const ensembles = this.ensembles.map((ensemble) => {
      const move = moves.find(({ name }) => name === ensemble.name);
      return move === undefined
        ? ensemble
        : { ...ensemble, members: changed(ensemble.members, nodesOf(move)), isChanging: true };
    });
    return { nodes: this.nodes, ensembles };
  }

  stageOf(move: Move): MoveStage {
    const [ensemble, leader] = [find(this.ensembles, move.name), this.#leaders.get(move.name)];
    if (ensemble === undefined || leader === undefined) return "leaderless";
    const [view = []] = leader.views;
    const [isAdded, isRemoved] = [view.includes(move.add), !view.includes(move.remove)];
    const hasNewView = (move.add === "" || isAdded) && isRemoved;
    if (ensemble.isChanging) return hasNewView ? "joint" : "proposed";
    if (hasNewView) return "done";
    const step = nodesOf(move);
    const isOutdated = isAdded || (move.remove !== "" && isRemoved) || ensemble.leftOut.includes(step.add ?? "");
    if (isOutdated || placementOf(this.#state).isPaused) return "blocked";
    return mayStart(ensemble, step, find(this.nodes, step.add ?? "")) ? "due" : "blocked";
  }

  /** Names the peers of a move that was planned on this layout. */
  moveOf({ ensemble: name, add, remove, reason }: PlannedMove): Move {
    const target = memberNamed(this.#state, add ?? "");
    const source = this.#leaders.get(name)?.views[0]?.find((peer) => nodeOf(peer) === remove);
    return { name, add: target === undefined ? "" : peerOf(target), remove: source ?? "", reason };
  }

  #surveyed({ name, members }: PlanEnsemble, statuses: readonly PeerStatus[]): Partial<PlanEnsemble> {
    const [newest] = statuses.toSorted((a, b) => b.epoch - a.epoch || Number(b.serving) - Number(a.serving));
    const view = newest?.views[0];
    if (newest?.serving !== true || view === undefined)
      return { members: view?.map(nodeOf) ?? members, complete: [], leader: null };
    this.#leaders.set(name, newest);
    const isComplete = (status: PeerStatus): boolean =>
      status.trusted && view.includes(status.peer) && (status === newest || status.leader === newest.peer);
    return {
      members: view.map(nodeOf),
      complete: statuses.filter(isComplete).map(({ peer }) => nodeOf(peer)),
      leader: nodeOf(newest.peer),
      isChanging: newest.isChanging ?? newest.views.length > 1,
    };
  }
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

export function nodesOf({ add, remove }: Move): Pick<PlannedMove, "add" | "remove"> {
  return { add: add === "" ? null : nodeOf(add), remove: remove === "" ? null : nodeOf(remove) };
}

export function changesOf({ add, remove }: Move): readonly ViewChange[] {
  const changes: readonly ViewChange[] = [
    { op: "add", peer: add },
    { op: "remove", peer: remove },
  ];
  return changes.filter(({ peer }) => peer !== "");
}
