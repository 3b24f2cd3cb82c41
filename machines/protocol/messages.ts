/**
 * Everything that crosses the bus. On the wire each is a tuple whose shape transport/codec checks field by field;
 * here they are plain objects with a `type`.
 *
 * Request ids (`req`) count up from a random start chosen at each boot, so that a late reply to an earlier boot meets
 * no open request.
 *
 * One long file: all that may cross the bus is read in one place, beside the unions that list it.
 */
import type { Ballot } from "./ballot.ts";
import type { ClusterDigest, ClusterState } from "./cluster-state.ts";
import type { ErrorCode } from "./errors.ts";
import type { EnsembleName, NodeName, PeerId } from "./identifiers.ts";
import type { LockGranted } from "./lock.ts";
import type { Fact, Joined, Views } from "./fact.ts";
import type { StoredObject } from "./object.ts";
import type { ClientOp } from "./operations.ts";
import type { RingRequest, RingResponse, VnodeCommand, VnodeReply } from "./ring-messages.ts";
import type { TraceRecord } from "./trace.ts";
import type { InnerPage, SegmentPage } from "./tree.ts";
import type { Versions } from "./features.ts";
import type { Change } from "./watch.ts";
import type { ViewChange } from "./views.ts";

/** Between peers of one ensemble. */
interface PeerHeader {
  readonly ensemble: EnsembleName;
  readonly from: PeerId;
  readonly to: PeerId;
}

/** Source: riak_ensemble "Probe state". */
export interface Probe extends PeerHeader {
  readonly type: "probe";
  readonly req: number;
}
/** Source: riak_ensemble "Prepare state", phase one of an election. */
export interface Prepare extends PeerHeader {
  readonly type: "prepare";
  readonly req: number;
  readonly epoch: number;
}
/** Source: riak_ensemble "Prelead state", phase two. */
export interface NewEpoch extends PeerHeader {
  readonly type: "newEpoch";
  readonly req: number;
  readonly epoch: number;
}
/** Source: riak_ensemble "Facts": the leader's heartbeat. */
export interface Commit extends PeerHeader {
  readonly type: "commit";
  readonly req: number;
  readonly fact: Fact;
}
/** Source: riak_ensemble `check_epoch`: do you still follow me? */
export interface CheckEpoch extends PeerHeader {
  readonly type: "checkEpoch";
  readonly req: number;
  readonly epoch: number;
}
/**
 * May I read your data? `sync`: a new leader asks members before it serves; `joined` is its fact's, by which a member can find that it was
 * removed and added again. Otherwise a follower asks its leader. Source: riak_ensemble "Exchange state"; docs/decisions/0015.
 */
export interface ExchangeRequest extends PeerHeader {
  readonly type: "exchange";
  readonly req: number;
  readonly epoch: number;
  readonly sync: boolean;
  readonly joined: readonly Joined[];
}
/** Pages of one level of the tree (machines/protocol/tree): inner pages, or segments at level `treeHeight`. */
export interface TreeRequest extends PeerHeader {
  readonly type: "tree";
  readonly req: number;
  readonly epoch: number;
  readonly level: number;
  readonly indices: readonly number[];
}
/** Objects by key: exchange pulls with it, a leader repairs with it. */
export interface Fetch extends PeerHeader {
  readonly type: "fetch";
  readonly req: number;
  readonly epoch: number;
  readonly keys: readonly string[];
}
/** Replication of one object. Source: riak_ensemble "Put path". */
export interface Put extends PeerHeader {
  readonly type: "put";
  readonly req: number;
  readonly epoch: number;
  readonly object: StoredObject;
}
/** A leader asks whether a member holds exactly these tombstones and runs no exchange (PROTOCOL R10). */
export interface ReapCheck extends PeerHeader {
  readonly type: "reapCheck";
  readonly req: number;
  readonly epoch: number;
  readonly tombstones: readonly { readonly key: string; readonly ballot: Ballot }[];
}
/** Every member said so: these tombstones go. Nobody answers. */
export interface Reap extends PeerHeader {
  readonly type: "reap";
  readonly epoch: number;
  readonly tombstones: readonly { readonly key: string; readonly ballot: Ballot }[];
}
/** A leader that leaves: its lease is void from now on; `successor` may prepare at once. Sent after it stopped serving. */
export interface Handover extends PeerHeader {
  readonly type: "handover";
  readonly epoch: number;
  readonly successor: PeerId | "";
}
/** The answer to any request above. `epoch` is the replier's promised epoch. */
export interface Reply extends PeerHeader {
  readonly type: "reply";
  readonly req: number;
  readonly epoch: number;
  readonly body: ReplyBody;
}

