/**
 * The peer as its surroundings can drive it: messages on the bus, its host's own doings brought about by their causes, and the
 * lease's deadline in time. What nobody outside can bring about is not here, and has its reason in `beyondReach`.
 */
import type { AnyMachineSnapshot } from "xstate";
import { defineModel } from "#coverage/coverage";
import { peerMachine } from "#machines/peer/machine";
import type { ExchangeParams, PeerContext, PeerInput } from "#machines/peer/types";
import { isMember } from "#protocol/consensus/fact";
import { defaultSettings, type Settings } from "#protocol/settings";
import { peerModel } from "./models/peer.ts";

/**
 * Exchanges wait for the test; no deadline falls on the same millisecond as another. A host ticks at whole multiples of `tickMs`, the chart
 * after a whole `tickMs`: with 1 ms that is the same moment.
 */
export const hostSettings: Settings = {
  ...defaultSettings,
  tickMs: 1,
  exchangeTimeoutMs: 10_000_000,
  leaseMs: 287,
  clockDrift: 0,
  changeTimeoutMs: 151,
};

export const hostInput: PeerInput = { self: "a", settings: hostSettings, firstReq: 100, seed: 1 };

/** The store says that the objects of keys with this prefix are damaged. */
export const damagedKey = "damaged";

interface At {
  readonly context: PeerContext;
  readonly snapshot: AnyMachineSnapshot;
  readonly nowMs: number;
}

type Cases = Readonly<Record<string, (at: At) => object | undefined>>;
const asCases = peerModel.events as unknown as Readonly<Record<string, Readonly<Record<string, unknown>>>>;

/** Cases of the peer's own model, kept where `isPossible`. */
function from(
  event: string,
  names: readonly string[],
  isPossible: (at: At, payload: Payload) => boolean = () => true,
): Cases {
  return Object.fromEntries(
    names.map((name) => [
      name,
      (at: At) => {
        const given = asCases[event]?.[name];
        const payload = (typeof given === "function" ? (given as (at: At) => unknown)(at) : given) as
          Payload | undefined;
        return payload !== undefined && isPossible(at, payload) ? payload : undefined;
      },
    ]),
  );
}

interface Payload {
  readonly epoch?: number;
  readonly from?: string;
  readonly fact?: { readonly epoch: number };
}

const all = (event: string): string[] => Object.keys(asCases[event] ?? {});
/** What the wire carries: epochs are never below zero, and a peer sends itself nothing. */
const isSendable = ({ context }: At, payload: Payload): boolean =>
  (payload.epoch ?? 0) >= 0 && (payload.fact?.epoch ?? 0) >= 0 && payload.from !== context.self;
/** A leader goes on with a fact of views that the peer is in: `withoutMe` is the other case. */
const isOfMember = (at: At, payload: Payload): boolean =>
  isSendable(at, payload) && isMember(at.context.self, at.context.fact.views);
const isIn = ({ snapshot }: At, ...states: readonly string[]): boolean =>
  states.some((state) => snapshot.value === state || (typeof snapshot.value === "object" && state in snapshot.value));

/** An exchange runs while the chart waits for it. A copy from before the first commit fails at once. */
const isExchanging = (at: At): boolean => {
  const { following, leading } = at.snapshot.value as Readonly<Record<string, Readonly<Record<string, string>>>>;
  return (following?.["tree"] === "exchanging" && at.context.copy.runningSeq > 0) || leading?.["tree"] === "syncing";
};
/** Beats of the leader's node stand for its commits, and a beat comes after each step: `real-peer.ts`. */
const isCarried = ({ snapshot }: At): boolean =>
  (snapshot.value as Readonly<Record<string, Readonly<Record<string, string>>>>)["following"]?.["leader"] === "carried";
/** Damage is found by whoever asks for the object. */
const isReadable = (at: At): boolean => !isIn(at, "setup", "repair", "stopped");

const over = "an exchange or a repair that is over: the host drops what it says itself";
const dataPlane = "comes from the data plane, while a client's request is under way: test/services/peer";
const unread = "the host reads no tree there";
const foreign = "the host tells of the leader that it follows, of nobody else";
const backend = "no backend of ours sends it";
const leaves =
  "a leader that leaves with nothing under way is gone at once: test/services/kv/draining, test/verification/scenarios/members";

const beats = "comes from the beats between nodes: test/services/liveness";

/** What nobody outside the host can bring about. */
const beyondReach: Readonly<Record<string, string>> = {
  ...peerModel.unreachable,
  "transition |backendReset|0": backend,
  "transition setup|backendReset|0": backend,
  "transition setup|treeCorrupted|0": unread,
  "transition repair|treeCorrupted|0": unread,
  "transition following.tree.exchanging|exchangeFailed|1": over,
  "guard following.tree.exchanging|exchangeFailed|0 = false": over,
  "transition following.tree.exchanging|exchangeComplete|1": over,
  "guard following.tree.exchanging|exchangeComplete|0 = false": over,
  "transition leading|exchangeFailed|1": over,
  "guard leading|exchangeFailed|0 = false": over,
  "transition leading.tree.syncing|exchangeComplete|1": over,
  "guard leading.tree.syncing|exchangeComplete|0 = false": over,
  "guard repair|repairComplete|1 = false": over,
  "transition repair|repairComplete|2": over,
  "transition following|leaderGone|1": foreign,
  "guard following|leaderGone|0 = false": foreign,
  "guard following.leader.inContact|leaderGone|0 = false": foreign,
  "state leading.views.leaving": leaves,
  "transition leading.views.settling||0": leaves,
  "guard leading.views.settling||0 = true": leaves,
  "transition leading.views.leaving|*": leaves,
  "transition pending|commit|1": leaves,
  "guard pending|commit|1 = true": leaves,
  "transition leading|commitDue|*": beats,
  "transition leading.commit.carried|commitDue|*": beats,
  "transition following.leader.carried|leasePromiseEnded|*": beats,
  "transition leading|leaseLost|*": dataPlane,
  "guard leading|leaseLost|*": dataPlane,
  "transition leading|higherEpochSeen|1": dataPlane,
  "guard leading|higherEpochSeen|0 = false": dataPlane,
};

