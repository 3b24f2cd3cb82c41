/** How the exchange machine's memory changes: plain functions of context and event. */
import { type Ballot, compareBallots, sameBallot } from "#protocol/consensus/ballot";
import { supersedes } from "#protocol/consensus/copied-epoch";
import { invariant } from "#common/errors";
import type { NackReason, ReplyBody } from "#protocol/messages";
import type { QuorumReply } from "#protocol/consensus/quorum";
import { treeHeight } from "#protocol/consensus/tree";
import { answered, beginComparison, nextQuestion, type TreeAnswer, type Difference } from "./comparison.ts";
import type { ExchangeEntry, ExchangeContext, ExchangeEvent, ExchangeInput, ExchangeReplyEvent } from "./types.ts";

type ExchangeUpdate = Partial<ExchangeContext>;

export function initialContext(input: ExchangeInput): ExchangeContext {
  return {
    input,
    round: null,
    peers: [],
    offers: [],
    base: input.copiedEpoch ?? 0,
    comparison: beginComparison(),
    question: null,
    remote: null,
    wanted: [],
    surplus: [],
    req: input.firstReq,
    pulled: 0,
    deleted: 0,
    answers: 0,
    bytes: 0,
    reason: "",
  };
}

/** PROTOCOL R20: a peer of an earlier epoch may still acknowledge what an earlier leader writes. */
export function isRefusal({ input }: ExchangeContext, reply: QuorumReply<ReplyBody>): boolean {
  return reply.body.kind !== "exchanging" || reply.epoch !== input.epoch;
}

/** What the peer that is being compared answers to the present question. */
export function isFromPartner(context: ExchangeContext, event: ExchangeReplyEvent): boolean {
  return event.req === context.req && event.from === context.peers[0];
}

export function choosePeers({ round }: ExchangeContext): ExchangeUpdate {
  const replies = round?.replies ?? [];
  const offers = replies.map(({ body }) => {
    const { copiedEpoch = 0, reapFloor = 0 } = body.kind === "exchanging" ? body : {};
    return { copiedEpoch, reapFloor };
  });
  return { peers: replies.map(({ from }) => from), offers, round: null };
}

export function nextPeer({ peers, offers, base }: ExchangeContext): ExchangeUpdate {
  return { peers: peers.slice(1), offers: offers.slice(1), base: Math.max(base, offers[0]?.copiedEpoch ?? 0) };
}

/** A peer that has lost its trust since it showed its tree may have older objects now (PROTOCOL R21). */
export function isObjects(body: ReplyBody): body is Extract<ReplyBody, { kind: "objects" }> {
  return body.kind === "objects" && body.trusted;
}

/** The reason of a failure at an object that the peer being compared cannot read. */
export function missingReason({ peers }: ExchangeContext): string {
  return `${peers[0] ?? "a peer"} lost an object that its tree lists`;
}

/** The pages of an answer, when they are of the level that was asked for, and no more of them. */
export function pagesIn({ question }: ExchangeContext, body: ReplyBody): TreeAnswer | null {
  if (question === null) return null;
  const isSegments = question.level === treeHeight;
  if (body.kind === "pages" && !isSegments && body.pages.length > 0 && body.pages.length <= question.indices.length)
    return { kind: "inner", pages: body.pages };
  if (body.kind !== "segments" || !isSegments || body.pages.length === 0) return null;
  const isInOrder = body.pages.every(({ index }, n) => index === question.indices[n]);
  return isInOrder ? { kind: "segments", pages: body.pages } : null;
}

/** A trusted peer looks only for what is newer there. */
export function beginPeer({ input }: ExchangeContext): ExchangeUpdate {
  const { trusted, damaged } = input;
  return { comparison: beginComparison({ pullsOnly: trusted, segments: damaged }), question: null, remote: null };
}

export function takeQuestion(context: ExchangeContext): ExchangeUpdate {
  return { question: nextQuestion(context.comparison, context.input.pages), req: context.req + 1 };
}

/** Compares the pages of both. */
export function compare(context: ExchangeContext, event: ExchangeEvent): ExchangeUpdate {
  if (event.type !== "pagesRead" || context.remote === null) return {};
  const { state, differences } = answered(context.comparison, event.answer, context.remote);
  for (const { key, local, remote } of differences)
    // PROTOCOL R5, R15: a ballot names one object for ever.
    invariant(
      local === null || remote === null || !sameBallot(local.ballot, remote.ballot),
      `one ballot, one object: ${key}`,
    );
  return {
    comparison: state,
    answers: context.answers + (state.answers - context.comparison.answers),
    bytes: context.bytes + (state.bytes - context.comparison.bytes),
    wanted: differences.filter((one) => isWanted(context, one)).map(({ key }) => key),
    surplus: [...context.surplus, ...surplusIn(context, differences)],
    remote: null,
  };
}

function isWanted(context: ExchangeContext, { local, remote }: Difference): boolean {
  return remote !== null && (local === null || isReplaced(context, local.ballot, remote.ballot));
}

/**
 * PROTOCOL R18: a newer ballot replaces an older one. A follower also gives up a write of an earlier epoch that is newer than its leader's object.
 * The leader has read a quorum without finding that write, so no quorum has it. A new leader goes by the copied epochs (R24).
 */
export function isReplaced({ input, base, offers }: ExchangeContext, local: Ballot, remote: Ballot): boolean {
  if (input.sync) return supersedes(remote, local, base, offers[0]?.copiedEpoch ?? 0);
  const order = compareBallots(remote, local);
  return order > 0 || (order < 0 && local.epoch < input.epoch);
}

/**
 * Entries that the leader does not have. A quorum has promised its epoch, so no older write can be acknowledged any more; and it has read
 * everything that was. The leader has stored each of its own writes up to its reap floor, so a missing one was deleted and reaped (PROTOCOL R23).
 * Newer ones are on their way to this peer.
 */
function surplusIn({ input, offers }: ExchangeContext, differences: readonly Difference[]): ExchangeEntry[] {
  const floor = { epoch: input.epoch, seq: offers[0]?.reapFloor ?? 0 };
  const found: ExchangeEntry[] = [];
  for (const { key, local, remote } of differences)
    if (!input.trusted && local !== null && remote === null && compareBallots(local.ballot, floor) <= 0)
      found.push({ key, ballot: local.ballot });
  return found;
}

export function noteStored(context: ExchangeContext, event: ExchangeEvent): ExchangeUpdate {
  if (event.type !== "stored") return {};
  const stored = new Set(event.keys);
  return {
    wanted: context.wanted.filter((key) => !stored.has(key)),
    pulled: context.pulled + event.keys.length,
  };
}

/** Returns the reason of an exchange whose partner has refused a request. */
export function refusalReason({ peers }: ExchangeContext, why: NackReason | undefined): string {
  return `${peers[0] ?? "a peer"} refused${why === undefined ? "" : `: ${why}`}`;
}

/** Whether the exchange has failed because its partner is offline, or in a state in which it agrees to no exchange. */
export function hasPartnerLeft(context: ExchangeContext): boolean {
  return [refusalReason(context, "offline"), refusalReason(context, "state")].includes(context.reason);
}