export type ReplyBody =
  | { readonly kind: "nack"; readonly reason: NackReason }
  | {
      readonly kind: "probed";
      readonly fact: Fact;
      /** Whom the replier follows now (itself when leading), else empty. */
      readonly leader: PeerId | "";
      /** Milliseconds since the replier last heard from that leader; 0 when it leads itself. */
      readonly leaderAgeMs: number;
      readonly trusted: boolean;
    }
  | { readonly kind: "promise"; readonly fact: Fact }
  | { readonly kind: "ok" }
  /**
   * A commit was accepted and this much lease granted. `seq`: the fact's. `copied`: the seq of the fact that the follower had when its last
   * complete copy of this leader began; 0 without one (PROTOCOL R12).
   */
  | { readonly kind: "granted"; readonly leaseMs: number; readonly seq: number; readonly copied: number }
  /** The replier's data may be read, in the epoch that it answers with. */
  | { readonly kind: "exchanging" }
  /** In the order that was asked for; perhaps only the first of them, at least one. */
  | { readonly kind: "pages"; readonly pages: readonly InnerPage[] }
  | { readonly kind: "segments"; readonly pages: readonly SegmentPage[] }
  /** `missing`: keys that the replier holds no verified object of. `trusted`: whether the replier is, as it answers. */
  | {
      readonly kind: "objects";
      readonly trusted: boolean;
      readonly objects: readonly StoredObject[];
      readonly missing: readonly string[];
    }
  | { readonly kind: "stored"; readonly seq: number }
  | { readonly kind: "holding"; readonly keys: readonly string[] };

export const nackReasons = ["offline", "epoch", "state", "leader", "lease", "untrusted", "storage", "foreign"] as const;
export type NackReason = (typeof nackReasons)[number];

export type PeerMessage =
  | Probe
  | Prepare
  | NewEpoch
  | Commit
  | CheckEpoch
  | ExchangeRequest
  | TreeRequest
  | Fetch
  | Put
  | Handover
  | ReapCheck
  | Reap
  | Reply;

// ------------------------------------------------------------------------------------------------------------ liveness

/** In so many sums the commits are split that a beat stands for, so that one that differs says nothing about the others. */
export const beatBuckets = 64;
export const beatSumBytes = 16;

/** From one node to another, each tick: stands for the commits of the idle ensembles that the sender leads with a member there. */
export interface Beat {
  readonly type: "beat";
  readonly number: number;
  /** Over those commits: one after the other. */
  readonly sums: Uint8Array;
}

export interface BeatReply {
  readonly type: "beatReply";
  /** The start of the node that sent the beat. */
  readonly boot: string;
  readonly number: number;
  /** The lease that each peer in an equal bucket grants its leader. */
  readonly leaseMs: number;
  /** A bit for each sum: set where the peers of the replying node follow exactly these leaders. */
  readonly equal: Uint8Array;
}

// ------------------------------------------------------------------------------------------------------------- clients

/**
 * A client's request to the node that leads. A write names the boot and the epoch it is meant for (PROTOCOL R9): the leader
 * executes it only there and only once.
 */
