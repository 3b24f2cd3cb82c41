/**
 * Peer `a` of the ensemble {a, b, c}: what its host, its fellow peers and time can do to it, while the third member is
 * replaced (c by d, d by c), or `a` itself is to be a member no more.
 */
import { defineModel, type ModelOptions } from "quorate/coverage";
import { peerMachine } from "#machines/peer/machine";
import type { PeerContext, PeerEventOf, PeerInput } from "#machines/peer/types";
import {
  compareFacts,
  initialFact,
  isMember,
  newestFact,
  noPromise,
  type Fact,
  type View,
  type Views,
} from "#protocol/consensus/fact";
import type { PeerId } from "#protocol/identifiers";
import type { ReplyBody } from "#protocol/messages";
import { bitOf } from "#protocol/consensus/quorum";
import {
  clearPending,
  joinViews,
  newestView,
  proposeViews,
  seqSince,
  settleViews,
  stageOf,
} from "#protocol/consensus/views";
import { chartSettings } from "./chart-settings.ts";
import { isUntrusted } from "#machines/peer/guards";
import { carriedMembers, isCarried, mustAbandon } from "#machines/peer/members";

interface At {
  readonly context: PeerContext;
  readonly nowMs: number;
}

const members = ["a", "b", "c"];
/** A change is given up before a leader's quorum is, and a leader that leaves goes before its next tick: time alone must show each. */
const settings = chartSettings({ changeTimeoutMs: 20, quorumTimeoutMs: 40 });
const input: PeerInput = { self: "a", settings, firstReq: 100, seed: 1 };

const record = (fact: Fact, trusted: boolean, restartWaitMs = 0) => ({
  record: { promised: noPromise, fact, trusted, restartWaitMs },
});
const from = (peer: string, nowMs: number) => ({ from: peer, req: 7, at: nowMs });
const epochOf = ({ promised, fact }: PeerContext): number => Math.max(promised.epoch, fact.epoch);

const thirdOf = ({ fact }: PeerContext): PeerId => (newestView(fact).includes("d") ? "d" : "c");
const isAlone = ({ fact }: PeerContext): boolean => fact.views.flat().join() === "a";
/** Without leases, only the acceptance of a commit differs. Such a peer gets no votes and no changes, which keeps the search small. */
const hasNoLease = ({ settings: own }: PeerContext): boolean => own.leaseMs === 0;
const replacement = (fact: Fact): View => ["a", "b", newestView(fact).includes("d") ? "c" : "d"];

/** A fact of `leader` over the peer's own views. */
function factFrom({ fact }: PeerContext, leader: string, epoch: number, seq: number): Fact {
  return { ...fact, epoch, seq, leader, views: fact.views.flat().length === 0 ? [members] : fact.views };
}

/** What comes after a fact when its leader makes the members `view`: proposed, joint, settling, stable, one after the other. */
function stepTo(fact: Fact, view: View): Fact {
  switch (stageOf(fact)) {
    case "stable":
      return proposeViews(fact, view);
    case "proposed":
      return joinViews(fact);
    case "joint":
      return settleViews(fact);
    case "settling":
      return clearPending(fact);
  }
}

function commit(make: (context: PeerContext) => { readonly by: string; readonly fact: Fact } | undefined) {
  return ({ context, nowMs }: At) => {
    const made = isAlone(context) ? undefined : make(context);
    return made === undefined ? undefined : { ...from(made.by, nowMs), fact: made.fact };
  };
}

/** The leader of the present fact goes on. */
function next(step: (fact: Fact) => Fact | undefined) {
  return commit((context) => {
    const leader = context.fact.leader === "" ? "b" : context.fact.leader;
    if (leader === context.self || hasNoLease(context)) return undefined;
    // A deposed leader is one epoch behind, because `abstract` does not tell larger gaps apart.
    const epoch = Math.max(1, context.fact.epoch, context.promised.epoch - 1);
    const fact = step(factFrom(context, leader, epoch, context.fact.seq));
    return fact === undefined ? undefined : { by: leader, fact };
  });
}