export const peerHostModel = defineModel(peerMachine, {
  name: "peer host",
  input: hostInput,
  events: {
    // Alone, its exchanges end as they begin: nothing is left for a test to decide.
    ready: from("ready", ["trusted", "untrusted", "outsider"]),
    settingsChanged: { tighter: { settings: { ...hostSettings, leaseMs: 251 } } },
    exchangeComplete: from("exchangeComplete", ["current"], isExchanging),
    exchangeFailed: {
      current: (at: At) =>
        isExchanging(at) ? { job: at.context.job, reason: "the leader does not serve yet" } : undefined,
    },
    repairComplete: from("repairComplete", ["whole"], (at) => isIn(at, "repair")),
    // Only a trusted peer reads its tree for others.
    treeCorrupted: { damage: (at: At) => (isReadable(at) && at.context.trusted ? { reason: "test" } : undefined) },
    // A leader that serves fetches the object instead.
    objectsDamaged: { known: (at: At) => (isReadable(at) && !at.snapshot.hasTag("serving") ? {} : undefined) },
    // A former leader is left out, because `abstract` does not tell apart what it remembers of its own epoch.
    writesMissed: from(
      "writesMissed",
      ["known"],
      (at) =>
        isIn(at, "following") &&
        !at.snapshot.hasTag("exchanging") &&
        at.context.leadership.askedReq === 0 &&
        at.context.fact.pending.views.length === 0,
    ),
    leaderGone: from("leaderGone", ["leader"], (at) => isIn(at, "following") && at.context.leader !== ""),
    stepDown: from(
      "stepDown",
      ["handingOver"],
      (at) => isIn(at, "leading") && at.context.fact.views.flat().includes("b"),
    ),
    // Not "leave": a leader that leaves with nothing under way is gone before anybody can look.
    updateMembers: from("updateMembers", ["replaceThird", "withdraw", "unknown"]),
    stop: { asked: {} },
    ...Object.fromEntries(
      ["prepare", "newEpoch", "commit", "exchange", "handover", "reply"].map((event) => [
        event,
        // Of an ensemble that has taken back a member, a host is told by its manager.
        from(
          event,
          all(event).filter((one) => one !== "takingBack"),
          isSendable,
        ),
      ]),
    ),
    probe: {
      fromB: (at: At) => ({ from: "b", req: 7, at: at.nowMs, contactAt: isCarried(at) ? at.nowMs : 0 }),
    },
    commit: {
      ...from("commit", all("commit"), isSendable),
      ...from("commit", ["next"], isOfMember),
    },
  } as never,
  internal: [
    ...["quorumMet", "timeout", "factChanged", "removed"],
    ...["leasePromiseEnded", "higherEpochSeen", "leaseLost", "backendReset", "drained", "commitDue"],
  ],
  limits: { perConfiguration: 1000 },
  unreachable: beyondReach,
  abstract: peerModel.abstract as NonNullable<typeof peerModel.abstract>,
  /** What can be seen from outside: the record that is stored, and whom it follows. */
  observe: ({ promised, fact, trusted, restartWaitMs, leader }) => ({ promised, fact, trusted, restartWaitMs, leader }),
  reactions: {
    // PROTOCOL R11: the longest deadline stands, and is told by the newest name.
    promiseLease: ({ id, ms }: { readonly id: number; readonly ms: number }) =>
      ms <= 0
        ? undefined
        : {
            id: "leasePromise",
            afterMs: ms,
            keepLater: true,
            event: { type: "leasePromiseEnded", id } as { type: string },
          },
    // The host fails a copy that begins before the leader's first commit, and each retry takes a request id.
    startExchange: ({ job, sync }: ExchangeParams, { context }: { readonly context: PeerContext }) => ({
      id: "earlyCopy",
      afterMs: 0,
      event:
        sync || context.copy.runningSeq > 0
          ? null
          : ({ type: "exchangeFailed", job, reason: "the leader has sent no commit yet" } as { type: string }),
    }),
    cancelExchange: () => ({ id: "earlyCopy", afterMs: 0, event: null }),
    // While beats renew the lease, its promise does not end.
    joinBeats: () => ({ id: "leasePromise", afterMs: 0, event: null }),
    leaveBeats: (_: unknown, { context }: { readonly context: PeerContext }) => ({
      id: "leasePromise",
      afterMs: hostSettings.leaseMs,
      event: { type: "leasePromiseEnded", id: context.leasePromise?.id ?? 0 } as { type: string },
    }),
  },
});
