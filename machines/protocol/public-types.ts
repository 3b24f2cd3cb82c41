/**
 * The public surface of `quorate`, as types. Names are fixed by docs/API.md.
 *
 * One long file: all that users can call is read in one place.
 */
import type { QuorateError } from "./errors.ts";
import type { EnsembleName, NodeName } from "./identifiers.ts";
import type { Views } from "./fact.ts";
import type { PeerStatus } from "./messages.ts";
import type { Settings } from "./settings.ts";
import type { RingTerm } from "./ring-key.ts";
import type { Versions } from "./features.ts";

export interface EnsembleConfig {
  /** Nodes that hold a peer each, in order. Every one of them must be started with the same list. */
  readonly members: readonly NodeName[];
}

/** A change of an ensemble's members, by node. */
export type MemberChange = { readonly add: NodeName } | { readonly remove: NodeName };

/**
 * What a node applies to a key's value when a client names it: from the value (or what the client begins from) and the
 * client's argument to the new value. Deterministic and quick, without side effects; what it throws is INVALID_ARGUMENT.
 */
export type Modifier = (value: unknown, argument: unknown) => unknown;

export interface NewEnsemble {
  /** Nodes that hold a peer each. */
  readonly members: readonly NodeName[];
  /** Versions and fencing tokens of the new ensemble are above all of this epoch. A restore sets it. Default: 0. */
  readonly firstEpoch?: number;
  /** The kind of ensemble. The only one is `kv`, the default. */
  readonly backend?: string;
  /** Options for the backend. The backend `kv` has none, so they are ignored. */
  readonly options?: Readonly<Record<string, unknown>>;
}

/** Credentials of a NATS server: a user with a password, a token, or a file. And TLS. */
export interface NatsOptions {
  readonly user?: string;
  readonly pass?: string;
  readonly token?: string;
  /** The contents of a `.creds` file, or its path. A file is read again at each connection. */
  readonly creds?: string;
  /** The seed of an nkey, or the path of a file with it. A file is read again at each connection. */
  readonly nkey?: string;
  /** `{ caFile, certFile, keyFile }`, each a path or PEM text, and other options of TLS. With it, even if it is empty, a server without TLS is refused. */
  readonly tls?: object;
}

/** Of your application, for example `(level, message, fields) => pino[level](fields, message)`. */
export type Logger = (
  level: "debug" | "info" | "warn" | "error",
  message: string,
  fields: Readonly<Record<string, unknown>>,
) => void;

/** Where NATS is. What is not given here comes from the environment, or else from the configuration file. See docs/ACCESS.md. */
export interface ConnectionOptions {
  /** One or more NATS URLs, which may hold credentials. Else NATS_URL, or `nats://127.0.0.1:4222`. */
  readonly servers?: string | readonly string[];
  /** Who this client is, as the permissions of the NATS server know it. Else QUORATE_USER, the NATS user, or `any`. */
  readonly user?: string;
  readonly nats?: NatsOptions;
  /** Path of a JSON file with `servers`, `user` and `nats`. Else QUORATE_CONFIG. */
  readonly config?: string;
  /** Takes the log in place of stderr. What it throws is ignored. */
  readonly log?: Logger;
}

/** The options as `connect` and `startNode` take them: with the type of `servers` checked. */
export type WithServers<Options> = Omit<Options, "servers"> & Pick<ConnectionOptions, "servers">;

export interface NodeOptions extends Omit<ConnectionOptions, "user"> {
  /** As in `ConnectionOptions`. It has no type here, so that a program can both leave it out and read it without a check for `undefined`. */
  // oxlint-disable-next-line typescript/no-explicit-any
  readonly servers?: any;
  readonly name: NodeName;
  readonly cluster: string;
  /** Made when it does not exist; one process at a time may use it. */
  readonly dataDir: string;
  /**
   * The nodes that make the cluster together, this one among them or not: the same list on all nodes, at every start. Without it the node
   * waits for `enable` or `join`.
   */
  readonly members?: readonly NodeName[];
  /** Nodes of a cluster that this one joins, unless it is in it already: one of them has to answer, and it waits for that. */
  readonly join?: readonly NodeName[];
  /** Ensembles with a fixed membership, beside those of the cluster: every node must be given the same. */
  readonly ensembles?: Readonly<Record<EnsembleName, EnsembleConfig>>;
  /** What clients may have applied by name. */
  readonly modifiers?: Readonly<Record<string, Modifier>>;
  readonly settings?: Partial<Settings>;
  /** `level` (default) keeps objects in LevelDB below `dataDir`; `memory` forgets them with the process. */
  readonly backend?: "level" | "memory";
  readonly logLevel?: "debug" | "info" | "warn" | "error" | "silent";
  /** Runs the node in a thread of its own, which your code cannot block. Not together with `modifiers`. */
  readonly thread?: boolean;
}

