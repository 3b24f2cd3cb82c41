/** How the peer machine's memory changes: plain functions of context and event, named by the chart's assign actions. */
import { compareFacts, initialFact, isMember, newestFact, noPromise, type Fact } from "#protocol/consensus/fact";
import { invariant } from "#common/errors";
import type { ReplyBody } from "#protocol/messages";
import type { Round } from "#protocol/consensus/quorum";
import { restartWaitMs } from "#protocol/settings";
import { factsIn, isTrustedBy, knownFact, leaderIn } from "./guards.ts";
import { initialLeadership } from "./members.ts";
import type { PeerContext, PeerEventOf, PeerInput, PeerReply, PeerUpdate } from "./types.ts";

const nothingCopied = { runningSeq: 0, completeSeq: 0 };

export function initialContext(input: PeerInput): PeerContext {
  return {
    self: input.self,
    settings: input.settings,
    promised: noPromise,
    fact: initialFact([]),
    trusted: false,
    restartWaitMs: 0,
    probedFact: null,
    epochSeen: 0,
    leader: "",
    leaderContactAt: 0,
    leasePromise: null,
    round: null,
    expectedReplyKind: "probed",
    job: 0,
    nextReq: input.firstReq,
    seed: input.seed,
    leadership: initialLeadership,
    copy: nothingCopied,
  };
}

/** What the disk held. A restarted peer may have granted a lease that it no longer remembers (PROTOCOL R11, P5). */
export function load(context: PeerContext, event: PeerEventOf<"ready">): PeerUpdate {
  const { promised, fact, trusted, restartWaitMs: waitMs } = event.record;
  return {
    promised,
    fact,
    trusted,
    restartWaitMs: waitMs,
    epochSeen: Math.max(promised.epoch, fact.epoch),
    leasePromise: waitMs > 0 ? { to: "", id: context.nextReq } : null,
    nextReq: context.nextReq + 1,
  };
}

/**
 * A new member may promise before it has accepted the proposal that added it. Its data begin with the epoch of its first promise, so it
 * stores that epoch in place of the proposal: see `isTrustedBy`. It is no candidate before it has accepted a fact.
 */
function noteFirstEpoch({ self, promised, fact }: PeerContext, epoch: number): PeerUpdate {
  if (promised.epoch > 0 || isMember(self, fact.views)) return {};
  return { fact: { ...fact, joined: [{ peer: self, vsn: { epoch, seq: 0 } }] } };
}

/** The promise is the epoch from now on (PROTOCOL R3): whatever was awaited or followed belongs to the past. */
export function promise(context: PeerContext, event: PeerEventOf<"prepare">): PeerUpdate {
  invariant(event.epoch > context.promised.epoch, "a promise only rises");
  return {
    ...noteFirstEpoch(context, event.epoch),
    promised: { epoch: event.epoch, candidate: event.from },
    epochSeen: Math.max(context.epochSeen, event.epoch),
    leader: "",
    ...forgetCopy(context),
  };
}

/** A candidate's own promise, above everything it has met (PROTOCOL R5, R15). A rival may win this epoch: it has not copied that one. */
export function candidacy(context: PeerContext): PeerUpdate {
  const epoch = Math.max(context.promised.epoch, context.fact.epoch, context.epochSeen) + 1;
  return { promised: { epoch, candidate: context.self }, epochSeen: epoch, leader: "", ...forgetCopy(context) };
}

/** PROTOCOL R4: the candidate goes on from the newest fact among its own and those promised with. */
export function adoptNewestFact(context: PeerContext, replies: readonly PeerReply[]): PeerUpdate {
  const fact = newestFact(context.fact, factsIn(replies));
  return { trusted: isTrustedBy(context, fact), fact, probedFact: null };
}

/** The facts in probe replies name the peers to ask next. They are not stored. */
export function noteProbedFacts(context: PeerContext, replies: readonly PeerReply[]): PeerUpdate {
  const epochSeen = replies.reduce((highest, reply) => Math.max(highest, reply.epoch), context.epochSeen);
  return { probedFact: knownFact(context, replies), epochSeen };
}

