/** The peer machine's vocabulary: what it remembers, what it hears, what it asks its host to do. All plain data. */
import type { NodeName, PeerId } from "#protocol/identifiers";
import type { Fact, Joined, PeerRecord, Promised, Views } from "#protocol/consensus/fact";
import type { MembersCode, NackReason, ReplyBody } from "#protocol/messages";
import type { QuorumReply, Round } from "#protocol/consensus/quorum";
import type { QuorumEnd } from "#protocol/consensus/quorum-messaging";
import type { Settings } from "#protocol/settings";
import type { ViewChange } from "#protocol/consensus/views";

export type PeerReply = QuorumReply<ReplyBody>;

/** A lease that this peer may have granted: until it has passed, only its holder gets a promise (PROTOCOL R11). */
export interface LeasePromise {
  /** The leader it was granted to; empty after a restart, when it is not known any more. */
  readonly to: PeerId | "";
  /** Names the deadline, so that an earlier one that passes late clears nothing. */
  readonly id: number;
}

export interface PeerInput {
  readonly self: PeerId;
  /** Read at use: the host replaces it with `settingsChanged`. */
  readonly settings: Settings;
  /** Request ids count up from here. */
  readonly firstReq: number;
  /** Seeds the election jitter. */
  readonly seed: number;
}

/** The replies of a leader's followers, and the state of its change of the members. */
export interface Leadership {
  /** The newest fact of this epoch that each follower has taken, by its seq. */
  readonly ackedSeqByPeer: Readonly<Record<PeerId, number>>;
  /** The fact of this epoch that each follower had when its last complete copy of this leader began, by its seq. */
  readonly copied: Readonly<Record<PeerId, number>>;
  /** This leader has: its sync ended. */
  readonly synced: boolean;
  /** The last commit round and the fact that it asked for; the newest fact that a quorum has taken. */
  readonly askedReq: number;
  readonly askedSeq: number;
  readonly committedSeq: number;
  /** Names the request whose change is under way; 0: nobody here asked for one. */
  readonly change: number;
  /** Peers that are members no more and may not know it yet, and in how many more commits they are told. */
  readonly removedPeers: readonly PeerId[];
  readonly removalNoticesLeft: number;
  /** The last commit round that each follower has granted: who is there, and how lately. */
  readonly granted: Readonly<Record<PeerId, number>>;
  /** Nodes that do not answer beats, as the host said last: no beat stands for a commit to their members. */
  readonly silentNodes: readonly NodeName[];
  /** The latest commit round when the running change timeout began. */
  readonly watchedReq: number;
  /** The members of the new view that did not reply within the last change timeout. The change does not wait for their copies. */
  readonly silentPeers: readonly PeerId[];
  /** The latest plan during this change. Its `moveTarget` is kept when the move leaves the cluster state. */
  readonly plan?: PlacementPlan | undefined;
}

/** Tells a move of the planner from an operator's change of the members. */
export interface PlacementPlan {
  /** Whether only the planner changes this ensemble. */
  readonly isPlaced: boolean;
  /** The peer that the ensemble's move adds, or "". */
  readonly moveTarget: PeerId | "";
}

/** At most 19 properties: XState copies it at each change, and V8 takes twenty times as long for more. */
export interface PeerContext {
  readonly self: PeerId;
  readonly settings: Settings;
  /** Durable: see protocol/consensus/fact. */
  readonly promised: Promised;
  readonly fact: Fact;
  readonly trusted: boolean;
  readonly restartWaitMs: number;
  /** The newest fact in probe replies. It names the peers to ask, and is never stored (PROTOCOL R4). */
  readonly probedFact: Fact | null;
  /** Highest epoch met anywhere (PROTOCOL R5). */
  readonly epochSeen: number;
  /** Whom this peer follows; itself while it leads. */
  readonly leader: PeerId | "";
  /** The time of the leader's last message, on the host's monotonic clock. */
  readonly leaderContactAt: number;
  readonly leasePromise: LeasePromise | null;
  /** The quorum round that the present state awaits, and which kind of body is a vote in it. */
  readonly round: Round<ReplyBody> | null;
  readonly expectedReplyKind: ReplyBody["kind"];
  /** Names the running exchange or repair; answers to earlier ones are ignored. */
  readonly job: number;
  readonly nextReq: number;
  readonly seed: number;
  /** Of a leader, and of its epoch only: machines/peer/members. */
  readonly leadership: Leadership;
  /** Of a follower: the seq of the fact with which its running copy of the leader began, and its last complete one. 0: none. */
  readonly copy: { readonly runningSeq: number; readonly completeSeq: number };
}