export interface NodeStatus {
  readonly node: NodeName;
  readonly cluster: string;
  readonly boot: string;
  readonly connected: boolean;
  /** Frames of other clusters under this name that were refused since the start. */
  readonly refused: number;
  /** Which versions of messages the other nodes read, as far as they have said so. */
  readonly versions: Readonly<Record<NodeName, Versions>>;
  readonly peers: readonly PeerStatus[];
  readonly membership: MembershipStatus;
  /** Why the node does not serve all its data now, a sentence each; empty when it does. */
  readonly problems: readonly string[];
}

export interface MembershipStatus {
  /** `loading`, `disabled`, `forming`, `enabling`, `joining`, `enabled`, `leaving`, `removed` or `stopped`. */
  readonly state: string;
  /** Why the node is in no cluster yet, in words; empty when it is in one or waits for a call. */
  readonly waitsFor: string;
  /** Tells clusters of one name apart; null while in none. */
  readonly id: string | null;
  /** Which data directory of this name it is, counted by the cluster; 0 while in none. */
  readonly incarnation: number;
  readonly nodes: readonly NodeName[];
  readonly ensembles: readonly EnsembleName[];
  /** Those of them that have a peer on this node. */
  readonly holds: readonly EnsembleName[];
}

export interface QuorateNode {
  readonly name: NodeName;
  status(): NodeStatus;
  /** Counts and times in the text format of Prometheus. Times are measured from the first call on. */
  metrics(): Promise<string>;
  /**
   * Makes the cluster, with this node as its first. Exactly once in a cluster.
   * @throws QuorateError ALREADY_ENABLED, NOT_A_MEMBER (its directory was removed from a cluster), CHANGE_IN_PROGRESS.
   */
  enable(options?: CallOptions): Promise<void>;
  /**
   * Joins the cluster that `node` is in.
   * @throws QuorateError INVALID_ARGUMENT (the same node), NOT_ENABLED (the other one), ALREADY_ENABLED (this one, elsewhere),
   * ALREADY_MEMBER, NOT_A_MEMBER, CHANGE_IN_PROGRESS, UNAVAILABLE, UNKNOWN_OUTCOME.
   */
  join(node: NodeName, options?: CallOptions): Promise<void>;
  /**
   * Resolves when this node is in its cluster.
   * @throws QuorateError UNAVAILABLE (not in time; the message says what it waits for), CANCELLED, CLOSED, NOT_A_MEMBER, DUPLICATE_NODE,
   * STALE_DATA.
   */
  whenJoined(options?: CallOptions): Promise<void>;
  /**
   * Takes another node out: its peers are moved first.
   * @throws QuorateError NOT_ENABLED, NOT_IN_CLUSTER, INVALID_ARGUMENT, CHANGE_IN_PROGRESS, UNAVAILABLE, UNKNOWN_OUTCOME.
   */
  remove(node: NodeName, options?: CallOptions): Promise<void>;
  /** @throws QuorateError NOT_ENABLED, ENSEMBLE_EXISTS, NOT_IN_CLUSTER, INVALID_ARGUMENT, UNAVAILABLE, UNKNOWN_OUTCOME. */
  createEnsemble(ensemble: EnsembleName, config: NewEnsemble, options?: CallOptions): Promise<void>;
  /** Creates the ensemble unless it exists, and resolves when it serves: see `AdminClient.ensureEnsemble`. */
  ensureEnsemble(ensemble: EnsembleName, config: NewEnsemble, options?: CallOptions): Promise<void>;
  /** Its name is not used again. @throws QuorateError NOT_ENABLED, NO_SUCH_ENSEMBLE, INVALID_ARGUMENT, UNAVAILABLE, UNKNOWN_OUTCOME. */
  deleteEnsemble(ensemble: EnsembleName, options?: CallOptions): Promise<void>;
  /**
   * Resolves when the new members alone decide.
   * @throws QuorateError NOT_ENABLED, NO_SUCH_ENSEMBLE, NOT_IN_CLUSTER, ALREADY_MEMBER, NOT_A_MEMBER, INVALID_ARGUMENT,
   * CHANGE_IN_PROGRESS, UNAVAILABLE, UNKNOWN_OUTCOME.
   */
  updateMembers(ensemble: EnsembleName, changes: readonly MemberChange[], options?: CallOptions): Promise<void>;
  /**
   * Resolves when this node serves nothing any more, with the reason: NOT_A_MEMBER (the cluster has removed it), DUPLICATE_NODE (another
   * process has its name), STALE_DATA (its data directory is an old copy), SPLIT_CLUSTER (it has made a second cluster).
   * The result can also be used as a `Promise<void>`.
   */
  whenRemoved<Reason extends QuorateError | void = QuorateError>(): Promise<Reason>;
  whenRemoved(): Promise<QuorateError>;
  /** Resolves when the named ensemble's peer on this node leads or follows. */
  ready(ensemble: EnsembleName, options?: CallOptions): Promise<void>;
  /** Hands leadership over, flushes and closes. Safe to call twice. */
  stop(): Promise<void>;
}