/** Waiting for the commit of the leader that the probe found. */
export function followProbedLeader(context: PeerContext, replies: readonly PeerReply[]): PeerUpdate {
  return { leader: leaderIn(context, replies) };
}

export function acceptNewEpoch(_context: PeerContext, event: PeerEventOf<"newEpoch">): PeerUpdate {
  return { leader: event.from, leaderContactAt: event.at };
}

/** PROTOCOL P3: only ever a newer fact, or the same one again as a heartbeat. */
export function acceptCommit(context: PeerContext, event: PeerEventOf<"commit">): PeerUpdate {
  const { fact, from } = event;
  const order = compareFacts(fact, context.fact);
  invariant(order >= 0 && fact.epoch >= context.promised.epoch, "facts only rise");
  invariant(order > 0 || fact.leader === context.fact.leader, "one ballot, one leader");
  const { leaseMs } = context.settings;
  return {
    trusted: isTrustedBy(context, fact),
    promised: fact.epoch > context.promised.epoch ? { epoch: fact.epoch, candidate: from } : context.promised,
    ...(fact.epoch > context.promised.epoch ? forgetCopy(context) : {}),
    fact: order > 0 ? fact : context.fact,
    probedFact: null,
    epochSeen: Math.max(context.epochSeen, fact.epoch),
    leader: from,
    leaderContactAt: event.at,
    leasePromise: leaseMs > 0 ? { to: from, id: context.nextReq } : context.leasePromise,
    restartWaitMs: Math.max(context.restartWaitMs, restartWaitMs(context.settings)),
    nextReq: context.nextReq + 1,
  };
}

/** The first fact of this leader's epoch. Heartbeats repeat it; only a change gives it a new seq. */
export function beginEpoch(context: PeerContext): PeerUpdate {
  const { self, promised } = context;
  invariant(promised.candidate === self, "only the promised candidate leads");
  invariant(promised.epoch > context.fact.epoch, "a new leader's epoch is above every fact it adopted");
  const fact: Fact = { ...context.fact, epoch: promised.epoch, seq: 1, leader: self };
  return { fact, leader: self, leasePromise: null, leadership: initialLeadership };
}

/** A copy that begins before the first commit of this epoch has no fact to name. */
export function beginCopy({ fact, promised }: PeerContext): PeerUpdate {
  return { copy: { runningSeq: fact.epoch === promised.epoch ? fact.seq : 0, completeSeq: 0 } };
}

export function forgetCopy({ copy }: PeerContext): PeerUpdate {
  return { copy: { ...copy, completeSeq: 0 } };
}

/** Rule 2 of docs/internals/decisions/0015. */
export function endCopy({ copy }: PeerContext): PeerUpdate {
  return { trusted: true, copy: { ...copy, completeSeq: copy.runningSeq } };
}

export function noteHigherEpoch(context: PeerContext, event: PeerEventOf<"higherEpochSeen">): PeerUpdate {
  return { epochSeen: Math.max(context.epochSeen, event.epoch) };
}

/** A deadline clears only the promise that it was set for. */
export function clearLeasePromise(context: PeerContext, event: PeerEventOf<"leasePromiseEnded">): PeerUpdate {
  return context.leasePromise !== null && context.leasePromise.id === event.id
    ? { leasePromise: null, restartWaitMs: 0 }
    : {};
}

export function nextJob(context: PeerContext): PeerUpdate {
  return { job: context.nextReq, nextReq: context.nextReq + 1 };
}

export function roundOpened(
  context: PeerContext,
  round: Round<ReplyBody>,
  expectedReplyKind: ReplyBody["kind"],
): PeerUpdate {
  return { round, expectedReplyKind, nextReq: context.nextReq + 1 };
}

/** One step of a 32-bit linear congruential generator: the jitter is the machine's own data, so a replay repeats it. */
export function nextSeed(context: PeerContext): PeerUpdate {
  return { seed: (Math.imul(context.seed, 1_664_525) + 1_013_904_223) >>> 0 };
}

export function electionDelayMs(context: PeerContext): number {
  return (context.seed >>> 8) % (Math.floor(context.settings.electionJitterMs) + 1);
}