export interface ClientRequest {
  readonly type: "request";
  /** Counts up within the client, which is the frame's sender. */
  readonly id: number;
  /** Every id below has been answered at the client: the node may forget them. */
  readonly floor: number;
  readonly ensemble: EnsembleName;
  readonly boot: string;
  /** Seconds on the node's clock, as it last told this client: a write that arrives much later is not run (HAZARDS P20). */
  readonly nodeTime: number;
  readonly epoch: number;
  readonly op: ClientOp;
  readonly key: string;
  readonly value: Uint8Array | null;
  /** What `update` and `safeDelete` compare with; empty otherwise. */
  readonly version: string;
  readonly readRepair: boolean;
  readonly timeoutMs: number;
}

export const responseCodes = [
  "ok",
  "absent",
  /** Not executed, and never will be: ask again elsewhere or later; `leader` may say where. */
  "redirect",
  "PRECONDITION_FAILED",
  "UNAVAILABLE",
  "UNKNOWN_OUTCOME",
  "TIMEOUT",
  "INVALID_ARGUMENT",
  "NO_SUCH_ENSEMBLE",
  "CORRUPT",
  // What modifications of the cluster state are refused with.
  "NOT_ENABLED",
  "ALREADY_ENABLED",
  "NOT_A_MEMBER",
  "ALREADY_MEMBER",
  "NOT_IN_CLUSTER",
  "ENSEMBLE_EXISTS",
  "CHANGE_IN_PROGRESS",
  "FORBIDDEN",
  "LOCK_LOST",
] as const;
export type ResponseCode = (typeof responseCodes)[number];

export interface ClientResponse {
  readonly type: "response";
  readonly id: number;
  readonly code: ResponseCode;
  /** To a write that names an earlier boot: for how many milliseconds this boot has been the node's only one, as decimal digits. */
  readonly value: Uint8Array | null;
  readonly version: string;
  readonly message: string;
  /** The node thought to lead, or empty. */
  readonly leader: NodeName | "";
  readonly epoch: number;
  /** Seconds on the node's clock. */
  readonly nodeTime: number;
}

/** To all nodes: what do you know of this ensemble (null: of all)? Answered to the sender's reply channel. */
export interface Locate {
  readonly type: "locate";
  readonly id: number;
  readonly ensemble: EnsembleName | null;
}

export interface PeerStatus {
  readonly ensemble: EnsembleName;
  readonly peer: PeerId;
  readonly state: string;
  readonly epoch: number;
  readonly leader: PeerId | "";
  /** Whether it has all its data, and no change of the members is under way. With a leader, it is ready then. */
  readonly trusted: boolean;
  /** Whether it answers K/V requests now. */
  readonly serving: boolean;
  readonly views: Views;
}

export interface Located {
  readonly type: "located";
  readonly id: number;
  readonly node: NodeName;
  /** Seconds on the node's clock. */
  readonly nodeTime: number;
  readonly peers: readonly PeerStatus[];
  /** The cluster as this node's manager knows it; null while it is in none. */
  readonly membership: Membership | null;
  /** What this node knows; null for one that is too old to say so. */
  readonly versions: Versions | null;
  /** The node's setting of this name, which clients adopt; 0 for a node that is too old to say so. */
  readonly requestTimeoutMs: number;
}

/**
 * The answer to `locate` of a node whose store has failed. It is no `located`, because such a node can take no command, and clients of older
 * versions would choose it for one. They skip this message.
 */
export interface StoreFailed {
  readonly type: "storeFailed";
  /** A sentence that names the node and the cause. */
  readonly reason: string;
}

export interface Membership {
  readonly cluster: string;
  readonly vsn: Ballot;
  readonly nodes: readonly NodeName[];
  /** What the cluster uses beyond the oldest version. */
  readonly features: readonly string[];
  /** Those that were asked for, also if none of their members runs. Empty if an older version answers. */
  readonly ensembles: readonly EnsembleName[];
}