export interface ClientOptions extends ConnectionOptions {
  /** As in `ConnectionOptions`. It has no type here, so that a program can both leave it out and read it without a check for `undefined`. */
  // oxlint-disable-next-line typescript/no-explicit-any
  readonly servers?: any;
  readonly cluster: string;
  /** Milliseconds that a call may take unless it says otherwise; default: the nodes' setting `requestTimeoutMs`. */
  readonly timeoutMs?: number;
  /**
   * The client rejects a larger encoded value with INVALID_ARGUMENT before sending it. The nodes' setting `maxValueBytes` applies as well, so this
   * option is not needed to store large values. Default and maximum: 8,323,072.
   */
  readonly maxValueBytes?: number;
}

export interface CallOptions {
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

export interface Entry<T> {
  readonly key: string;
  readonly value: T;
  /** Opaque; equal when nothing was written in between; stable across leader changes. */
  readonly version: string;
  /** How long it has left, about, in milliseconds. Absent if time does not end it. */
  readonly expiresInMs?: number;
}

// ------------------------------------------------------------------------------------------------------ lists and watches

/** One key, all keys with a prefix, or a range that ends before `end`. Keys are in the order of their UTF-8 bytes. */
export type Selector =
  { readonly key: string } | { readonly prefix: string } | { readonly start?: string; readonly end?: string };

export interface ListOptions extends CallOptions {
  /** Most entries. */
  readonly limit?: number;
  readonly reverse?: boolean;
  /** Goes on behind this place. Another process can use it, with the same selector. */
  readonly cursor?: string;
  /** `false` gives keys and versions; `value` is undefined. */
  readonly values?: boolean;
}

/** Reads pages as they are needed. Each page shows one moment; two pages can show two. */
export interface Listing<T> extends AsyncIterable<Entry<T>> {
  readonly cursor: string;
  toArray(): Promise<Entry<T>[]>;
}

/** What an ensemble holds at one moment, without entries that belong to a session. */
export interface Snapshot<T> {
  readonly entries: readonly Entry<T>[];
  readonly counters: Readonly<Record<string, number>>;
  /** Of its leader then. Later leaders have higher ones; versions and fencing tokens begin with them. */
  readonly epoch: number;
}

export type WatchEvent<T> =
  | { readonly type: "put"; readonly entry: Entry<T>; readonly cursor: string }
  | { readonly type: "delete"; readonly key: string; readonly reason: "deleted" | "expired"; readonly cursor: string }
  /** The first entries are complete; changes follow. */
  | { readonly type: "synced"; readonly cursor: string }
  /** Changes were missed. Forget your copy: all entries follow. */
  | { readonly type: "reset"; readonly cursor: string };

export interface WatchOptions extends CallOptions {
  /** `all` (default): the entries that are there, then changes. `now`: changes only. A cursor: what came after it, or `reset`. */
  readonly from?: "all" | "now" | { readonly cursor: string };
  readonly values?: boolean;
  /** `latest` (default): a slow reader gets only the newest value of a key. `every`: each change that the leader tells, or `reset`. */
  readonly changes?: "latest" | "every";
}

/** Goes on by itself after a change of leader, until it is closed. */
export interface Watch<T> extends AsyncIterable<WatchEvent<T>>, AsyncDisposable {
  /** The place of the last event that was read. */
  readonly cursor: string;
  close(): Promise<void>;
}

/** A copy in memory that a watch keeps up to date: for configuration, feature flags and addresses of services. */
export interface Mirror<T> extends AsyncDisposable {
  get(key: string): Entry<T> | undefined;
  entries(): IterableIterator<Entry<T>>;
  readonly size: number;
  /** Since a leader was last heard, milliseconds. */
  readonly staleMs: number;
  /** Aborts when the copy is not updated any more. Its reason is a QuorateError: FORBIDDEN, NO_SUCH_ENSEMBLE, CORRUPT or CLOSED. */
  readonly signal: AbortSignal;
  /** @returns a function that ends it. */
  onChange(listener: (entry: Entry<T> | undefined, key: string) => void): () => void;
}

// --------------------------------------------------------------------------------------------------- sessions and locks

export interface SessionOptions extends CallOptions {
  /** How long the session lives without a renewal, milliseconds; default 10,000, at least 3,000, so that it survives a change of leader. */
  readonly ttlMs?: number;
}

/** The client renews it by itself. Locks that name no session share one of the client's own. */
export interface Session extends AsyncDisposable {
  readonly id: string;
  /** Aborts when the session has ended, or may have: always before another client can get its locks. */
  readonly signal: AbortSignal;
  /** Ends it now: others can get its locks. */
  end(options?: CallOptions): Promise<void>;
}

export interface LockOptions extends CallOptions {
  /** Shared holders keep out only exclusive ones; default `exclusive`. */
  readonly mode?: "exclusive" | "shared";
  /** Does not wait: the result is `undefined` when the lock is taken. */
  readonly ifAvailable?: boolean;
  readonly session?: Session;
}

/**
 * A lock cannot stop a process that stood still. End your work at `signal`, and let `guard` or `fencingToken` refuse writes that come too
 * late.
 */
export interface Lock extends AsyncDisposable {
  readonly name: string;
  /** Grows with every grant of this lock, for ever. Fits a signed column of 64 bits. */
  readonly fencingToken: bigint;
  /** Aborts when the lock is lost or released, before another client can get it. */
  readonly signal: AbortSignal;
  /** Read from the clocks at each use. */
  readonly isHeld: boolean;
  /**
   * You can call it twice. If no leader answers within the client's timeout, it resolves, and the client goes on trying.
   * @throws QuorateError TIMEOUT, CANCELLED: only at the `timeoutMs` or `signal` of this call.
   */
  release(options?: CallOptions): Promise<void>;
}

export interface Term extends Lock {
  /** What this candidate says about itself. */
  readonly value: unknown;
  /** @throws QuorateError LOCK_LOST */
  announce(value: unknown, options?: CallOptions): Promise<void>;
}

export interface Leader {
  readonly value: unknown;
  readonly fencingToken: bigint;
}

export interface Election {
  /** Does not wait: the result is `undefined` while another candidate leads. */
  campaign(options: LockOptions & { readonly ifAvailable: true; readonly value?: unknown }): Promise<Term | undefined>;
  /** Resolves when this candidate is elected. */
  campaign(options?: LockOptions & { readonly value?: unknown }): Promise<Term>;
  /** Campaigns, runs `work` while elected, and campaigns again, until `signal` aborts. That also aborts `term.signal`. */
  run(work: (term: Term) => Promise<void>, options?: LockOptions & { readonly value?: unknown }): Promise<void>;
  run(options: LockOptions & { readonly value?: unknown }, work: (term: Term) => Promise<void>): Promise<void>;
  leader(options?: CallOptions): Promise<Leader | undefined>;
  /** The present leader, then each change. Never an older term after a newer one. */
  observe(options?: CallOptions): AsyncIterable<Leader | undefined>;
}

export interface Semaphore {
  acquire(options?: LockOptions & { readonly weight?: number }): Promise<Lock | undefined>;
  available(options?: CallOptions): Promise<number>;
  /**
   * Changes the number of permits, which is kept also while the semaphore is idle. Holders above a smaller number keep their permits until
   * they release them. This object uses the new number from then on.
   * @throws QuorateError INVALID_ARGUMENT, FORBIDDEN, UNAVAILABLE, UNKNOWN_OUTCOME (it is safe to repeat the call).
   */
  resize(permits: number, options?: CallOptions): Promise<void>;
}

export interface Counter {
  /** @returns the new count. A repeated call with the same `once` within 24 hours adds nothing, and returns the first result. */
  add(by?: number, options?: CallOptions & { readonly once?: string }): Promise<number>;
  get(options?: CallOptions): Promise<number>;
}

export interface WriteOptions extends CallOptions {
  /** The entry expires after this time, and never earlier. A write without `ttlMs` takes an earlier expiry away. */
  readonly ttlMs?: number;
  /** The entry is deleted when this session ends. */
  readonly session?: Session;
  /** The write is refused with LOCK_LOST if this lock is not held any more, even if the write arrives late. */
  readonly guard?: Lock;
}

export interface EnsembleClient<T = unknown> {
  readonly name: EnsembleName;
  get(key: string, options?: CallOptions & { readonly readRepair?: boolean }): Promise<Entry<T> | undefined>;
  /**
   * Like `get`, for use after UNKNOWN_OUTCOME. Afterwards no write of this key can appear that any member had received, nor one of this
   * client whose call had ended.
   */
  settle(key: string, options?: CallOptions): Promise<Entry<T> | undefined>;
  put(key: string, value: T, options?: WriteOptions): Promise<Entry<T>>;
  create(key: string, value: T, options?: WriteOptions): Promise<Entry<T>>;
  update(key: string, version: string, value: T, options?: WriteOptions): Promise<Entry<T>>;
  /** A get and an update (or create), repeated while others write in between. */
  modify(key: string, change: (value: T | undefined) => T, options?: WriteOptions): Promise<Entry<T>>;
  modify(key: string, options: WriteOptions, change: (value: T | undefined) => T): Promise<Entry<T>>;
  /**
   * Applies a modifier that the nodes know by name (`startNode({ modifiers })`), at the leader: in one round trip, whoever else
   * writes. `initial` is what it gets where the key holds nothing; both are null unless given.
   * @throws QuorateError INVALID_ARGUMENT when there is no such modifier, or it threw.
   */
  modifyWith(
    key: string,
    modifier: string,
    parts?: { readonly argument?: unknown; readonly initial?: unknown },
    options?: CallOptions,
  ): Promise<Entry<T>>;
  /**
   * Sets a new expiry, and leaves value and version as they are.
   * @throws QuorateError PRECONDITION_FAILED when the key does not exist.
   */
  touch(key: string, ttlMs: number, options?: CallOptions): Promise<void>;
  delete(key: string, options?: CallOptions & { readonly guard?: Lock }): Promise<void>;
  safeDelete(key: string, version: string, options?: CallOptions): Promise<void>;

