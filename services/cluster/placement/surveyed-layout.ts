/** The layout of the cluster state after a survey (survey.ts), and what it says about the moves. */
import { invariant } from "#common/errors";
import type { MoveStage } from "#machines/move/machine";
import { type ClusterState, find, isFenced, memberNamed, peerOf } from "#protocol/cluster/cluster-state";
import { placementOf, storedLayout } from "#protocol/cluster/layout";
import type { Move, Stall } from "#protocol/cluster/placement";
import { changed, fits, type Layout, mayStart, type NodeCondition, type PlannedMove } from "#protocol/cluster/planner";
import type { ViewChange } from "#protocol/consensus/views";
import { type EnsembleName, type NodeName, nodeOf } from "#protocol/identifiers";
import type { PeerStatus } from "#protocol/messages";
import type { SurveyReplies } from "../../rpc/discovery/discovery.ts";
import { applySurvey, Bookings, type RunningCopy } from "./survey.ts";

export class SurveyedLayout implements Layout {
  readonly nodes: Layout["nodes"];
  /** Sorted by name, like the ensembles of the cluster state. */
  readonly ensembles: Layout["ensembles"];
  /** The running copies of placed ensembles, also those that no move of the cluster state stands for. */
  readonly copies: readonly RunningCopy[];
  readonly #state: ClusterState;
  readonly #leaders: ReadonlyMap<EnsembleName, PeerStatus>;

  /** @param conditionOf returns what is known of a node's liveness apart from this survey. */
  constructor(
    state: ClusterState,
    rootPeers: number,
    replies: SurveyReplies,
    conditionOf: (node: NodeName) => NodeCondition,
    stalls: readonly Stall[] = [],
  ) {
    this.#state = state;
    const survey = applySurvey(storedLayout(state, rootPeers, conditionOf), replies, (peer) => isFenced(state, peer));
    this.nodes = survey.nodes.map((one) => ({ ...one, stalls: stalls.filter(({ node }) => node === one.name).length }));
    this.ensembles = survey.ensembles;
    this.copies = survey.copies.filter(({ ensemble }) => find(this.ensembles, ensemble)?.isPlaced === true);
    this.#leaders = survey.leaders;
  }

  /**
   * Returns the layout that these running moves lead to. Their ensembles count as changing.
   * @param withdrawn proposed moves that count as if they had not begun.
   */
  after(moves: readonly Move[], withdrawn: readonly Move[] = []): Layout {
    const disks = new Bookings(this.nodes);
    const ensembles = this.ensembles.map((ensemble) => {
      const { name, members, bytes = 0 } = ensemble;
      const move = [...moves, ...withdrawn].find((one) => one.name === name);
      if (move === undefined) return ensemble;
      const step = nodesOf(move);
      const copy = this.copies.find((one) => one.ensemble === name && one.node === step.add);
      if (withdrawn.includes(move)) {
        if (copy !== undefined) disks.incoming(copy.node, -copy.remainingBytes, ensemble);
        return { ...ensemble, isChanging: false };
      }
      if (step.add !== null && copy === undefined && !members.includes(step.add))
        disks.incoming(step.add, bytes, ensemble);
      if (step.remove !== null) disks.outgoing(step.remove, bytes);
      return { ...ensemble, members: changed(members, step), isChanging: true };
    });
    return { nodes: disks.nodes, ensembles };
  }

  stageOf(move: Move): MoveStage {
    const ensemble = find(this.ensembles, move.name);
    const leader = this.#leaders.get(move.name);
    if (ensemble === undefined || leader === undefined) return "leaderless";
    const [view = []] = leader.views;
    const isAdded = view.includes(move.add);
    const isRemoved = !view.includes(move.remove);
    const hasNewView = (move.add === "" || isAdded) && isRemoved;
    if (ensemble.isChanging) return hasNewView ? "joint" : "proposed";
    if (hasNewView) return "done";
    const step = nodesOf(move);
    const isOutdated = isAdded || (move.remove !== "" && isRemoved) || ensemble.leftOut.includes(step.add ?? "");
    if (isOutdated || placementOf(this.#state).isPaused) return "blocked";
    const target = find(this.nodes, step.add ?? "");
    const hasRoom = target === undefined || fits(ensemble, target, "abandon");
    return hasRoom && mayStart(ensemble, step, target) ? "due" : "blocked";
  }

  /** Names the peers of a move that was planned on this layout. */
  moveOf({ ensemble: name, add, remove, reason }: PlannedMove): Move {
    const target = memberNamed(this.#state, add ?? "");
    const source = this.#leaders.get(name)?.views[0]?.find((peer) => nodeOf(peer) === remove);
    invariant((add === null) === (target === undefined), "a move adds a node of the cluster");
    const stored = reason === "space" ? "balance" : reason;
    return { name, add: target === undefined ? "" : peerOf(target), remove: source ?? "", reason: stored };
  }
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