/** An answer to the round that is awaited; none, no event. The third answers after b: which comes first makes no difference. */
function answer(peer: "b" | "third" | "stranger", body: (context: PeerContext) => ReplyBody | undefined, above = 0) {
  return ({ context, nowMs }: At) => {
    const { round, promised } = context;
    const isSilent = hasNoLease(context) && context.expectedReplyKind !== "probed";
    const made = round === null || isSilent ? undefined : body(context);
    if (round === null || made === undefined) return undefined;
    const voted = round.valid | round.nacks;
    if (peer === "third" && (voted & bitOf(round.electorate.members, "b")) === 0) return undefined;
    const by = peer === "b" ? "b" : peer === "third" ? thirdOf(context) : "z";
    return { from: by, req: round.req, at: nowMs, epoch: promised.epoch + above, body: made };
  };
}

/** Only where `kind` is awaited. */
function ifAwaits(kind: ReplyBody["kind"], body: (context: PeerContext) => ReplyBody) {
  return (context: PeerContext) => (context.expectedReplyKind === kind ? body(context) : undefined);
}

/** Only of a peer that is in no view by its own fact. */
function ifOutside(body: (context: PeerContext) => ReplyBody | undefined) {
  return (context: PeerContext) => (isMember(context.self, context.fact.views) ? undefined : body(context));
}

/** Only of a peer that has promised nothing yet, which keeps the search small. */
function ifNew(body: (context: PeerContext) => ReplyBody | undefined) {
  return (context: PeerContext) => (context.promised.epoch === 0 ? body(context) : undefined);
}

/** `copied`: it has copied the leader since it took that fact. */
const granted = (seq: number, copied: boolean): ReplyBody => ({
  kind: "granted",
  leaseMs: 300,
  seq,
  copied: copied ? seq : 0,
});

/** What a willing peer answers. */
function vote(context: PeerContext): ReplyBody {
  switch (context.expectedReplyKind) {
    case "probed":
      return { kind: "probed", fact: context.fact, leader: "", leaderAgeMs: 0, trusted: true };
    case "promise":
      return { kind: "promise", fact: context.fact };
    case "granted":
      return granted(context.leadership.askedSeq, false);
    default:
      return { kind: "ok" };
  }
}

/** Knows a fact of `b`, newer than the peer's own. */
function probeReplyWith(
  make: (fact: Fact) => Fact,
  leader: string,
  leaderAgeMs = 10,
): (context: PeerContext) => ReplyBody {
  return (context) => ({
    kind: "probed",
    fact: newestFact(context.fact, [make(factFrom(context, "b", epochOf(context), context.fact.seq + 1))]),
    leader,
    leaderAgeMs,
    trusted: true,
  });
}

/** Views without `a`, committed. */
const elsewhere = (fact: Fact): Fact => ({
  ...fact,
  views: [["b", "c", "d"]],
  pending: { ...fact.pending, views: [] },
});

/** ... and those of an ensemble that is about to take it in. */
const takingIn = (fact: Fact): Fact => ({
  ...fact,
  pending: { vsn: { epoch: fact.epoch, seq: fact.seq }, views: [members, ...fact.views] },
});

/** ... and those of one that has removed it and added it again. */
const addedAgain = (fact: Fact): Fact => ({
  ...fact,
  joined: [{ peer: "a", vsn: { epoch: fact.epoch, seq: fact.seq } }],
});

/** ... and those of one that has gained a member. */
const grown = (fact: Fact): Fact => ({ ...fact, views: [[...members, "e"]] });

/** A follower that has taken the present fact, and has copied the leader since; its answer comes after its round has ended. */
const lateGrant =
  (peer: "b" | "third") =>
  ({ context, nowMs }: At) => ({
    from: peer === "b" ? "b" : thirdOf(context),
    req: (context.round?.req ?? context.nextReq) - 1,
    at: nowMs,
    epoch: context.promised.epoch,
    body: granted(context.fact.seq, true),
  });

