/**
 * The stages of a membership change. Each step produces a new fact. Source: riak_ensemble "Modifying ensembles",
 * "Facts"; PROTOCOL R12-R14. docs/internals/decisions/0010-membership.md justifies each step.
 *
 *   stable    -- proposeViews -->  proposed   pending = [new, old]; new peers start, but quorums are unchanged
 *   proposed  -- joinViews ----->  joint      views = [new, old]; every decision needs a quorum of both
 *   joint     -- settleViews --->  settling   views = [new], once a quorum of the new view has copied the leader (R12)
 *   settling  -- clearPending -->  stable     once a quorum has accepted that fact; until then writes need both (R14)
 *
 * A `proposed` change can also be abandoned with `clearPending`, because nothing has changed yet. Only one change runs
 * at a time, so there are never more than two views.
 */
import { compareBallots, type Ballot } from "./ballot.ts";
import { invariant } from "#common/errors";
import { isMember, membersOf, type Fact, type View, type Views } from "./fact.ts";
import { incarnationOf, nodeOf, type PeerId } from "../identifiers.ts";
import { maxMembers } from "./quorum.ts";

export type ViewStage = "stable" | "proposed" | "joint" | "settling";

export function stageOf({ views, pending, pendVsn }: Fact): ViewStage {
  if (views.length > 1) return "joint";
  if (pending.views.length === 0) return "stable";
  return compareBallots(pending.vsn, pendVsn) > 0 ? "proposed" : "settling";
}

/**
 * Whether the fact alone proves that a quorum has committed its views. That holds in the stages `stable` and
 * `proposed`, because a leader enters them only after a quorum has accepted the fact whose only view is the new one.
 */
export function showsCommittedViews(fact: Fact): boolean {
  const stage = stageOf(fact);
  return stage === "stable" || stage === "proposed";
}

/** Whether the peer is a current or a pending member in this fact. */
export function includesPeer(fact: Fact, peer: PeerId): boolean {
  return isMember(peer, fact.views) || isMember(peer, fact.pending.views);
}

/** The newest view, which is the only one once a change is complete. */
export function newestView({ views }: Fact): View {
  return views[0] ?? [];
}

/**
 * The views whose members a new leader reads. With joint views only the old one counts, because the new members may
 * have no data yet (PROTOCOL R14).
 */
export function exchangeViews(views: Views): Views {
  return views.length > 1 ? views.slice(-1) : views;
}

/**
 * The views in which key/value rounds need a quorum. Both views count until a quorum has accepted the fact whose only
 * view is the new one (PROTOCOL R14). Until then, a later leader may have seen only the joint views, and would read its
 * data from the old view.
 *
 * @param committedSeq the seq of this leader's newest fact that a quorum has accepted.
 */
export function dataViews(fact: Fact, committedSeq: number): Views {
  const isUncommitted = stageOf(fact) === "settling" && committedSeq < seqSince(fact, fact.viewVsn);
  return isUncommitted ? fact.pending.views : fact.views;
}

/**
 * The first seq in this fact's epoch whose fact includes the change `vsn`. A change of an earlier epoch is included
 * from seq 1.
 */
export function seqSince({ epoch }: Fact, vsn: Ballot): number {
  return vsn.epoch === epoch ? vsn.seq : 1;
}

// --------------------------------------------------------------------------------------------------------------- steps

function step(fact: Fact, change: (ballot: Ballot) => Partial<Fact>): Fact {
  const ballot: Ballot = { epoch: fact.epoch, seq: fact.seq + 1 };
  return { ...fact, seq: ballot.seq, ...change(ballot) };
}

export function proposeViews(fact: Fact, view: View): Fact {
  invariant(stageOf(fact) === "stable", "one change at a time");
  invariant(view.length > 0, "no view is ever empty");
  const added = view.filter((peer) => !isMember(peer, fact.views));
  return step(fact, (vsn) => ({
    pending: { vsn, views: [view, ...fact.views] },
    joined: [...fact.joined, ...added.map((peer) => ({ peer, vsn }))],
  }));
}

export function joinViews(fact: Fact): Fact {
  invariant(stageOf(fact) === "proposed", "joint views were proposed before");
  const { vsn, views } = fact.pending;
  return step(fact, (viewVsn) => ({ views, viewVsn, pendVsn: vsn }));
}

export function settleViews(fact: Fact): Fact {
  invariant(stageOf(fact) === "joint", "a new view stands alone after it was joint");
  return step(fact, (viewVsn) => ({ views: [newestView(fact)], viewVsn }));
}

export function clearPending(fact: Fact): Fact {
  const stage = stageOf(fact);
  invariant(stage === "settling" || stage === "proposed", "what is cleared was pending");
  const joined = fact.joined.filter(({ peer }) => isMember(peer, fact.views));
  return step(fact, (vsn) => ({ pending: { vsn, views: [] }, joined }));
}

// ---------------------------------------------------------------------------------------------------------- validation

/** The addition or removal of one peer. */
export interface ViewChange {
  readonly op: "add" | "remove";
  readonly peer: PeerId;
}

/**
 * The empty change asks for the present members, and so withdraws a change that is only proposed. In every other stage
 * it is refused.
 */
export const withdrawal: readonly ViewChange[] = [];

export type ChangedView =
  | { readonly ok: true; readonly view: View }
  | {
      readonly ok: false;
      readonly code: "INVALID_ARGUMENT" | "NOT_A_MEMBER" | "ALREADY_MEMBER";
      readonly message: string;
    };

/**
 * Applies changes to a view, and validates the result (PROTOCOL P12): it is not empty, has no peer twice, has one peer
 * per node, and fits into a round. A node's peer may be replaced by a later incarnation in one change, because the
 * earlier one no longer runs.
 */
export function changeView(view: View, changes: readonly ViewChange[]): ChangedView {
  const invalid = (message: string): ChangedView => ({ ok: false, code: "INVALID_ARGUMENT", message });
  if (changes.length === 0) return invalid("there is nothing to change: name at least one peer to add or remove");
  if (new Set(changes.map(({ peer }) => peer)).size < changes.length)
    return invalid("a peer may be named only once in a change");
  let next: readonly PeerId[] = view;
  for (const { op, peer } of changes) {
    if (op === "add" && view.includes(peer))
      return { ok: false, code: "ALREADY_MEMBER", message: `${peer} is a member already` };
    if (op === "remove" && !view.includes(peer))
      return { ok: false, code: "NOT_A_MEMBER", message: `${peer} is not a member: ${view.join(", ")} are` };
    next = op === "add" ? [...next, peer] : next.filter((other) => other !== peer);
  }
  if (next.length === 0) return invalid("a view is never empty: an ensemble without members could never change again");
  const together = membersOf([next, view]);
  const isLater = (peer: PeerId): boolean =>
    view.every((old) => nodeOf(old) !== nodeOf(peer) || old === peer || incarnationOf(old) < incarnationOf(peer));
  if (new Set(next.map(nodeOf)).size < next.length || !next.every(isLater))
    return invalid("a node holds one peer of an ensemble: remove its earlier one first, in a change of its own");
  if (together.length > maxMembers)
    return invalid(`the old and the new view together may have at most ${maxMembers} members; change fewer at a time`);
  return { ok: true, view: next };
}
