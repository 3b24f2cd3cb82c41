/**
 * Quorum messaging: sends one request to many peers, and evaluates their replies. Source: riak_ensemble_msg.
 *
 * All functions are pure. `sendAll` returns the recipients and opens a round. `handleReply` and `quorumTimeout` advance
 * the round. A chart keeps the round in its context, and raises the round's result as an event. The code that runs
 * the chart does the I/O: it sends `message` to the peers in `to`, supplies a nack for each offline peer, and runs the
 * timer.
 */
import type { Views } from "./fact.ts";
import type { PeerId } from "../identifiers.ts";
import {
  addReply,
  countVotesAtTimeout,
  makeElectorate,
  openRound,
  recountUnder,
  targetsOf,
  verdictOf,
  type QuorumReply,
  type Required,
  type Round,
} from "./quorum.ts";

export interface QuorumOptions {
  readonly self: PeerId;
  /** A quorum is needed in each of these views. */
  readonly views: Views;
  /** Default `quorum`. */
  readonly required?: Required;
  /** The request id, which must be unique for this sender, also across restarts. */
  readonly req: number;
  /** Additional recipients. Their replies are collected, but count in no view. */
  readonly also?: readonly PeerId[];
}

/**
 * The result of a round. Both variants carry the valid replies, because a probe also uses replies that did not form a
 * quorum.
 */
export type QuorumEnd<Body> =
  | { readonly type: "quorumMet"; readonly req: number; readonly replies: readonly QuorumReply<Body>[] }
  | { readonly type: "timeout"; readonly req: number; readonly replies: readonly QuorumReply<Body>[] };

export interface Sent<Message, Body> {
  readonly to: readonly PeerId[];
  readonly message: Message;
  readonly round: Round<Body>;
  /**
   * Set if the round is decided before any reply: a lone peer has its quorum, or the quorum needs other members and
   * there are none.
   */
  readonly end: QuorumEnd<Body> | null;
}

/** Opens a round that addresses every member of every view, except the sender. */
export function sendAll<Message, Body>(message: Message, options: QuorumOptions): Sent<Message, Body> {
  const round = open<Body>(options);
  return { to: targetsOf(round.electorate), message, round, end: endOf(round) };
}

/** Addresses a message that needs no reply to every member except the sender. */
export function castAll<Message>(
  message: Message,
  self: PeerId,
  views: Views,
): { readonly to: readonly PeerId[]; readonly message: Message } {
  return { to: [...new Set(views.flat())].filter((peer) => peer !== self), message };
}

/** Adds a reply to a round. Late replies, duplicates and replies from non-members leave the round unchanged. */
export function handleReply<Body>(
  round: Round<Body>,
  req: number,
  reply: QuorumReply<Body>,
  isNack: boolean,
): { readonly round: Round<Body>; readonly end: QuorumEnd<Body> | null } {
  if (req !== round.req) return { round, end: null };
  const next = addReply(round, reply, isNack);
  return { round: next, end: next === round ? null : endOf(next) };
}

/**
 * Recounts a round under new views, and returns the members that have not received the request yet.
 * Source: PROTOCOL R4: promises are needed from a quorum under the views of the newest fact among them.
 */
export function recount<Body>(
  round: Round<Body>,
  views: Views,
): { readonly round: Round<Body>; readonly to: readonly PeerId[]; readonly end: QuorumEnd<Body> | null } {
  const next = recountUnder(round, views);
  const asked = round.electorate.members;
  return { round: next, to: targetsOf(next.electorate).filter((peer) => !asked.includes(peer)), end: endOf(next) };
}

/** Returns the result of a round whose timer has expired. */
export function quorumTimeout<Body>(round: Round<Body>): QuorumEnd<Body> {
  const met = countVotesAtTimeout(round.electorate, round.valid, round.nacks) === "met";
  return { type: met ? "quorumMet" : "timeout", req: round.req, replies: round.replies };
}

function open<Body>({ self, views, required = "quorum", req, also }: QuorumOptions): Round<Body> {
  return openRound<Body>(req, makeElectorate(self, views, required, also));
}

/**
 * Returns the round's result, or null if it is undecided. Nacks that make a quorum impossible end the round at once, as
 * a `timeout`.
 */
function endOf<Body>(round: Round<Body>): QuorumEnd<Body> | null {
  const verdict = verdictOf(round);
  if (verdict === "waiting") return null;
  return { type: verdict === "met" ? "quorumMet" : "timeout", req: round.req, replies: round.replies };
}