export const adminCommands = [
  "stepDown",
  "enable",
  "join",
  "remove",
  "createEnsemble",
  "deleteEnsemble",
  "updateMembers",
  /** The node's member becomes the only one of the ensemble. */
  "recover",
  /** `options` says what a user may do; empty: nothing is changed. Answers all rules. */
  "access",
  /** Every node knows the features `add`: the cluster uses them from now on. */
  "finalize",
] as const;
export type AdminCommand = (typeof adminCommands)[number];

/** To one node's admin channel. Answered by `adminDone`. `AdminParts` lists the fields of each command. */
export interface AdminRequest {
  readonly type: "admin";
  readonly id: number;
  readonly command: AdminCommand;
  readonly ensemble: EnsembleName | "";
  /** `join`: the node whose cluster is joined. `remove`: who is taken out. */
  readonly node: NodeName | "";
  /** `createEnsemble`: its members. `updateMembers`: who is added, and who is removed. */
  readonly add: readonly NodeName[];
  readonly remove: readonly NodeName[];
  /** JSON. `createEnsemble`: its `firstEpoch`. `access`: the user and the rights. */
  readonly options: string;
  readonly timeoutMs: number;
}

type AdminWith<Command extends AdminCommand, Field extends keyof AdminRequest = never> = {
  readonly command: Command;
} & Pick<AdminRequest, Field>;

/** A command, and exactly the fields that it uses. */
export type AdminParts =
  | AdminWith<"enable">
  | AdminWith<"join" | "remove", "node">
  | AdminWith<"stepDown" | "deleteEnsemble" | "recover", "ensemble">
  | AdminWith<"createEnsemble", "ensemble" | "add" | "options">
  | AdminWith<"updateMembers", "ensemble" | "add" | "remove">
  | AdminWith<"access", "options">
  | AdminWith<"finalize", "add">;

/** All commands have one shape on the wire. Unused fields are empty. */
export function adminRequest(id: number, parts: AdminParts, timeoutMs: number): AdminRequest {
  const empty = { ensemble: "", node: "", add: [], remove: [], options: "" };
  return { type: "admin", id, ...empty, ...parts, timeoutMs };
}

/** In the order of their numbers on the wire: never reorder, only append. */
export const adminCodes = [
  "ok",
  "NO_SUCH_ENSEMBLE",
  "UNAVAILABLE",
  "INVALID_ARGUMENT",
  "UNKNOWN_OUTCOME",
  "TIMEOUT",
  "NOT_ENABLED",
  "ALREADY_ENABLED",
  "NOT_A_MEMBER",
  "ALREADY_MEMBER",
  "NOT_IN_CLUSTER",
  "ENSEMBLE_EXISTS",
  "CHANGE_IN_PROGRESS",
  "PRECONDITION_FAILED",
  "CORRUPT",
  "CANCELLED",
  "CLOSED",
  "CONFIG",
] as const satisfies readonly ("ok" | ErrorCode)[];
export type AdminCode = (typeof adminCodes)[number];

export interface AdminDone {
  readonly type: "adminDone";
  readonly id: number;
  readonly code: AdminCode;
  readonly message: string;
  /** JSON; empty when the command answers nothing. */
  readonly result: string;
}

// ------------------------------------------------------------------------------------------------------------ identity

/** A start of a node's data directory. */
export interface Start {
  readonly boot: string;
  /** Rises with every start of the directory, and while it is written to: an old copy has a lower one. */
  readonly age: number;
}

/** A node introduces itself to another one, or to whoever else has its name. */
export interface Hello {
  readonly type: "hello";
  /** Its data directory. */
  readonly instance: string;
  /** The last starts of that directory, oldest first. */
  readonly starts: readonly Start[];
  /** This start does not count yet: it is not among `starts`. */
  readonly isBeginning: boolean;
  /** The receiver is to introduce itself too, on the reply channel of the sender. */
  readonly wantsAnswer: boolean;
  readonly versions: Versions;
  /** Of that directory in its cluster; 0 if it is no member. Older versions do not send it: null. */
  readonly incarnation: number | null;
}