const events: ModelOptions<typeof peerMachine>["events"] = {
  ready: {
    trusted: record(initialFact(members), true, 90),
    untrusted: record(initialFact(members), false),
    outsider: record(initialFact(["b", "c"]), true),
    alone: record(initialFact(["a"]), true),
  },
  settingsChanged: {
    shorterLease: { settings: chartSettings({ leaseMs: 250 }) },
    noLease: ({ context }) =>
      context.promised.epoch === 0 && !isAlone(context) ? { settings: { ...settings, leaseMs: 0 } } : undefined,
  },
  leasePromiseEnded: {
    current: ({ context }) => (context.leasePromise === null ? undefined : { id: context.leasePromise.id }),
    earlier: ({ context }) => ({ id: (context.leasePromise?.id ?? context.nextReq) - 1 }),
  },
  exchangeComplete: {
    current: ({ context }) => ({ job: context.job }),
    earlier: ({ context }) => ({ job: context.job - 1 }),
  },
  exchangeFailed: {
    current: ({ context }) => ({ job: context.job, reason: "test" }),
    earlier: ({ context }) => ({ job: context.job - 1, reason: "test" }),
  },
  repairComplete: {
    whole: ({ context }) => ({ job: context.job, isWhole: true }),
    lossy: ({ context }) => ({ job: context.job, isWhole: false }),
    earlier: ({ context }) => ({ job: context.job - 1, isWhole: true }),
  },
  objectsDamaged: { known: {} },
  writesMissed: { known: {} },
  treeCorrupted: { damage: { reason: "test" } },
  higherEpochSeen: {
    higher: ({ context }) => ({ epoch: epochOf(context) + 1 }),
    same: ({ context }) => ({ epoch: context.promised.epoch }),
  },
  leaseLost: {
    current: ({ context }) => ({ epoch: context.promised.epoch }),
    earlier: ({ context }) => ({ epoch: context.promised.epoch - 1 }),
  },
  drained: { done: {} },
  leaderGone: {
    leader: ({ context }) => ({ leader: context.leader === "" ? "b" : context.leader }),
    other: { leader: "z" },
  },
  commitDue: { silent: { silentNodes: ["c"] }, unequal: { silentNodes: [] } },
  stepDown: { handingOver: { reason: "test", successor: "b" } },
  updateMembers: {
    replaceThird: ({ context }) => ({
      id: 9,
      changes: [
        { op: "remove", peer: thirdOf(context) },
        { op: "add", peer: thirdOf(context) === "c" ? "d" : "c" },
      ],
    }),
    withdraw: { id: 10, changes: [] },
    leave: { id: 9, changes: [{ op: "remove", peer: "a" }] },
    unknown: { id: 9, changes: [{ op: "remove", peer: "z" }] },
  },
  probe: { fromB: ({ nowMs }) => ({ ...from("b", nowMs), contactAt: 0 }) },
  prepare: {
    higher: ({ context, nowMs }) =>
      isAlone(context) ? undefined : { ...from("b", nowMs), epoch: epochOf(context) + 1 },
    repeated: ({ context, nowMs }) => {
      const { epoch, candidate } = context.promised;
      return candidate === "b" ? { ...from(candidate, nowMs), epoch } : undefined;
    },
    taken: ({ context, nowMs }) => ({ ...from("c", nowMs), epoch: context.promised.epoch }),
  },
  newEpoch: {
    promised: ({ context, nowMs }) => ({
      ...from(context.promised.candidate || "b", nowMs),
      epoch: context.promised.epoch,
    }),
    stale: ({ context, nowMs }) => ({ ...from("b", nowMs), epoch: context.promised.epoch - 1 }),
    foreign: ({ context, nowMs }) => ({ ...from("c", nowMs), epoch: context.promised.epoch + 1 }),
    ofRival: ({ context, nowMs }) => ({ ...from("c", nowMs), epoch: context.promised.epoch }),
  },
  commit: {
    newEpoch: commit((context) => ({ by: "b", fact: factFrom(context, "b", epochOf(context) + 1, 1) })),
    next: next((fact) => ({ ...fact, seq: fact.seq + 1 })),
    again: commit((context) => ({ by: context.fact.leader || "b", fact: context.fact })),
    replaces: next((fact) => (isMember("a", fact.views) ? stepTo(fact, replacement(fact)) : undefined)),
    addedAgain: next((fact) => (isMember("a", fact.views) ? addedAgain({ ...fact, seq: fact.seq + 1 }) : undefined)),
    withoutMe: next((fact) => (stageOf(fact) === "stable" ? elsewhere({ ...fact, seq: fact.seq + 1 }) : undefined)),
    stale: commit((context) => ({ by: "b", fact: factFrom(context, "b", context.promised.epoch - 1, 9) })),
    ofSecondLeader: commit((context) => {
      const { epoch, seq, leader } = context.fact;
      const isCurrent = leader === "b" && epoch === context.promised.epoch;
      return isCurrent ? { by: "c", fact: factFrom(context, "c", epoch, seq + 1) } : undefined;
    }),
    forged: commit((context) => ({ by: "b", fact: factFrom(context, "c", epochOf(context) + 1, 1) })),
  },
  exchange: {
    sync: ({ context, nowMs }) => ({
      ...from(context.promised.candidate || "b", nowMs),
      epoch: context.promised.epoch,
      sync: true,
      joined: context.fact.joined,
    }),
    copy: ({ context, nowMs }) => ({ ...from("b", nowMs), epoch: context.promised.epoch, sync: false, joined: [] }),
    stale: ({ context, nowMs }) => ({
      ...from("b", nowMs),
      epoch: context.promised.epoch - 1,
      sync: false,
      joined: [],
    }),
  },
  handover: {
    toMe: ({ context }) => ({ from: context.leader || "b", epoch: context.promised.epoch, successor: "a" }),
    toOther: ({ context }) => ({ from: context.leader || "b", epoch: context.promised.epoch, successor: "c" }),
    stale: ({ context }) => ({ from: context.leader || "b", epoch: context.promised.epoch - 1, successor: "a" }),
    foreign: ({ context }) => ({ from: "z", epoch: context.promised.epoch, successor: "a" }),
  },
  reply: {
    vote: answer("b", vote),
    voteOfThird: answer("third", vote),
    copiedB: answer(
      "b",
      ifAwaits("granted", ({ leadership }) => granted(leadership.askedSeq, true)),
    ),
    copiedThird: answer(
      "third",
      ifAwaits("granted", ({ leadership }) => granted(leadership.askedSeq, true)),
    ),
    claim: answer(
      "b",
      ifAwaits(
        "probed",
        probeReplyWith((fact) => fact, "b"),
      ),
    ),
    oldClaim: answer(
      "b",
      ifNew(
        ifAwaits(
          "probed",
          probeReplyWith((fact) => fact, "b", settings.followerTimeoutMs),
        ),
      ),
    ),
    claimOfMe: answer(
      "b",
      ifNew(
        ifAwaits(
          "probed",
          probeReplyWith((fact) => fact, "a"),
        ),
      ),
    ),
    elsewhere: answer("b", ifAwaits("probed", probeReplyWith(elsewhere, ""))),
    addedAgain: answer("b", ifAwaits("probed", probeReplyWith(addedAgain, ""))),
    grown: answer("b", ifNew(ifAwaits("probed", probeReplyWith(grown, "")))),
    takingBack: answer(
      "b",
      ifAwaits(
        "probed",
        probeReplyWith((fact) => takingIn(elsewhere(fact)), ""),
      ),
    ),
    takingIn: answer("b", ifOutside(ifAwaits("probed", probeReplyWith(takingIn, "")))),
    promiseAddedAgain: answer(
      "b",
      ifAwaits("promise", (context) => ({
        kind: "promise",
        fact: addedAgain(factFrom(context, "b", context.fact.epoch, context.fact.seq + 1)),
      })),
    ),
    promiseElsewhere: answer(
      "b",
      ifAwaits("promise", (context) => ({
        kind: "promise",
        fact: elsewhere(factFrom(context, "b", context.fact.epoch, context.fact.seq + 1)),
      })),
    ),
    refusal: answer("b", () => ({ kind: "nack", reason: "state" })),
    refusalOfThird: answer("third", () => ({ kind: "nack", reason: "state" })),
    higherRefusal: answer("b", () => ({ kind: "nack", reason: "epoch" }), 1),
    wrongKind: answer("b", () => ({ kind: "exchanging" })),
    stranger: answer("stranger", vote),
    lateOfB: lateGrant("b"),
    lateOfThird: lateGrant("third"),
    copiedNewcomer: ({ context, nowMs }) => {
      const { fact, promised, leadership } = context;
      const newcomer = fact.pending.views[0]?.find((peer) => !isMember(peer, fact.views));
      if (context.leader !== context.self || newcomer === undefined) return undefined;
      return {
        from: newcomer,
        req: leadership.askedReq,
        at: nowMs,
        epoch: promised.epoch,
        body: granted(fact.seq, true),
      };
    },
    late: ({ context, nowMs }) => ({ ...(lateGrant("b")({ context, nowMs }) as PeerEventOf<"reply">), epoch: 0 }),
  },
};

