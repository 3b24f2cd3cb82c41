/**
 * Quorum counting. This is the only code that counts votes, for the charts and for the data plane.
 *
 * Each member of any view has one bit, so a round is two bit masks: valid replies and nacks. With joint views, a round
 * needs a quorum in every view. Source: riak_ensemble_msg `quorum_met`.
 */
import { invariant } from "#common/errors";
import type { Views } from "./fact.ts";
import { type PeerId } from "../identifiers.ts";

/**
 * The votes that a round needs:
 * - `quorum`: a majority of each view. The sender counts in views that include it.
 * - `other`: a majority of each view, without counting the sender.
 * - `all`: every member of each view, including the sender.
 * - `allOrQuorum`: every member, or a majority once the timer has expired or the others have sent nacks.
 */
export type Required = "quorum" | "other" | "all" | "allOrQuorum";

export type Verdict = "met" | "nack" | "waiting";

/**
 * The maximum number of members in all views of a round together, because their votes are bits of one small integer.
 */
export const maxMembers = 30;

/** The voters of a round, and the votes that it needs. */
export interface Electorate {
  readonly self: PeerId;
  readonly members: readonly PeerId[];
  /** One bit mask for each view, over the positions in `members`. */
  readonly views: readonly number[];
  readonly selfBit: number;
  readonly required: Required;
}

/** @param also peers whose replies are collected, but count in no view. */
export function makeElectorate(
  self: PeerId,
  views: Views,
  required: Required,
  also: readonly PeerId[] = [],
): Electorate {
  const members: PeerId[] = [];
  for (const view of views) for (const peer of view) if (!members.includes(peer)) members.push(peer);
  for (const peer of also) if (members.length < maxMembers && !members.includes(peer)) members.push(peer);
  invariant(members.length <= maxMembers, `a round has at most ${maxMembers} members`);
  const masks = views.map((view) => view.reduce((mask, peer) => mask | bitOf(members, peer), 0));
  return { self, members, views: masks, selfBit: bitOf(members, self), required };
}

/** The bit of a member. It is 0 for any other peer, whose vote therefore does not count. */
export function bitOf(members: readonly PeerId[], peer: PeerId): number {
  const index = members.indexOf(peer);
  return index === -1 ? 0 : 1 << index;
}

function countBits(mask: number): number {
  let bits = mask;
  let count = 0;
  while (bits !== 0) {
    bits &= bits - 1;
    count += 1;
  }
  return count;
}

/** Evaluates the bit masks `valid` and `nacks`. This function adds the sender's own vote, so the caller must not. */
export function countVotes(electorate: Electorate, valid: number, nacks: number): Verdict {
  const { views, selfBit, required } = electorate;
  const yes = required === "other" ? valid & ~selfBit : valid | selfBit;
  return countIn(views, yes, required === "other" ? nacks | selfBit : nacks & ~selfBit, required);
}

/**
 * Like `countVotes`, but the sender's vote counts only if it is set in `valid`. Used for writes, where the leader votes
 * once its own disk has the object.
 */
export function countDurableVotes(electorate: Electorate, valid: number, nacks: number): Verdict {
  return countIn(electorate.views, valid, nacks, electorate.required);
}

function countIn(views: readonly number[], yes: number, no: number, required: Required): Verdict {
  let met = true;
  for (const view of views) {
    const size = countBits(view);
    const majority = (size >> 1) + 1;
    const yesVotes = countBits(view & yes);
    const possible = size - countBits(view & no & ~yes);
    const wanted = required === "all" ? size : required === "allOrQuorum" ? Math.max(majority, possible) : majority;
    if (possible < wanted) return "nack";
    if (yesVotes < wanted) met = false;
  }
  // An empty list of views never has a quorum: it must not elect a leader or accept a write.
  return views.length === 0 ? "nack" : met ? "met" : "waiting";
}

/** The verdict when the timer expires. At that point a majority is enough for `allOrQuorum`. */
export function countVotesAtTimeout(electorate: Electorate, valid: number, nacks: number): "met" | "timeout" {
  const required = electorate.required === "allOrQuorum" ? "quorum" : electorate.required;
  return countVotes({ ...electorate, required }, valid, nacks) === "met" ? "met" : "timeout";
}

// ---------------------------------------------------------------------------------------------- rounds inside a chart

export interface QuorumReply<Body> {
  readonly from: PeerId;
  /** The replier's promised epoch. */
  readonly epoch: number;
  readonly body: Body;
}

/** An open round, as plain data for a chart's context. Source: riak_ensemble_msg `#msgstate{}`. */
export interface Round<Body> {
  readonly req: number;
  readonly electorate: Electorate;
  readonly valid: number;
  readonly nacks: number;
  /** The valid replies in order of arrival, at most one for each peer. */
  readonly replies: readonly QuorumReply<Body>[];
}

export function openRound<Body>(req: number, electorate: Electorate): Round<Body> {
  return { req, electorate, valid: 0, nacks: 0, replies: [] };
}

/** Adds a reply. A duplicate vote, a vote from a non-member and the sender's own vote are ignored (PROTOCOL P14). */
export function addReply<Body>(round: Round<Body>, reply: QuorumReply<Body>, isNack: boolean): Round<Body> {
  const bit = bitOf(round.electorate.members, reply.from);
  if (bit === 0 || bit === round.electorate.selfBit || ((round.valid | round.nacks) & bit) !== 0) return round;
  if (isNack) return { ...round, nacks: round.nacks | bit };
  return { ...round, valid: round.valid | bit, replies: [...round.replies, reply] };
}

export function verdictOf<Body>(round: Round<Body>): Verdict {
  return countVotes(round.electorate, round.valid, round.nacks);
}

/**
 * Returns the round under new views, keeping each peer's vote. A candidate that learns of a newer fact needs a quorum
 * under that fact's views (PROTOCOL R4).
 */
export function recountUnder<Body>(round: Round<Body>, views: Views): Round<Body> {
  const { electorate: before } = round;
  const electorate = makeElectorate(before.self, views, before.required, before.members);
  const moved = (votes: number): number =>
    before.members.reduce(
      (mask, peer) => ((votes & bitOf(before.members, peer)) === 0 ? mask : mask | bitOf(electorate.members, peer)),
      0,
    );
  return { ...round, electorate, valid: moved(round.valid), nacks: moved(round.nacks) };
}

/**
 * Extends an electorate so that it needs a quorum in the old and in the new views. A round that is open when the views
 * change needs that (PROTOCOL R13). Existing members keep their bits.
 */
export function widenElectorate(electorate: Electorate, views: Views): Electorate {
  const wider = makeElectorate(electorate.self, [electorate.members, ...views], electorate.required);
  return { ...wider, views: [...new Set([...electorate.views, ...wider.views.slice(1)])] };
}

/** The recipients of a round: all members except the sender. */
export function targetsOf(electorate: Electorate): PeerId[] {
  return electorate.members.filter((peer) => peer !== electorate.self);
}