/** To the node of a directory that has not seen one of its own starts: it is an old copy, or has been copied. */
export interface StaleStart {
  readonly type: "staleStart";
  readonly instance: string;
  readonly start: Start;
}

// ------------------------------------------------------------------------------------------------------------ managers

/** To one node's peer channel, or to all nodes: which cluster are you in? Answered to the sender's peer channel. */
export interface AskCluster {
  readonly type: "askCluster";
}

export interface KnownCluster {
  readonly type: "knownCluster";
  readonly node: NodeName;
  readonly instance: string;
  /** The first members that the node was started with. */
  readonly members: readonly NodeName[];
  /** The cluster that it is or was in, or takes part in making; null when there is none. */
  readonly state: ClusterState | null;
}

/**
 * Between managers of one cluster. Source: riak_ensemble_manager `send_gossip`, which sends the whole state; here first only a
 * summary of it; whoever has another one answers with versions, and gets what it lacks.
 */
export interface Gossip {
  readonly type: "gossip";
  readonly node: NodeName;
  readonly cluster: string;
  /** Equal for equal states. */
  readonly summary: string;
  /** What the sender has, when it wants what it lacks. */
  readonly digest: ClusterDigest | null;
  /** What the receiver is thought to lack. */
  readonly news: ClusterState | null;
}

/** To one node's admin channel: change the members of an ensemble. Answered by `membersDone`, by the node that leads it. */
export interface MembersRequest {
  readonly type: "members";
  readonly id: number;
  readonly ensemble: EnsembleName;
  readonly changes: readonly ViewChange[];
}

export const membersCodes = [
  /** The new view stands alone, by a quorum. */
  "ok",
  /** Not executed: ask the node that leads; `leader` may say which. */
  "redirect",
  "INVALID_ARGUMENT",
  "NOT_A_MEMBER",
  "ALREADY_MEMBER",
  "NOT_IN_CLUSTER",
  "CHANGE_IN_PROGRESS",
  "NO_SUCH_ENSEMBLE",
  /** Given up before anything changed. */
  "UNAVAILABLE",
  /** The leader left while the change was under way: the next one may go on with it. */
  "UNKNOWN_OUTCOME",
] as const;
export type MembersCode = (typeof membersCodes)[number];

export interface MembersDone {
  readonly type: "membersDone";
  readonly id: number;
  readonly code: MembersCode;
  readonly message: string;
  readonly leader: NodeName | "";
}

// ------------------------------------------------------------------------------------------------------------- tracing

/** An inspector asks every node to stream its trace for `ms`; it asks again before that ends. */
export interface TraceRequest {
  readonly type: "watch";
  readonly id: string;
  readonly ms: number;
}

/** A node's stream: a snapshot of all its actors when a watch begins, then records. */
export interface TraceBatch {
  readonly type: "trace";
  readonly node: NodeName;
  readonly boot: string;
  readonly records: readonly TraceRecord[];
  /** Records that were left out since the batch before (never in silence). */
  readonly gap: number;
}

/** Messages of the ring. */
export type RingMessage = VnodeCommand | VnodeReply | RingRequest | RingResponse;

export type Message =
  | PeerMessage
  | Beat
  | BeatReply
  | ClientRequest
  | ClientResponse
  | Locate
  | Located
  | StoreFailed
  | AdminRequest
  | AdminDone
  | TraceRequest
  | TraceBatch
  | RingMessage
  | Hello
  | StaleStart
  | AskCluster
  | KnownCluster
  | Gossip
  | MembersRequest
  | MembersDone
  | LockGranted
  | Change;
export type MessageType = Message["type"];