/** What decides how it goes on, without counters: epochs, sequence numbers and ids only as they stand to one another. */
function abstract(
  context: PeerContext,
  { value, status }: { readonly value: unknown; readonly status: string },
): unknown {
  if (status !== "active") return isAlone(context);
  const { self, promised, fact, probedFact, leasePromise, leader, round, trusted } = context;
  const whose = (peer: string): string => (peer === self ? "self" : peer);
  const known = probedFact !== null && compareFacts(probedFact, fact) > 0 ? probedFact : fact;
  return {
    trusted,
    isUntrusted: isUntrusted(context),
    isPromisedToB: promised.candidate === "b",
    factLeader: whose(fact.leader),
    // The first leader's facts are of epoch 1.
    promisedAboveFact: [fact.epoch, Math.max(1, fact.epoch)].map((epoch) => Math.sign(promised.epoch - epoch)),
    leasePromise: leasePromise === null ? null : leasePromise.to === "b",
    views: named([...fact.views, ...fact.pending.views.slice(0, 1)]),
    stage: stageOf(fact),
    known: [isMember(self, known.views), isMember(self, known.pending.views), isMember("e", known.views)],
    hasLed: leader === self,
    hasNoLease: hasNoLease(context),
    round:
      round === null ? null : { valid: round.valid, nacks: round.nacks, members: named([round.electorate.members]) },
    ...(isIn(value, "leading") ? leads(context) : {}),
    ...(isIn(value, "following")
      ? {
          leader: whose(leader),
          isCopyInTime: context.copy.runningSeq >= seqSince(fact, fact.viewVsn),
          hasCopied: context.copy.completeSeq > 0,
        }
      : {}),
  };
}

