/**
 * The one definition of "ready": this peer could take over, so an operator may stop or replace another member. `/ready`, `node.ready()`,
 * `status().problems`, the `trusted` field of a status and the metrics all derive from it.
 */
import type { PeerContext } from "#machines/peer/types";
import { rootEnsemble } from "#protocol/cluster/cluster-state";
import { isMember } from "#protocol/consensus/fact";
import { stageOf } from "#protocol/consensus/views";
import type { Gate } from "./gate.ts";

export type Readiness =
  | "ready"
  /** The peer reads and verifies its stored data. */
  | "checking"
  /** The peer lacks data, or has not finished the comparison with its leader. */
  | "copying"
  /** The peer has its data, but neither serves nor follows a leader. */
  | "leaderless"
  /** The peer fetches damaged objects from other members. */
  | "repairing"
  /** A membership change of the ensemble is in progress. */
  | "changing";

export interface PeerProgress {
  readonly ensemble: string;
  readonly gate: Gate;
  readonly context: PeerContext;
  /** True if the peer has fetched objects or missed a write, and no exchange has completed since. This stays true if the leader is lost. */
  readonly hasUnfinishedCopy: boolean;
  readonly isFetchingDamage: boolean;
}

export function readinessOf({ ensemble, gate, context, hasUnfinishedCopy, isFetchingDamage }: PeerProgress): Readiness {
  if (gate.state === "setup" || gate.state === "repair") return "checking";
  if (!gate.trusted || hasUnfinishedCopy || (gate.replicating && gate.exchanging)) return "copying";
  // A new, empty peer is trusted because it has acknowledged nothing (decision 0015). So it counts as `copying` until it is a member.
  if (!gate.serving && !gate.replicating) return isMember(context.self, context.fact.views) ? "leaderless" : "copying";
  if (isFetchingDamage) return "repairing";
  // A change that is only proposed leaves the current members ready, because it may wait for nodes that are down and be retried indefinitely.
  const stage = stageOf(context.fact);
  const isSettled = stage === "stable" || (stage === "proposed" && isMember(context.self, context.fact.views));
  return isSettled || (ensemble === rootEnsemble && onlyAddsOthers(context)) ? "ready" : "changing";
}

/**
 * Whether the pending membership change only adds other members. The root ensemble adds a joined node automatically, at an unpredictable time after
 * `join` has resolved, and the existing members must not report a problem then. The added node is not ready until it is a member.
 */
function onlyAddsOthers({ self, fact: { views, pending } }: PeerContext): boolean {
  const oldest = views.at(-1) ?? [];
  return (
    oldest.includes(self) && [...views, ...pending.views].every((view) => oldest.every((peer) => view.includes(peer)))
  );
}

/** Whether the peer is ready, or lacks only a leader. A status reports this as `trusted`. */
export function isComplete(readiness: Readiness): boolean {
  return readiness === "ready" || readiness === "leaderless";
}
