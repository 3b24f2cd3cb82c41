/**
 * The one definition of "ready": this peer could take over, so an operator may stop or replace another member. `/ready`, `node.ready()`,
 * `status().problems`, the `trusted` field of a status and the metrics all derive from it.
 */
import type { PeerContext } from "#machines/peer/types";
import { rootEnsemble } from "#machines/protocol/cluster-state";
import { isMember } from "#machines/protocol/fact";
import { stageOf } from "#machines/protocol/views";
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
  /** A change of the ensemble's members is under way. */
  | "changing";

export interface PeerProgress {
  readonly ensemble: string;
  readonly gate: Gate;
  readonly context: PeerContext;
  /** A copy has fetched objects, and has not finished. That stays so if its leader is lost. */
  readonly hasUnfinishedCopy: boolean;
  readonly isFetchingDamage: boolean;
}

export function readinessOf({ ensemble, gate, context, hasUnfinishedCopy, isFetchingDamage }: PeerProgress): Readiness {
  if (gate.state === "setup" || gate.state === "repair") return "checking";
  if (!gate.trusted || hasUnfinishedCopy || (gate.replicating && gate.exchanging)) return "copying";
  // A new peer is trusted while it is empty, because it has acknowledged nothing (decision 0015).
  if (!gate.serving && !gate.replicating) return isMember(context.self, context.fact.views) ? "leaderless" : "copying";
  if (isFetchingDamage) return "repairing";
  // A proposal changes nothing for the present members. It may wait for nodes that are gone, and be repeated for ever.
  const stage = stageOf(context.fact);
  const isSettled = stage === "stable" || (stage === "proposed" && isMember(context.self, context.fact.views));
  return isSettled || (ensemble === rootEnsemble && onlyAddsOthers(context)) ? "ready" : "changing";
}

/**
 * The root ensemble adds a node by itself, some time after `join` has resolved. That must not make healthy nodes report a problem at a moment that no
 * caller can foresee. The node that is added is not ready until it is a member.
 */
function onlyAddsOthers({ self, fact: { views, pending } }: PeerContext): boolean {
  const oldest = views.at(-1) ?? [];
  return (
    oldest.includes(self) && [...views, ...pending.views].every((view) => oldest.every((peer) => view.includes(peer)))
  );
}

/** What a status shows as `trusted`: nothing but a leader may be missing for the peer to be ready. */
export function isComplete(readiness: Readiness): boolean {
  return readiness === "ready" || readiness === "leaderless";
}