const isIn = (value: unknown, state: string): boolean => typeof value === "object" && value !== null && state in value;

/** Whoever is third is the same. */
function named(views: Views): Views {
  return views.map((view) => view.map((peer) => (peer === "d" ? "c" : peer)));
}

/** What a leader has heard of its followers, as far as the present step of a change depends on it. */
function leads(context: PeerContext): object {
  const { fact } = context;
  const { committedSeq, ackedSeqByPeer, copied } = context.leadership;
  const stage = stageOf(fact);
  const carried = carriedMembers(context);
  const holds = (peer: string): boolean =>
    stage === "stable"
      ? carried.includes(peer)
      : stage === "joint"
        ? (copied[peer] ?? 0) >= seqSince(fact, fact.viewVsn)
        : stage === "proposed" && (ackedSeqByPeer[peer] ?? 0) >= seqSince(fact, fact.pending.vsn);
  return {
    isCommitted: committedSeq >= fact.seq,
    isCarried: isCarried(context),
    holders: newestView(fact).map(holds),
    mustAbandon: stage === "proposed" && mustAbandon(context),
    copies: stage === "proposed" ? fact.pending.views[0]?.map((peer) => (copied[peer] ?? 0) > 0) : null,
  };
}

const replaced = "a round that meets its quorum says so within the step: no other is asked for in between";

export const peerModel = defineModel(peerMachine, {
  name: "peer",
  input,
  events,
  internal: ["quorumMet", "timeout", "factChanged", "removed"],
  abstract,
  limits: { perConfiguration: 1000 },
  unreachable: {
    "transition leading.commit.committing|quorumMet|1": replaced,
    "guard leading.commit.committing|quorumMet|0 = false": replaced,
    "condition action collectReply [context.round === null] = true": "the guard `isAwaitedReply` needs an open round",
    "condition action collectReply [isNack(event.body)] = true":
      "no round expects a nack, so the check of the reply's kind refuses it too",
    "condition action giveUpRound [context.round !== null] = false":
      "the end of a round leaves the state whose timer would give it up",
    'condition action on entry of following.tree.exchanging [purpose === "sync"] = true': "a follower only copies",
    'condition action on entry of leading.tree.syncing [purpose === "sync"] = false': "a leader only syncs",
  },
});