interface FromPeer {
  readonly from: PeerId;
  readonly req: number;
  /** The host's monotonic clock when the message arrived. */
  readonly at: number;
}

export type PeerEvent =
  // from the host, about itself
  | { readonly type: "ready"; readonly record: PeerRecord }
  | { readonly type: "settingsChanged"; readonly settings: Settings }
  | { readonly type: "leasePromiseEnded"; readonly id: number }
  | { readonly type: "exchangeComplete"; readonly job: number }
  | { readonly type: "exchangeFailed"; readonly job: number; readonly reason: string }
  /** `isWhole`: everything is there again, or was never lost. */
  | { readonly type: "repairComplete"; readonly job: number; readonly isWhole: boolean }
  /** Some objects fail their checksums; the tree names them, so a follower fetches them from its leader. */
  | { readonly type: "objectsDamaged" }
  /** A follower has missed writes of its leader, and fetches them (PROTOCOL R28). */
  | { readonly type: "writesMissed" }
  | { readonly type: "treeCorrupted"; readonly reason: string }
  | { readonly type: "backendReset" }
  /** The data plane met a promise above this epoch. */
  | { readonly type: "higherEpochSeen"; readonly epoch: number }
  /** The lease ran out, and an epoch check found no quorum. Source: riak_ensemble `request_failed`. */
  | { readonly type: "leaseLost"; readonly epoch: number }
  | { readonly type: "leaderGone"; readonly leader: PeerId }
  /** Beats do not stand for this leader's commits at some member; these nodes answer none. */
  | { readonly type: "commitDue"; readonly silentNodes: readonly NodeName[] }
  /** What a leader that was told to drain had begun for clients has ended. */
  | { readonly type: "drained" }
  | { readonly type: "stepDown"; readonly reason: string; readonly successor: PeerId | "" }
  /** `id` is named in the answer. Source: riak_ensemble `update_members`. */
  | { readonly type: "updateMembers"; readonly id: number; readonly changes: readonly ViewChange[] }
  | { readonly type: "stop" }
  // from other peers
  /** `contactAt`: when a beat last stood for a commit of this peer's leader; 0 for never. */
  | ({ readonly type: "probe"; readonly contactAt: number } & FromPeer)
  | ({ readonly type: "prepare"; readonly epoch: number } & FromPeer)
  | ({ readonly type: "newEpoch"; readonly epoch: number } & FromPeer)
  | ({ readonly type: "commit"; readonly fact: Fact } & FromPeer)
  | ({
      readonly type: "exchange";
      readonly epoch: number;
      readonly sync: boolean;
      readonly joined: readonly Joined[];
    } & FromPeer)
  | { readonly type: "handover"; readonly from: PeerId; readonly epoch: number; readonly successor: PeerId | "" }
  | ({
      readonly type: "reply";
      readonly epoch: number;
      readonly body: ReplyBody;
      /** The host adds this while a change is proposed. */
      readonly plan?: PlacementPlan;
    } & FromPeer)
  // raised by the machine itself: a leader's fact is a new one, and is committed at once; a leader says that this peer is out
  | { readonly type: "factChanged" }
  | { readonly type: "removed" }
  // raised by the machine itself when an awaited round ends; both carry the valid replies
  | QuorumEnd<ReplyBody>;

export type PeerEventOf<T extends PeerEvent["type"]> = Extract<PeerEvent, { type: T }>;

/** A request to several peers, whose answers the present round awaits. */
export interface AskParams {
  readonly req: number;
  readonly to: readonly PeerId[];
  readonly ask:
    | { readonly type: "probe" }
    | { readonly type: "prepare"; readonly epoch: number }
    | { readonly type: "newEpoch"; readonly epoch: number }
    | { readonly type: "commit"; readonly fact: Fact };
}

export interface AnswerParams {
  readonly to: PeerId;
  readonly req: number;
  readonly epoch: number;
  readonly body: ReplyBody;
}

export interface ExchangeParams {
  readonly job: number;
  readonly epoch: number;
  /** A leader reads a quorum before it serves (PROTOCOL R16, R20); a follower copies its leader. */
  readonly sync: boolean;
  /** A quorum of these is asked: of a follower's copy, the leader alone. */
  readonly views: Views;
  readonly joined: readonly Joined[];
  /** Not of a trusted peer: it deletes what is older than this epoch and nobody has whom it asked. */
  readonly trusted: boolean;
}

/** How a change of members ended; `id` 0 is nobody's. */
export interface ChangeAnswer {
  readonly id: number;
  readonly code: MembersCode;
  readonly message: string;
}

export type { NackReason };

/** What an `assign` action changes in the context. */
export type PeerUpdate = Partial<PeerContext>;
