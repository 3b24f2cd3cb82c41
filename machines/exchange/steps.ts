/** How the exchange machine's memory changes: plain functions of context and event. */
import { type Ballot, compareBallots, sameBallot } from "#machines/protocol/ballot";
import { invariant } from "#machines/protocol/errors";
import type { ReplyBody } from "#machines/protocol/messages";
import type { QuorumReply } from "#machines/protocol/quorum";
import { treeHeight } from "#machines/protocol/tree";
import { answered, beginComparison, nextQuestion, type TreeAnswer, type Difference } from "./comparison.ts";
import type { ExchangeEntry, ExchangeContext, ExchangeEvent, ExchangeInput, ExchangeReplyEvent } from "./types.ts";

type ExchangeUpdate = Partial<ExchangeContext>;

export function initialContext(input: ExchangeInput): ExchangeContext {
  return {
    input,
    round: null,
    peers: [],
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
  return { peers: round === null ? [] : round.replies.map(({ from }) => from), round: null };
}

/** A peer that has lost its trust since it showed its tree may have older objects now (PROTOCOL R21). */
export function isObjects(body: ReplyBody): body is Extract<ReplyBody, { kind: "objects" }> {
  return body.kind === "objects" && body.trusted;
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
    wanted: differences.filter((one) => isWanted(context.input, one)).map(({ key }) => key),
    surplus: [...context.surplus, ...surplusIn(context.input, differences)],
    remote: null,
  };
}

function isWanted(input: ExchangeInput, { local, remote }: Difference): boolean {
  return remote !== null && (local === null || isReplaced(input, local.ballot, remote.ballot));
}

/**
 * PROTOCOL R18: a newer ballot replaces an older one. A follower also gives up a write of an earlier epoch that is newer than its leader's object.
 * The leader has read a quorum without finding that write, so no quorum has it.
 */
export function isReplaced({ sync, epoch }: ExchangeInput, local: Ballot, remote: Ballot): boolean {
  const order = compareBallots(remote, local);
  return order > 0 || (order < 0 && !sync && local.epoch < epoch);
}

/**
 * Entries that the leader does not have. A quorum has promised its epoch, so no older write can be acknowledged any more; and it has read
 * everything that was. Newer ones are its own, on their way to this peer.
 */
function surplusIn({ trusted, epoch }: ExchangeInput, differences: readonly Difference[]): ExchangeEntry[] {
  const found: ExchangeEntry[] = [];
  for (const { key, local, remote } of differences)
    if (!trusted && local !== null && remote === null && local.ballot.epoch < epoch)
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