  /** Results in the order of `keys`; `undefined` for a key that does not exist. */
  getMany(keys: readonly string[], options?: CallOptions): Promise<(Entry<T> | undefined)[]>;
  /** @throws QuorateError INVALID_ARGUMENT; what reading fails with comes from the iteration. */
  list(selector?: Selector, options?: ListOptions): Listing<T>;
  /** Everything at one moment, while others write. It is kept in memory. */
  snapshot(options?: CallOptions): Promise<Snapshot<T>>;
  /** Deletes page by page. @returns how many entries were deleted. */
  clear(selector: Selector, options?: CallOptions): Promise<number>;
  watch(selector?: Selector, options?: WatchOptions): Watch<T>;
  /** Resolves when the copy is complete. */
  mirror(selector?: Selector, options?: CallOptions): Promise<Mirror<T>>;
  /** @throws QuorateError INVALID_ARGUMENT, UNAVAILABLE, TIMEOUT */
  session(options?: SessionOptions): Promise<Session>;
  /**
   * Runs `work` while the lock is held, and releases it then. Waits for the lock as long as it takes, unless `timeoutMs` says otherwise.
   * @throws QuorateError LOCK_LOST (it was lost meanwhile), TIMEOUT (it was not free in time), UNAVAILABLE (no leader answered), FORBIDDEN,
   * CANCELLED, CLOSED, what `work` throws.
   */
  lock<R>(
    name: string,
    work: (lock: Lock) => Promise<R>,
    options?: LockOptions & { readonly ifAvailable?: false },
  ): Promise<R>;
  lock<R>(name: string, work: (lock: Lock | undefined) => Promise<R>, options: LockOptions): Promise<R>;
  lock<R>(
    name: string,
    options: LockOptions & { readonly ifAvailable: true },
    work: (lock: Lock | undefined) => Promise<R>,
  ): Promise<R>;
  lock<R>(name: string, options: LockOptions, work: (lock: Lock) => Promise<R>): Promise<R>;
  /** For `await using`, or for `release` by hand. */
  acquire(name: string, options?: LockOptions & { readonly ifAvailable?: false }): Promise<Lock>;
  acquire(name: string, options: LockOptions): Promise<Lock | undefined>;
  election(name: string): Election;
  /** The first caller sets `permits`, and `resize` changes it. Another number is refused with INVALID_ARGUMENT. */
  semaphore(name: string, permits: number): Semaphore;
  counter(name: string): Counter;
}

export interface ConnectionEvent {
  readonly connected: boolean;
}

export interface LeaderEvent {
  readonly ensemble: EnsembleName;
  readonly leader: NodeName | null;
  readonly epoch: number;
}

export interface EnsembleStatus {
  readonly leader: NodeName | null;
  readonly epoch: number;
  readonly views: Views;
  readonly peers: readonly {
    readonly id: string;
    readonly node: NodeName;
    readonly state: string;
    readonly epoch: number;
    readonly trusted: boolean;
  }[];
}

export interface ClusterStatus {
  readonly cluster: string;
  readonly enabled: boolean;
  readonly nodes: readonly NodeName[];
  readonly ensembles: Readonly<Record<EnsembleName, EnsembleStatus>>;
  /** What the nodes that answered know; null for versions that do not say so. */
  readonly versions: Readonly<Record<NodeName, Versions | null>>;
  /** What some node knows, and the cluster does not use before `admin.finalize`. */
  readonly heldBack: readonly string[];
}

export interface RingOptions {
  /** How many vnodes hold a key; default 3. */
  readonly n?: number;
  /** How many must answer a read; default a majority of `n`. */
  readonly r?: number;
  /** How many must answer a write; default a majority of `n`. */
  readonly w?: number;
  /** How many of `r` must be primaries; default all of them, but never all of `n`. */
  readonly pr?: number;
  /** How many of `w` must be primaries; default all of them, but never all of `n`. */
  readonly pw?: number;
}

export type RingCallOptions = CallOptions & RingOptions;

interface VnodePlace {
  /** The partition's id, in decimal. */
  readonly partition: string;
  /** Who answered for it. */
  readonly node: NodeName;
  /** Whether that node stands in for the partition's owner, which is down. */
  readonly fallback: boolean;
}

/** What one vnode answered. Source: riak_core "Quorum Requests": `{ok, P}`, `{not_found, P, Key}`, `{found, P, {Key, Value}}`. */
export type VnodeAnswer<T = unknown> =
  | (VnodePlace & { readonly status: "ok" })
  | (VnodePlace & { readonly status: "notFound"; readonly key: RingTerm })
  | (VnodePlace & { readonly status: "found"; readonly key: RingTerm; readonly value: T })
  | (VnodePlace & { readonly status: "error"; readonly reason: string });

export interface RingClient<T = unknown> {
  readonly bucket: RingTerm;
  /** The answers of the vnodes, in order of arrival; or what `resolve` makes of them. */
  get(key: RingTerm, options?: RingCallOptions): Promise<VnodeAnswer<T>[]>;
  get<V>(
    key: RingTerm,
    options: RingCallOptions & { readonly resolve: (answers: VnodeAnswer<T>[]) => V },
  ): Promise<Awaited<V>>;
  put(key: RingTerm, value: T, options?: RingCallOptions): Promise<VnodeAnswer<T>[]>;
  /** Deleting what is not there is no error. */
  delete(key: RingTerm, options?: RingCallOptions): Promise<VnodeAnswer<T>[]>;
  /** Whether the vnodes of a key answer. */
  ping(key: RingTerm, options?: RingCallOptions): Promise<VnodeAnswer<T>[]>;
}

/** Changes of the cluster: each is sent once, to one node. Errors as those of the calls of the same name on a node. */
/** Patterns of ENSEMBLE/KEY: `accounts/*`, `accounts/orders/` (keys that begin with `orders/`), `ring:*`, `ring:users/*` (a bucket), or `*` for everything. */
export interface UserRights {
  readonly read?: readonly string[];
  /** What a user may write it may read, too. */
  readonly write?: readonly string[];
}

/** By user. */
export type AccessRules = Readonly<Record<string, UserRights>>;

export interface AdminClient {
  /** Tells `node` to make the cluster. */
  enable(node: NodeName, options?: CallOptions): Promise<void>;
  /** Tells `node` to join the cluster that `other` is in. */
  join(node: NodeName, other: NodeName, options?: CallOptions): Promise<void>;
  remove(node: NodeName, options?: CallOptions): Promise<void>;
  createEnsemble(ensemble: EnsembleName, config: NewEnsemble, options?: CallOptions): Promise<void>;
  /**
   * Creates the ensemble unless it exists, and resolves when it serves. An existing ensemble keeps its members. Many may call it at once, and at
   * every start: it waits for the cluster to form, by default for 60,000 ms. Only the creation needs the rights of an operator.
   * @throws QuorateError TIMEOUT (the message says what was missing), ENSEMBLE_EXISTS (the name is that of a deleted ensemble), NOT_IN_CLUSTER,
   * INVALID_ARGUMENT, CANCELLED, CLOSED.
   */
  ensureEnsemble(ensemble: EnsembleName, config: NewEnsemble, options?: CallOptions): Promise<void>;
  deleteEnsemble(ensemble: EnsembleName, options?: CallOptions): Promise<void>;
  updateMembers(ensemble: EnsembleName, changes: readonly MemberChange[], options?: CallOptions): Promise<void>;
  /** Who may read and write what; empty while everybody may do everything. */
  access(options?: CallOptions): Promise<AccessRules>;
  /**
   * Sets what a user may do, in place of what was set before; null removes the rule. As soon as there is one rule, users without a rule may
   * do nothing. Leaders know of a change within a second or so. It protects nothing while the NATS server lets everybody take any user name.
   * @returns all rules.
   */
  setAccess(user: string, rights: UserRights | null, options?: CallOptions): Promise<AccessRules>;
  /**
   * After an upgrade: the cluster uses all that the new version adds. Nodes of the version before cannot come back after that.
   * @returns the names of what it uses.
   * @throws QuorateError CONFIG when a node runs an older version; UNAVAILABLE when one has not said which.
   */
  finalize(options?: CallOptions): Promise<readonly string[]>;
  /** Tells the leader to hand over to somebody else. @throws QuorateError UNAVAILABLE, NO_SUCH_ENSEMBLE */
  stepDown(ensemble: EnsembleName, options?: CallOptions): Promise<void>;
  /**
   * When a quorum of an ensemble's members is gone for good: the member on `node` becomes the only one, with the data that it has.
   * Writes that only others held are lost, and deleted keys can return. Add members again with `updateMembers`.
   * @throws QuorateError INVALID_ARGUMENT when somebody leads the ensemble; NO_SUCH_ENSEMBLE when the node holds nothing of it.
   */
  recover(ensemble: EnsembleName, node: NodeName, options?: CallOptions): Promise<void>;
}

export interface QuorateClient {
  ensemble<T = unknown>(name: EnsembleName): EnsembleClient<T>;
  /** Quorum requests over the hash ring: eventually consistent, see docs/RING.md. */
  ring<T = unknown>(bucket: RingTerm, options?: RingOptions): RingClient<T>;
  /** Names of the ensembles that any answering node holds a peer of, without the cluster's own root ensemble. */
  ensembles(options?: CallOptions): Promise<EnsembleName[]>;
  leader(ensemble: EnsembleName, options?: CallOptions): Promise<NodeName | null>;
  /** One round trip from the leader to a quorum. @throws QuorateError UNAVAILABLE */
  pingQuorum(ensemble: EnsembleName, options?: CallOptions): Promise<{ leader: NodeName; epoch: number }>;
  /** Whether the leader still has a quorum in its epoch. */
  checkQuorum(ensemble: EnsembleName, options?: CallOptions): Promise<boolean>;
  /** How many members answer the leader in time, itself counted; 0 without a leader. */
  countQuorum(ensemble: EnsembleName, options?: CallOptions): Promise<number>;
  /** Whether the ensemble has one view, and no change of it is under way. */
  stableViews(ensemble: EnsembleName, options?: CallOptions): Promise<boolean>;
  readonly admin: AdminClient;
  status(options?: CallOptions): Promise<ClusterStatus>;
  watchLeader(ensemble: EnsembleName, listener: (event: LeaderEvent) => void): () => void;
  /** Tells whether this client is connected to NATS, now and after each change. @returns a function that ends it. */
  watchConnection(listener: (event: ConnectionEvent) => void): () => void;
  /** Counts and times of requests in the text format of Prometheus. Times are measured from the first call on. */
  metrics(): Promise<string>;
  close(): Promise<void>;
}
