/**
 * The public types of `quorate`, in one file so that users can read the whole API in one place. The API reference is
 * generated from their comments.
 *
 * Every call fails with a `QuorateError`. Each doc comment lists the codes that are specific to the call, and
 * `CallOptions` lists the common ones.
 */
import type { Optional } from "#common/options";
import type { QuorateError } from "#common/errors";
import type { ClusterHealth } from "#machines/protocol/cluster/health";
import type { EnsembleName, NodeName } from "#machines/protocol/identifiers";
import type { Views } from "#machines/protocol/consensus/fact";
import type { PeerStatus } from "#machines/protocol/messages";
import type { Settings } from "#machines/protocol/settings";
import type { RingTerm } from "#machines/protocol/ring/ring-key";
import type { Stamp } from "#machines/protocol/ring/ring-stamp";
import type { RingStatus } from "#machines/protocol/ring/ring-status";
import type { ReplicaLag } from "#machines/protocol/consensus/lag";
import type { EnsembleSize } from "#machines/protocol/consensus/size";
import type { Versions } from "#machines/protocol/cluster/features";
import type { LeaderChange } from "#machines/protocol/consensus/leader-change";

/** The fixed membership of an ensemble that exists without a cluster. */
export interface EnsembleConfig {
  /** The nodes that each hold one replica. All of them must be started with the same list, in the same order. */
  readonly members: readonly NodeName[];
}

/** Adds the replica on one node to an ensemble, or removes it. */
export type MemberChange = { readonly add: NodeName } | { readonly remove: NodeName };

/**
 * A function that the leader applies to a key's value for `modifyWith`. It receives the current value, or `initial` if
 * the key is absent, and the client's argument, and returns the new value. It must be fast, deterministic and free of
 * side effects. If it throws, the call fails with INVALID_ARGUMENT.
 */
export type Modifier = (value: unknown, argument: unknown) => unknown;

export interface NewEnsemble {
  /** The nodes that each hold one replica. */
  readonly members: readonly NodeName[];
  /**
   * All versions and fencing tokens of the new ensemble are greater than those of this epoch. A restore sets it.
   * Default: 0.
   */
  readonly firstEpoch?: number | undefined;
  /**
   * Takes the name even if a deleted ensemble had it. The new ensemble is empty, and its versions and fencing tokens
   * are above the old one's. Default: false, which refuses the last 1,000 deleted names with ENSEMBLE_EXISTS.
   */
  readonly reuseName?: boolean | undefined;
  /** The kind of ensemble. The only one is `kv`, the default. */
  readonly backend?: string | undefined;
  /** Options for the backend. The backend `kv` has none, so they are ignored. */
  readonly options?: Readonly<Record<string, unknown>> | undefined;
}

/** The number of replicas of a placed ensemble, whose members the cluster chooses (docs/operations/PLACEMENT.md). */
export interface ReplicaCount {
  /** A whole number from 1 to 15, and at most the number of nodes. */
  readonly replicas: number;
}

/** The options of a new placed ensemble. */
export interface NewPlacedEnsemble extends ReplicaCount, Omit<NewEnsemble, "members"> {}

/** The options of a new keyspace (docs/guides/KEYSPACES.md). `firstEpoch` and `reuseName` are those of an ensemble. */
export interface NewKeyspace extends Pick<NewEnsemble, "firstEpoch" | "reuseName"> {
  /** The number of shards, from 1 to 256. It never changes. Default: that of the existing keyspace, or else 16. */
  readonly shards?: number | undefined;
  /** The number of replicas of each shard, from 1 to 15 and at most the number of nodes. Default: 3. */
  readonly replicas?: number | undefined;
}

/** The options of `stepDown`. */
export interface StepDownOptions extends CallOptions {
  /** The node whose member is to lead. The call then resolves when it leads. Default: the leader chooses. */
  readonly to?: NodeName | undefined;
}

/**
 * Credentials, TLS and other options of the NATS client. Log in with a user and a password, a token, `creds`, `nkey` or
 * `authenticator`. See docs/operations/NATS.md.
 */
export interface NatsOptions {
  readonly user?: string | undefined;
  readonly pass?: string | undefined;
  readonly token?: string | undefined;
  /** The contents of a `.creds` file, or its path. A file is read again at each connection. */
  readonly creds?: string | undefined;
  /** The seed of an nkey, or the path of a file with it. A file is read again at each connection. */
  readonly nkey?: string | undefined;
  /**
   * `{ caFile, certFile, keyFile }`, each a path or PEM text, and other TLS options. If this is set, even to `{}`, a
   * server without TLS is refused. `null` turns TLS off.
   */
  readonly tls?: object | null | undefined;
  /**
   * One or more authenticators of the NATS client, such as `jwtAuthenticator(...)`. They are called at each connection,
   * and may be async. `signal` aborts when the attempt is given up.
   */
  readonly authenticator?:
    | ((nonce?: string, signal?: AbortSignal) => unknown)
    | readonly ((nonce?: string, signal?: AbortSignal) => unknown)[]
    | undefined;
  /**
   * The connection's name in the server's monitoring. Default: `quorate`, the cluster, and the node's name or the
   * client's id.
   */
  readonly name?: string | undefined;
  /** The prefix of the NATS client's inboxes. Quorate's replies do not use inboxes. */
  readonly inboxPrefix?: string | undefined;
  /** Connects only to the configured servers, and never to those that they advertise. Default: false. */
  readonly ignoreClusterUpdates?: boolean | undefined;
  /** Tries the servers in the given order. Default: false. */
  readonly noRandomize?: boolean | undefined;
  /** Milliseconds for one attempt to connect. Default: 5,000. */
  readonly timeout?: number | undefined;
  /** Milliseconds between pings. Default: 700. */
  readonly pingInterval?: number | undefined;
  /** The number of unanswered pings after which another server is tried. Default: 2. */
  readonly maxPingOut?: number | undefined;
  /** Milliseconds between two attempts to reach the same server. Default: 100. */
  readonly reconnectTimeWait?: number | undefined;
  /** The most milliseconds that are randomly added to `reconnectTimeWait`. Default: 50. */
  readonly reconnectJitter?: number | undefined;
  /** Returns the milliseconds before the next attempt, in place of `reconnectTimeWait` and `reconnectJitter`. */
  readonly reconnectDelayHandler?: (() => number) | undefined;
  /** Makes the server acknowledge each protocol message. Default: false. */
  readonly verbose?: boolean | undefined;
  /** Makes the server check subjects strictly. Default: false. */
  readonly pedantic?: boolean | undefined;
}

/** The part of `NatsConnection` that Quorate uses. A connection of any version of the NATS client fits. */
interface SharedConnection {
  publish(subject: string, payload: Uint8Array): void;
  subscribe(subject: string): unknown;
  flush(): Promise<void>;
  rtt(): Promise<number>;
  status(): AsyncIterable<unknown>;
  isClosed(): boolean;
  isDraining(): boolean;
  getServer(): string;
}

/** Your application's logger, for example `(level, message, fields) => pino[level](fields, message)`. */
export type Logger = (
  level: "debug" | "info" | "warn" | "error",
  message: string,
  fields: Readonly<Record<string, unknown>>,
) => void;

/**
 * How to connect to NATS. An option that is omitted comes from the environment, or else from the configuration file.
 * See docs/operations/ACCESS.md.
 */
export interface ConnectionOptions {
  /** One or more NATS URLs, which may contain credentials. Default: NATS_URL, or `nats://127.0.0.1:4222`. */
  readonly servers?: string | readonly string[] | undefined;
  /** The user name that access rules and NATS permissions refer to. Default: QUORATE_USER, the NATS user, or `any`. */
  readonly user?: string | undefined;
  readonly nats?: NatsOptions | undefined;
  /**
   * An open `NatsConnection` of your application, which is used in place of `servers` and `nats`. Quorate never closes
   * it. docs/operations/NATS.md lists what it must provide.
   */
  readonly connection?: SharedConnection | undefined;
  /** The path of a JSON file with `servers`, `user` and `nats`. Default: QUORATE_CONFIG. */
  readonly config?: string | undefined;
  /** Receives the log entries. Without it, a node logs to stderr. Exceptions from the logger are ignored. */
  readonly log?: Logger | undefined;
}

/** The options of `connect` or `startNode`, with a checked type for `servers`. */
export type WithServers<Options> = Omit<Options, "servers"> & Pick<ConnectionOptions, "servers">;

export interface NodeOptions extends Omit<ConnectionOptions, "user"> {
  /**
   * See `ConnectionOptions.servers`. Its type is `any` here, so that a program can omit it and still read it without a
   * check for `undefined`.
   */
  // oxlint-disable-next-line typescript/no-explicit-any
  readonly servers?: any;
  /** The name of this node, unique in the cluster: 1 to 64 letters, digits, `-` or `_`. */
  readonly name: NodeName;
  readonly cluster: string;
  /**
   * The data directory. It is created if it does not exist. Only one process can use it at a time. With a relative
   * path, the process must not change its working directory.
   */
  readonly dataDir: string;
  /**
   * The nodes that found the cluster. Pass the same list to all nodes, at every start. A node that is not in the list
   * joins the cluster. Without `members` and `join`, the node waits for a call of `enable` or `join`.
   */
  readonly members?: readonly NodeName[] | undefined;
  /**
   * Nodes of an existing cluster, which this node joins unless it is a member already. The node waits until one of them
   * responds.
   */
  readonly join?: readonly NodeName[] | undefined;
  /**
   * The group of nodes that can fail together with this one, such as a rack or a data centre: a name like that of a
   * node. The replicas of a placed ensemble are spread over the zones. All nodes without a zone share one.
   */
  readonly zone?: string | undefined;
  /** Ensembles with a fixed membership, in addition to those of the cluster. Pass the same value to all nodes. */
  readonly ensembles?: Readonly<Record<EnsembleName, EnsembleConfig>> | undefined;
  /** The functions that clients can apply by name with `modifyWith`. Pass the same functions to all nodes. */
  readonly modifiers?: Readonly<Record<string, Modifier>> | undefined;
  /** The commands that clients can send to vnodes by name with `Ring.command`. Pass the same functions to all nodes. */
  readonly vnodeCommands?: Readonly<Record<string, VnodeCommandHandler>> | undefined;
  readonly settings?: Optional<Settings> | undefined;
  /**
   * `level` (default) stores the values in a log under `dataDir`, and their index in LevelDB. `memory` loses them when
   * the process ends. A function returns a new `abstract-level` database for the index, in place of LevelDB;
   * `location` is a folder inside `dataDir`.
   * docs/internals/STORAGE.md lists what the database must guarantee.
   */
  readonly backend?: "level" | "memory" | ((location: string) => LevelBackend) | undefined;
  /** The lowest level that is written to stderr, as JSON lines. Default: `warn`. */
  readonly logLevel?: "debug" | "info" | "warn" | "error" | "silent" | undefined;
  /**
   * Runs the node in a worker thread, which your code cannot block. It cannot be combined with `modifiers`, `log`,
   * `vnodeCommands`, `connection`, or a function in `backend` or `nats`.
   */
  readonly thread?: boolean | undefined;
}

/** An `abstract-level` database, with any types of keys and values. */
export interface LevelBackend {
  readonly supports: { readonly permanence: boolean };
  open(): Promise<void>;
  close(): Promise<void>;
}

export interface NodeStatus {
  readonly node: NodeName;
  readonly cluster: string;
  /** A random id that changes with each start of the node. */
  readonly boot: string;
  readonly connected: boolean;
  /**
   * The number of frames that were rejected since the start, because they came from another cluster with the same name.
   */
  readonly refused: number;
  /** The protocol versions that the other nodes have announced. */
  readonly versions: Readonly<Record<NodeName, Versions>>;
  readonly peers: readonly PeerStatus[];
  readonly membership: MembershipStatus;
  /** The reasons why the node is not ready, one sentence each. Empty if it has all its data, and serves it. */
  readonly problems: readonly string[];
  /** The conditions that need an operator's attention, but leave the node ready. */
  readonly warnings?: readonly string[];
  /** The node's part of the ring. */
  readonly ring?: RingStatus;
}

export interface MembershipStatus {
  /** `loading`, `disabled`, `forming`, `enabling`, `joining`, `enabled`, `leaving`, `removed` or `stopped`. */
  readonly state: string;
  /** Why the node is not in a cluster yet. Empty if it is in one, or if it waits for `enable` or `join`. */
  readonly waitsFor: string;
  /** A random id that distinguishes clusters with the same name. Null while the node is not in a cluster. */
  readonly id: string | null;
  /**
   * The number that the cluster has given to this node's data directory. A new directory gets a higher one. 0 while the
   * node is not in a cluster.
   */
  readonly incarnation: number;
  readonly nodes: readonly NodeName[];
  readonly ensembles: readonly EnsembleName[];
  /** The ensembles that have a replica on this node. */
  readonly holds: readonly EnsembleName[];
}

/** A node that runs in this process. `startNode` returns it. */
export interface QuorateNode {
  readonly name: NodeName;
  /** Returns the node's current state, without contacting other nodes. */
  status(): NodeStatus;
  /**
   * Returns the node's metrics in the Prometheus text format. Request latencies are measured only after the first call.
   */
  metrics(): Promise<string>;
  /**
   * Creates the cluster, with this node as its only member. Call it on one node only, and let the others join.
   * @throws QuorateError ALREADY_ENABLED, NOT_A_MEMBER (the data directory was removed from a cluster),
   *   CHANGE_IN_PROGRESS.
   */
  enable(options?: CallOptions): Promise<void>;
  /**
   * Joins the cluster that `node` is in.
   * @throws QuorateError INVALID_ARGUMENT (`node` is this node), NOT_ENABLED (`node` is not in a cluster),
   *   ALREADY_ENABLED (this node is in another cluster), ALREADY_MEMBER, NOT_A_MEMBER, CHANGE_IN_PROGRESS, UNAVAILABLE,
   *   UNKNOWN_OUTCOME.
   */
  join(node: NodeName, options?: CallOptions): Promise<void>;
  /**
   * Resolves when this node is a member of its cluster.
   * @throws QuorateError UNAVAILABLE (timed out; the message says what the node waits for), NOT_A_MEMBER,
   *   DUPLICATE_NODE, STALE_DATA.
   */
  whenJoined(options?: CallOptions): Promise<void>;
  /**
   * Moves the replicas of another node elsewhere, and then removes that node from the cluster. The default timeout is
   * 60,000 ms.
   * @throws QuorateError NOT_ENABLED, NOT_IN_CLUSTER, CHANGE_IN_PROGRESS, UNAVAILABLE, UNKNOWN_OUTCOME.
   */
  remove(node: NodeName, options?: CallOptions): Promise<void>;
  /**
   * Creates an ensemble with one replica on each node of `config.members`, or with `config.replicas` on nodes that the
   * cluster chooses.
   * @throws QuorateError NOT_ENABLED, ENSEMBLE_EXISTS, NOT_IN_CLUSTER, UNAVAILABLE, UNKNOWN_OUTCOME.
   */
  createEnsemble(ensemble: EnsembleName, config: NewEnsemble | NewPlacedEnsemble, options?: CallOptions): Promise<void>;
  /**
   * Creates the ensemble unless it exists, and resolves when it serves requests. See `AdminClient.ensureEnsemble` for
   * details and errors.
   */
  ensureEnsemble(ensemble: EnsembleName, config: NewEnsemble | NewPlacedEnsemble, options?: CallOptions): Promise<void>;
  /** Hands an ensemble to the cluster, or changes its number of replicas. See `AdminClient.place` for details. */
  place(ensemble: EnsembleName, count: ReplicaCount, options?: CallOptions): Promise<void>;
  /**
   * Deletes an ensemble. Its members delete their copies in the background. A new ensemble needs `reuseName` to take
   * its name. Stop its writers first: a majority of members that is cut off from the cluster goes on acknowledging
   * writes, and these are lost.
   * @throws QuorateError NOT_ENABLED, NO_SUCH_ENSEMBLE, UNAVAILABLE, UNKNOWN_OUTCOME.
   */
  deleteEnsemble(ensemble: EnsembleName, options?: CallOptions): Promise<void>;
  /** Creates the keyspace unless it exists, and resolves when all its shards serve. See `AdminClient.ensureKeyspace`. */
  ensureKeyspace(name: string, config?: NewKeyspace, options?: CallOptions): Promise<void>;
  /** Deletes a keyspace with all its shards. See `AdminClient.deleteKeyspace` for details and errors. */
  deleteKeyspace(name: string, options?: CallOptions): Promise<void>;
  /**
   * Adds and removes replicas of an ensemble. Resolves when each running new member has the data. See
   * `AdminClient.updateMembers` for details.
   * @throws QuorateError NOT_ENABLED, NO_SUCH_ENSEMBLE, NOT_IN_CLUSTER, ALREADY_MEMBER, NOT_A_MEMBER,
   *   CHANGE_IN_PROGRESS, UNAVAILABLE, UNKNOWN_OUTCOME.
   */
  updateMembers(ensemble: EnsembleName, changes: readonly MemberChange[], options?: CallOptions): Promise<void>;
  /**
   * Resolves when this node may not serve requests any more. The result is the reason: NOT_A_MEMBER (the cluster has
   * removed the node), DUPLICATE_NODE (another process has its name), STALE_DATA (its data directory is an old copy) or
   * SPLIT_CLUSTER (it has created a second cluster). The promise never rejects, and can also be used as a
   * `Promise<void>`.
   */
  whenRemoved<Reason extends QuorateError | void = QuorateError>(): Promise<Reason>;
  whenRemoved(): Promise<QuorateError>;
  /**
   * Resolves when this node's replica of the ensemble is ready, as docs/operations/MONITORING.md defines it.
   * @throws QuorateError UNAVAILABLE (timed out), NO_SUCH_ENSEMBLE (the node has no replica of it), NOT_A_MEMBER.
   */
  ready(ensemble: EnsembleName, options?: CallOptions): Promise<void>;
  /** Hands over the node's leaderships, flushes its data and closes its connection. It is safe to call it twice. */
  stop(): Promise<void>;
}

export interface ClientOptions extends ConnectionOptions {
  /**
   * See `ConnectionOptions.servers`. Its type is `any` here, so that a program can omit it and still read it without a
   * check for `undefined`.
   */
  // oxlint-disable-next-line typescript/no-explicit-any
  readonly servers?: any;
  readonly cluster: string;
  /**
   * The timeout of calls that have none of their own, in milliseconds. Default: the nodes' setting `requestTimeoutMs`.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * The client rejects a larger encoded value with INVALID_ARGUMENT before sending it. The nodes' setting
   * `maxValueBytes` applies as well, so this option is not needed to store large values. Default and maximum:
   * 8,323,072.
   */
  readonly maxValueBytes?: number | undefined;
}

/**
 * The options of every call.
 *
 * A call that takes them can reject with INVALID_ARGUMENT (a bad argument or option), CANCELLED (`signal` aborted) and
 * CLOSED (the client or node was closed). A client's call can also reject with FORBIDDEN (a right is missing) and
 * SPLIT_CLUSTER (two clusters have the same name).
 */
export interface CallOptions {
  /**
   * The maximum duration of the call, in milliseconds, above 0 and at most 2,147,483,647. Default: the client's
   * timeout, unless the call states another.
   */
  readonly timeoutMs?: number | undefined;
  /** Cancels the call. A write that was already sent may still be applied. */
  readonly signal?: AbortSignal | undefined;
}

/** A key with its value, as a read or a write returns it. */
export interface Entry<T> {
  readonly key: string;
  readonly value: T;
  /**
   * An opaque token for `update` and `safeDelete`. Each write of the key changes it, and a change of leader does not.
   */
  readonly version: string;
  /** The approximate remaining time to live, in milliseconds. Absent if the entry has no time to live. */
  readonly expiresInMs?: number;
}

// ------------------------------------------------------------------------------------------------------ lists and watches

/**
 * Selects one key, all keys with a prefix, or the range from `start` (inclusive) to `end` (exclusive). Keys are ordered
 * by their UTF-8 bytes.
 */
export type Selector =
  | { readonly key: string }
  | { readonly prefix: string }
  | { readonly start?: string | undefined; readonly end?: string | undefined };

export interface ListOptions extends CallOptions {
  /** The maximum number of entries. Default: no limit. */
  readonly limit?: number | undefined;
  /** Lists the keys in descending order. */
  readonly reverse?: boolean | undefined;
  /**
   * Continues after this `Listing.cursor`. It may come from another process, but needs the same selector and direction.
   */
  readonly cursor?: string | undefined;
  /** If false, entries have only a key and a version, and `value` is undefined. */
  readonly values?: boolean | undefined;
}

/**
 * The result of `list`. It reads pages on demand. Each page is one point in time, but two pages can show different
 * ones. A list of up to 200 entries, with up to 128 KiB of keys and values, is one page.
 */
export interface Listing<T> extends AsyncIterable<Entry<T>> {
  /** The position after the last entry that was read. Pass it as `ListOptions.cursor` to continue there. */
  readonly cursor: string;
  /**
   * Whether the entries that were read so far are from one point in time. It is false once a second page was read,
   * because a write may lie between them.
   */
  readonly isConsistent: boolean;
  /** Reads all entries into an array. It rejects with the errors of `EnsembleClient.list`. */
  toArray(): Promise<Entry<T>[]>;
}

/** The contents of an ensemble at one point in time, without the entries that belong to a session. */
export interface Snapshot<T> {
  readonly entries: readonly Entry<T>[];
  readonly counters: Readonly<Record<string, number>>;
  /**
   * The leader's epoch at that time. Later leaders have higher epochs. Versions and fencing tokens are ordered by epoch
   * first.
   */
  readonly epoch: number;
}

export type WatchEvent<T> =
  | { readonly type: "put"; readonly entry: Entry<T>; readonly cursor: string }
  | { readonly type: "delete"; readonly key: string; readonly reason: "deleted" | "expired"; readonly cursor: string }
  /** All initial entries have been delivered. Changes follow. */
  | { readonly type: "synced"; readonly cursor: string }
  /** The watch has missed changes. Discard your copy: all entries follow again. */
  | { readonly type: "reset"; readonly cursor: string };

export interface WatchOptions extends CallOptions {
  /**
   * Where the watch starts. `all` (default): the existing entries, then changes. `now`: changes only. `{ cursor }`: the
   * changes after that cursor, or `reset` and all entries if the leader does not have them.
   */
  readonly from?: "all" | "now" | { readonly cursor: string } | undefined;
  /** If false, events have only a key and a version, and `value` is undefined. */
  readonly values?: boolean | undefined;
  /**
   * `latest` (default): a slow reader receives only the newest value of a key. `every`: the reader receives each
   * change, or else `reset`.
   */
  readonly changes?: "latest" | "every" | undefined;
}

/** A stream of changes. It continues across changes of leader until it is closed. */
export interface Watch<T> extends AsyncIterable<WatchEvent<T>>, AsyncDisposable {
  /** The position of the last event that was read. Pass it as `from: { cursor }` to resume there. */
  readonly cursor: string;
  /** Ends the watch and its iteration. It never rejects. */
  close(): Promise<void>;
}

/**
 * An in-memory copy of entries that a watch keeps up to date, for example of configuration, feature flags or service
 * addresses.
 */
export interface Mirror<T> extends AsyncDisposable {
  /** Returns the local copy of the entry, without sending a request. */
  get(key: string): Entry<T> | undefined;
  /** Iterates over the local copies of all entries. */
  entries(): IterableIterator<Entry<T>>;
  readonly size: number;
  /** The time since the copy was last updated or confirmed by a leader, in milliseconds. */
  readonly staleMs: number;
  /**
   * Aborts when the copy is not updated any more. Its reason is a QuorateError: FORBIDDEN, NO_SUCH_ENSEMBLE,
   * SPLIT_CLUSTER, CORRUPT or CLOSED.
   */
  readonly signal: AbortSignal;
  /**
   * Calls `listener` after each change. `entry` is undefined if the key was deleted.
   * @returns a function that removes the listener.
   * @throws QuorateError INVALID_ARGUMENT if `listener` is not a function.
   */
  onChange(listener: (entry: Entry<T> | undefined, key: string) => void): () => void;
  /** Stops the updates, and aborts `signal` with CLOSED. The copy stays readable. A second call does nothing. */
  close(): Promise<void>;
}

// --------------------------------------------------------------------------------------------------- sessions and locks

export interface SessionOptions extends CallOptions {
  /**
   * How long the session lives without a renewal, in milliseconds. Default: 10,000. The minimum is 3,000, so that it
   * survives a change of leader.
   */
  readonly ttlMs?: number | undefined;
}

/**
 * A lease that owns locks and entries. The client renews it automatically. Locks without the option `session` share one
 * session of the client.
 */
export interface Session extends AsyncDisposable {
  readonly id: string;
  /**
   * Aborts when the session has ended or may have ended. That always happens before another client can acquire its
   * locks.
   */
  readonly signal: AbortSignal;
  /**
   * Ends the session, which releases its locks and deletes its entries. It resolves even if no leader responds, and the
   * session then expires.
   */
  end(options?: CallOptions): Promise<void>;
}

export interface LockOptions extends CallOptions {
  /** An `exclusive` lock (default) has one holder. A `shared` lock can have many holders, but no exclusive one. */
  readonly mode?: "exclusive" | "shared" | undefined;
  /** If true, the call does not wait, and its result is `undefined` if the lock is taken. */
  readonly ifAvailable?: boolean | undefined;
  /** The session that owns the lock. Default: the client's shared session for the ensemble. */
  readonly session?: Session | undefined;
}

/**
 * A lock that was granted to this client.
 *
 * A lock cannot stop a process that was paused and then continues. Stop your work when `signal` aborts, and use the
 * write option `guard` or the `fencingToken` to have late writes rejected.
 */
export interface Lock extends AsyncDisposable {
  readonly name: string;
  /** A number that increases with every grant of this lock. It fits a signed 64-bit integer. */
  readonly fencingToken: bigint;
  /** Aborts when the lock is lost or released, before another client can get it. */
  readonly signal: AbortSignal;
  /**
   * Whether the lock is held now. Each access checks the clocks, so the value is correct even right after a pause of
   * the process.
   */
  readonly isHeld: boolean;
  /**
   * Releases the lock. It is safe to call it twice. If no leader responds within the client's timeout, it resolves, and
   * the client keeps trying.
   * @throws QuorateError TIMEOUT or CANCELLED, only if this call has a `timeoutMs` or a `signal`.
   */
  release(options?: CallOptions): Promise<void>;
}

/** The leadership of an election, which is a lock with a published value. */
export interface Term extends Lock {
  /** The value that this candidate publishes to observers. */
  readonly value: unknown;
  /**
   * Replaces the published value.
   * @throws QuorateError LOCK_LOST (the term has ended), UNAVAILABLE, UNKNOWN_OUTCOME.
   */
  announce(value: unknown, options?: CallOptions): Promise<void>;
}

/** The winner of an election, as observers see it. */
export interface Leader {
  readonly value: unknown;
  readonly fencingToken: bigint;
}

/** The options of `Election.run`. */
export interface RunOptions extends LockOptions {
  /** What observers see while this candidate leads. */
  readonly value?: unknown;
  /**
   * The lifetime of the candidate's session in milliseconds, from 3,000 to 86,400,000: how long its term outlasts a
   * crash or a partition. `run` opens a new session after each loss. It cannot be combined with `session`. Default: the
   * client's shared session, of 10,000.
   */
  readonly ttlMs?: number | undefined;
}

/** Elects one leader among many processes. docs/guides/LOCKS.md describes it. */
export interface Election {
  /** Tries to get elected without waiting. The result is `undefined` if another candidate leads. */
  campaign(options: LockOptions & { readonly ifAvailable: true; readonly value?: unknown }): Promise<Term | undefined>;
  /**
   * Resolves when this candidate is elected. Observers see `options.value`.
   * @throws QuorateError like `EnsembleClient.acquire`.
   */
  campaign(options?: LockOptions & { readonly value?: unknown }): Promise<Term>;
  /**
   * Campaigns, runs `work` while elected, and campaigns again, until `signal` aborts. That also aborts `term.signal`.
   * Without `timeoutMs`, it keeps campaigning while the cluster is unavailable.
   * @throws the error of `work`, unless the term was lost or stopped; otherwise the errors of `campaign`, such as
   *   LOCK_LOST once the option `session` has ended.
   * @example
   * await store.election("scheduler").run((term) => schedule(term.signal), { value: "host-7", signal });
   */
  run(work: (term: Term) => Promise<void>, options?: RunOptions): Promise<void>;
  /** Like `run(work, options)`, with the options first. */
  run(options: RunOptions, work: (term: Term) => Promise<void>): Promise<void>;
  /**
   * Returns the current leader, or `undefined` if there is none.
   * @throws QuorateError UNAVAILABLE, TIMEOUT, NO_SUCH_ENSEMBLE.
   */
  leader(options?: CallOptions): Promise<Leader | undefined>;
  /**
   * Yields the current leader and then each change, until `signal` aborts. An older term never follows a newer one.
   * @throws QuorateError from the iteration: NO_SUCH_ENSEMBLE; UNAVAILABLE or TIMEOUT only if the first read exceeds
   *   `timeoutMs`.
   */
  observe(options?: CallOptions): AsyncIterable<Leader | undefined>;
}

/** Limits how many processes do something at the same time. */
export interface Semaphore {
  /**
   * Waits for `weight` permits (default: 1). The result is `undefined` only with `ifAvailable`.
   * @throws QuorateError like `EnsembleClient.acquire`; INVALID_ARGUMENT if the semaphore has another number of
   *   permits.
   */
  acquire(options?: LockOptions & { readonly weight?: number | undefined }): Promise<Lock | undefined>;
  /**
   * Returns the number of free permits.
   * @throws QuorateError UNAVAILABLE, TIMEOUT; INVALID_ARGUMENT if the semaphore has another number of permits.
   */
  available(options?: CallOptions): Promise<number>;
  /**
   * Changes the number of permits, which is kept also while the semaphore is idle. Holders above a smaller number keep
   * their permits until they release them. This object uses the new number from then on.
   * @throws QuorateError INVALID_ARGUMENT, FORBIDDEN, UNAVAILABLE, UNKNOWN_OUTCOME (it is safe to repeat the call).
   */
  resize(permits: number, options?: CallOptions): Promise<void>;
}

/** An integer that many processes can add to. It starts at 0. */
export interface Counter {
  /**
   * Adds the integer `by` (default: 1), and returns the new count. A call that repeats a `once` of the last 24 hours
   * adds nothing, and returns the result of the first call.
   * @throws QuorateError UNAVAILABLE, UNKNOWN_OUTCOME (repeat the call with the same `once`).
   */
  add(by?: number, options?: CallOptions & { readonly once?: string | undefined }): Promise<number>;
  /**
   * Returns the current count.
   * @throws QuorateError UNAVAILABLE, TIMEOUT.
   */
  get(options?: CallOptions): Promise<number>;
}

export interface WriteOptions extends CallOptions {
  /**
   * The entry's time to live, in milliseconds. It never expires early. A write without `ttlMs` removes a previous
   * expiry.
   */
  readonly ttlMs?: number | undefined;
  /** The entry is deleted when this session ends. */
  readonly session?: Session | undefined;
  /** The write is refused with LOCK_LOST if this lock is not held any more, even if the write arrives late. */
  readonly guard?: Lock;
}

/** The options of a commit. With `guard`, the commit is refused with LOCK_LOST unless that lock is still held. */
export interface CommitOptions extends CallOptions {
  readonly guard?: Lock;
}

/** The lifetime of one entry that a commit puts. The fields mean the same as in `WriteOptions`. */
export interface EntryOptions {
  readonly ttlMs?: number | undefined;
  readonly session?: Session | undefined;
}

/**
 * The checks and writes of one commit. It can have 1,000 of them, and `maxValueBytes` in all. The methods that add a
 * part never throw: if an argument is invalid or a key is written twice, `commit` rejects.
 */
export interface Atomic<T = unknown> {
  /** Requires the key to have this version. With `undefined`, the key must be absent or expired. */
  check(key: string, version: string | undefined): this;
  /** Adds a write of this value, which is encoded at once. */
  put(key: string, value: T, options?: EntryOptions): this;
  /** Adds a delete. The key need not exist. */
  delete(key: string): this;
  /**
   * Applies all writes if all checks hold, and otherwise none.
   * @returns the new version of each key that was put.
   * @throws QuorateError PRECONDITION_FAILED, whose `keys` names the checks that failed; INVALID_ARGUMENT, FORBIDDEN,
   *   LOCK_LOST, UNAVAILABLE. After UNKNOWN_OUTCOME, `settle` of any written key decides the whole commit.
   */
  commit(options?: CommitOptions): Promise<{ readonly versions: ReadonlyMap<string, string> }>;
}

/**
 * Reads and writes within one attempt of `transaction`. After that attempt, each method fails with INVALID_ARGUMENT. If
 * a call fails and the function does not catch the error, or if a read is not awaited, the transaction rejects and writes
 * nothing.
 */
export interface Transaction<T = unknown> {
  /**
   * Reads a key, and makes the commit depend on its version. It sees the transaction's own writes, whose `version` is
   * empty.
   */
  get(key: string): Promise<Entry<T> | undefined>;
  /** Reads several keys concurrently. The results are in the order of `keys`. */
  getMany(keys: readonly string[]): Promise<(Entry<T> | undefined)[]>;
  /** Buffers a write until the commit. A later write of the same key replaces it. */
  put(key: string, value: T, options?: EntryOptions): void;
  /** Buffers a delete until the commit. */
  delete(key: string): void;
}

/** Atomic changes of several keys in one ensemble. See docs/guides/TRANSACTIONS.md. */
export interface Transactions<T = unknown> {
  /**
   * Begins a commit that applies all its writes if all its checks hold, or else none.
   * @example
   * await users.atomic().check("email/ada@example.com", undefined).put("email/ada@example.com", "ada").put("user/ada", ada).commit();
   */
  atomic(): Atomic<T>;
  /**
   * Runs `work`, and commits its writes if nothing that it has read has changed. After a conflict it runs `work` again,
   * until the timeout, so `work` must have no other effects. An error of `work` is passed on only if its reads were
   * still current. `work` is never repeated after UNKNOWN_OUTCOME.
   * @returns the result of the attempt that was committed.
   * @throws QuorateError PRECONDITION_FAILED if conflicts last until the timeout, TIMEOUT if one attempt does,
   *   CANCELLED, and the errors of `Atomic.commit`.
   * @example
   * await accounts.transaction(async (tx) => {
   *   const [from, to] = await tx.getMany(["alice", "bob"]);
   *   tx.put("alice", (from?.value ?? 0) - 30);
   *   tx.put("bob", (to?.value ?? 0) + 30);
   * });
   */
  transaction<R>(work: (tx: Transaction<T>) => R | Promise<R>, options?: CommitOptions): Promise<R>;
}

/**
 * The calls for the data of one ensemble. Reads and writes are linearizable for each key.
 *
 * A key has 1 to 1,024 bytes of UTF-8. An encoded value has at most 512 KiB by default. In addition to the errors
 * listed at `CallOptions`, every request can fail with NO_SUCH_ENSEMBLE and CORRUPT.
 */
export interface EnsembleClient<T = unknown> extends Transactions<T> {
  readonly name: EnsembleName;
  /**
   * Reads a key. With `readRepair`, the leader also compares the replicas and repairs those that differ.
   * @returns the entry, or `undefined` if the key does not exist.
   * @throws QuorateError UNAVAILABLE (no leader or no quorum), TIMEOUT (the leader did not respond).
   * @example
   * const entry = await store.get("alice");
   * console.log(entry?.value, entry?.version);
   */
  get(
    key: string,
    options?: CallOptions & { readonly readRepair?: boolean | undefined },
  ): Promise<Entry<T> | undefined>;
  /**
   * Reads a key like `get`, and resolves an UNKNOWN_OUTCOME. Afterwards no earlier write of the key can take effect if
   * any replica had received it, or if this client had sent it in a call that has ended.
   * @throws QuorateError UNAVAILABLE, TIMEOUT.
   */
  settle(key: string, options?: CallOptions): Promise<Entry<T> | undefined>;
  /**
   * Writes a value, whether or not the key exists. Resolves when a quorum has it on disk.
   * @returns the new entry.
   * @throws QuorateError UNAVAILABLE (not applied), UNKNOWN_OUTCOME (perhaps applied: call `settle`), LOCK_LOST
   *   (`guard` or `session` has ended).
   * @example
   * await store.put("alice", { balance: 10 });
   * await store.put("codes/alice", "4711", { ttlMs: 60_000 });
   */
  put(key: string, value: T, options?: WriteOptions): Promise<Entry<T>>;
  /**
   * Writes a value only if the key does not exist.
   * @throws QuorateError PRECONDITION_FAILED if the key exists, and the errors of `put`.
   * @example
   * await store.create("users/alice", { email });
   */
  create(key: string, value: T, options?: WriteOptions): Promise<Entry<T>>;
  /**
   * Writes a value only if the entry still has `version` (compare-and-swap).
   * @throws QuorateError PRECONDITION_FAILED if the entry has another version or does not exist, and the errors of
   *   `put`.
   * @example
   * const entry = await store.get("stock");
   * if (entry !== undefined) await store.update("stock", entry.version, entry.value - 1);
   */
  update(key: string, version: string, value: T, options?: WriteOptions): Promise<Entry<T>>;
  /**
   * Reads the value, passes it to `change`, and writes the result with compare-and-swap. It retries after a concurrent
   * write, so `change` can run several times. It may be async, and its time counts towards the timeout.
   * @throws QuorateError PRECONDITION_FAILED if other writers won until the timeout; the errors of `get`, `put` and
   *   `change`.
   * @example
   * await store.modify("visits", (count = 0) => count + 1);
   */
  modify(key: string, change: (value: T | undefined) => T | PromiseLike<T>, options?: WriteOptions): Promise<Entry<T>>;
  /** Like `modify(key, change, options)`, with the options first. */
  modify(key: string, options: WriteOptions, change: (value: T | undefined) => T | PromiseLike<T>): Promise<Entry<T>>;
  /**
   * Applies a modifier that the nodes have registered with `startNode({ modifiers })`. It runs on the leader, so it
   * takes one round trip even under contention. If the key is absent, the modifier receives `initial` as the value.
   * `argument` and `initial` default to null.
   * @throws QuorateError INVALID_ARGUMENT if the modifier is unknown or has thrown; UNAVAILABLE, UNKNOWN_OUTCOME.
   */
  modifyWith(
    key: string,
    modifier: string,
    parts?: { readonly argument?: unknown; readonly initial?: unknown },
    options?: CallOptions,
  ): Promise<Entry<T>>;
  /**
   * Makes the entry expire `ttlMs` milliseconds from now. Its value and version stay the same.
   * @throws QuorateError PRECONDITION_FAILED if the key does not exist; UNAVAILABLE, UNKNOWN_OUTCOME.
   */
  touch(key: string, ttlMs: number, options?: CallOptions): Promise<void>;
  /**
   * Deletes a key. It also succeeds if the key does not exist.
   * @throws QuorateError like `put`.
   * @example
   * await store.delete("alice");
   */
  delete(key: string, options?: CallOptions & { readonly guard?: Lock }): Promise<void>;
  /**
   * Deletes a key only if its entry still has `version`.
   * @throws QuorateError PRECONDITION_FAILED if the entry has another version or does not exist; UNAVAILABLE,
   *   UNKNOWN_OUTCOME.
   */
  safeDelete(key: string, version: string, options?: CallOptions): Promise<void>;

  /**
   * Reads up to 1,000,000 keys, 1,000 at a time and each with its own `get` and timeout, so the result is not a
   * snapshot.
   * @returns the entries in the order of `keys`, with `undefined` for a key that does not exist.
   * @throws QuorateError like `get`.
   */
  getMany(keys: readonly string[], options?: CallOptions): Promise<(Entry<T> | undefined)[]>;
  /**
   * Lists the selected entries (default: all) in key order. `timeoutMs` applies to each page.
   * @throws QuorateError INVALID_ARGUMENT at once; the errors of `get` from the iteration.
   * @example
   * for await (const { key, value } of store.list({ prefix: "jobs/" })) console.log(key, value);
   */
  list(selector?: Selector, options?: ListOptions): Listing<T>;
  /**
   * Reads all entries and counters as of one point in time into memory, without blocking writers. The default timeout
   * is 60,000 ms.
   * @throws QuorateError UNAVAILABLE, TIMEOUT.
   */
  snapshot(options?: CallOptions): Promise<Snapshot<T>>;
  /**
   * Deletes the selected entries one by one, so some may be deleted when it fails. `timeoutMs` applies to each request.
   * @returns the number of deleted entries.
   * @throws QuorateError like `list` and `delete`.
   */
  clear(selector: Selector, options?: CallOptions): Promise<number>;
  /**
   * Streams the selected entries (default: all) and their changes. The watch waits while the cluster is unavailable.
   * Aborting `signal` closes it.
   * @throws QuorateError INVALID_ARGUMENT at once; FORBIDDEN, NO_SUCH_ENSEMBLE, SPLIT_CLUSTER, CORRUPT or CLOSED from
   *   the iteration.
   * @example
   * for await (const event of store.watch({ prefix: "jobs/" })) {
   *   if (event.type === "put") console.log(event.entry.key, event.entry.value);
   * }
   */
  watch(selector?: Selector, options?: WatchOptions): Watch<T>;
  /**
   * Copies the selected entries (default: all) into memory, and keeps them up to date. Resolves when the copy is
   * complete. The default timeout is 60,000 ms.
   * @throws QuorateError TIMEOUT, and the errors of `watch`.
   * @example
   * await using flags = await store.mirror({ prefix: "flags/" });
   * console.log(flags.get("flags/dark-mode")?.value);
   */
  mirror(selector?: Selector, options?: CallOptions): Promise<Mirror<T>>;
  /**
   * Opens a session, which locks and entries can belong to.
   * @throws QuorateError UNAVAILABLE, TIMEOUT.
   */
  session(options?: SessionOptions): Promise<Session>;
  /**
   * Acquires a lock, runs `work`, and releases the lock. Without `timeoutMs`, it waits for as long as the lock is
   * taken.
   * @returns the result of `work`.
   * @throws QuorateError LOCK_LOST if the lock was lost while `work` ran; the errors of `acquire` and of `work`.
   * @example
   * await store.lock("report", (lock) => store.put("report", "done", { guard: lock }));
   */
  lock<R>(
    name: string,
    work: (lock: Lock) => Promise<R>,
    options?: LockOptions & { readonly ifAvailable?: false | undefined },
  ): Promise<R>;
  /** With `ifAvailable`, `work` runs without waiting, and receives `undefined` if the lock is taken. */
  lock<R>(name: string, work: (lock: Lock | undefined) => Promise<R>, options: LockOptions): Promise<R>;
  /** Like `lock(name, work, options)`, with the options first. `work` receives `undefined` if the lock is taken. */
  lock<R>(
    name: string,
    options: LockOptions & { readonly ifAvailable: true },
    work: (lock: Lock | undefined) => Promise<R>,
  ): Promise<R>;
  /** Like `lock(name, work, options)`, with the options first. */
  lock<R>(name: string, options: LockOptions, work: (lock: Lock) => Promise<R>): Promise<R>;
  /**
   * Acquires a lock, which you release with `await using` or `release()`. Without `timeoutMs`, it waits for as long as
   * the lock is taken.
   * @throws QuorateError TIMEOUT (the lock was not free in time), UNAVAILABLE (no leader responded), LOCK_LOST
   *   (`session` has ended).
   * @example
   * await using lock = await store.acquire("report", { timeoutMs: 5000 });
   */
  acquire(name: string, options?: LockOptions & { readonly ifAvailable?: false | undefined }): Promise<Lock>;
  /** With `ifAvailable`, the call does not wait, and the result is `undefined` if the lock is taken. */
  acquire(name: string, options: LockOptions): Promise<Lock | undefined>;
  /**
   * Returns a handle for the election of this name, without sending a request.
   * @throws QuorateError INVALID_ARGUMENT
   */
  election(name: string): Election;
  /**
   * Returns a handle for the semaphore of this name, without sending a request. The first caller sets `permits`, which
   * holds until the semaphore is idle, or for good after `resize`. Meanwhile a handle with another number fails when it
   * is used.
   * @throws QuorateError INVALID_ARGUMENT
   */
  semaphore(name: string, permits: number): Semaphore;
  /**
   * Returns a handle for the counter of this name, without sending a request.
   * @throws QuorateError INVALID_ARGUMENT
   * @example
   * const visits = await store.counter("visits").add();
   */
  counter(name: string): Counter;
}

/**
 * The calls for the data of one keyspace, which spreads its keys over many ensembles, its shards. They are those of an
 * ensemble. All keys of a commit or a transaction, and the lock of a `guard`, must have the same `{tag}`, or the call
 * fails with INVALID_ARGUMENT. Calls over many keys have no common point in time. See docs/guides/KEYSPACES.md.
 */
export interface Keyspace<T = unknown> extends Omit<EnsembleClient<T>, "snapshot"> {
  /**
   * Returns the name of the ensemble that holds this key, or the lock or counter of this name.
   * @throws QuorateError NO_SUCH_ENSEMBLE; UNAVAILABLE if no node responds.
   */
  shardOf(key: string, options?: CallOptions): Promise<string>;
}

export interface ConnectionEvent {
  readonly connected: boolean;
}

export interface LeaderEvent {
  /**
   * Set if waiting will not bring a leader: NO_SUCH_ENSEMBLE, SPLIT_CLUSTER, FORBIDDEN, or CLOSED if the NATS
   * connection was closed. `leader` is then null.
   */
  readonly error?: QuorateError;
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
    /** True while this member has lost data, and has not copied a leader. Absent otherwise. */
    readonly hasLostData?: boolean;
    /** The size of this member's copy. Absent if the member has not reported one. */
    readonly size?: EnsembleSize;
    /** What this member has not confirmed to the leader. Absent if that is nothing, or if no leader has reported it. */
    readonly lag?: ReplicaLag;
  }[];
  /** The size of the leader's copy. Absent without a leader, or if it has not reported one. */
  readonly size?: EnsembleSize;
  /** The wanted number of replicas. Absent without a leader, with fixed members, and until `finalize`. */
  readonly replicas?: number;
  /** Whether the cluster chooses the members. It is present together with `replicas`. */
  readonly placed?: boolean;
}

export interface KeyspaceStatus {
  /** The names of its shards, in the order of their numbers. `ClusterStatus.ensembles` describes each. */
  readonly shards: readonly EnsembleName[];
}

/** A change of a placed ensemble's members that the cluster has begun. */
export interface MoveStatus {
  readonly ensemble: EnsembleName;
  /** The node that gets a replica, if any. */
  readonly add: NodeName | null;
  /** The node that gives one up, if any. */
  readonly remove: NodeName | null;
  /** `missing`, `lost`, `leaving`, `surplus`, `zone` or `balance`. Later releases may add reasons. */
  readonly reason: string;
  /** The share of the leader's bytes that the new member has, from 0 to 1. Absent if that is not known. */
  readonly copied?: number;
}

export interface ClusterStatus {
  readonly cluster: string;
  readonly enabled: boolean;
  readonly nodes: readonly NodeName[];
  readonly ensembles: Readonly<Record<EnsembleName, EnsembleStatus>>;
  /** The keyspaces. Absent if there is none. */
  readonly keyspaces?: Readonly<Record<string, KeyspaceStatus>>;
  /** The protocol versions of the nodes that responded. Null for a node that is too old to report them. */
  readonly versions: Readonly<Record<NodeName, Versions | null>>;
  /** The features that some node supports, but the cluster does not use until `admin.finalize` is called. */
  readonly heldBack: readonly string[];
  /**
   * The last changes of leader that the responding nodes remember, newest first. Each node keeps 32, and forgets them
   * when it restarts.
   */
  readonly leaderChanges: readonly LeaderChange[];
  /** The ring's data and transfers on each node that responded. Absent if no node reports them. */
  readonly ring?: Readonly<Record<NodeName, RingStatus>>;
  /** The responding nodes whose removal has begun. Absent if there is none. */
  readonly leaving?: readonly NodeName[];
  /** The zone of each node that has one. Absent if none has. */
  readonly zones?: Readonly<Record<NodeName, string>>;
  /** The running moves. Absent if there is none. */
  readonly moves?: readonly MoveStatus[];
  /** True after `quorate cluster pause`, and otherwise absent. */
  readonly paused?: boolean;
  /** The verdict on the same replies, as `QuorateClient.health` gives it. It is always present. */
  readonly health?: ClusterHealth;
}

/** The quorum sizes of ring requests. A vnode is the replica of one partition of the ring. */
export interface RingOptions {
  /** The number of vnodes that store a key. Default: 3. */
  readonly n?: number | undefined;
  /** The number of vnodes that must reply to a read. Default: a majority of `n`. */
  readonly r?: number | undefined;
  /**
   * The number of vnodes that must reply to a write, from different nodes if the cluster has that many. Default: a
   * majority of `n`.
   */
  readonly w?: number | undefined;
  /**
   * How many of the `r` replies must come from primaries, as opposed to fallbacks. Default: the smaller of `r` and
   * `n - 1`.
   */
  readonly pr?: number | undefined;
  /**
   * How many of the `w` replies must come from primaries, as opposed to fallbacks. Default: the smaller of `w` and
   * `n - 1`.
   */
  readonly pw?: number | undefined;
}

export type RingCallOptions = CallOptions & RingOptions;

interface VnodePlace {
  /** The partition's id, in decimal. */
  readonly partition: string;
  /** The node that replied for the partition. */
  readonly node: NodeName;
  /** Whether that node is a fallback for the partition's owner, which is down. */
  readonly fallback: boolean;
  /**
   * In an answer to `get` or `command`, the timestamp of the write that stored the value or deleted the key. Stamps are
   * ordered by `ms`, then `count`, then `writer`. Absent if the vnode knows no write of the key.
   */
  readonly stamp?: Stamp;
}

/**
 * The reply of one vnode. Source: riak_core "Quorum Requests": `{ok, P}`, `{not_found, P, Key}`,
 * `{found, P, {Key, Value}}`.
 */
export type VnodeAnswer<T = unknown> =
  | (VnodePlace & { readonly status: "ok" })
  | (VnodePlace & { readonly status: "notFound"; readonly key: RingTerm })
  | (VnodePlace & { readonly status: "found"; readonly key: RingTerm; readonly value: T })
  | (VnodePlace & { readonly status: "error"; readonly reason: string });

/**
 * The calls for one bucket of the eventually consistent ring (docs/guides/RING.md). Each call but `read` returns the
 * replies of the vnodes. A request that misses its quorum rejects with a `RingError`, and impossible quorum sizes give
 * N_VAL_VIOLATION.
 */
export interface RingClient<T = unknown> {
  readonly bucket: RingTerm;
  /**
   * Returns the newest value among `r` answers, or `undefined` if the newest answer is a deletion or there is none.
   * @throws RingError UNAVAILABLE, TIMEOUT; QuorateError CORRUPT if the newest value cannot be decoded.
   */
  read(key: RingTerm, options?: RingCallOptions): Promise<T | undefined>;
  /**
   * Reads a key from `r` vnodes. Their values can differ, and the newest comes first.
   * @throws RingError UNAVAILABLE, TIMEOUT.
   */
  get(key: RingTerm, options?: RingCallOptions): Promise<VnodeAnswer<T>[]>;
  /** Reads a key, and returns what `resolve` makes of the replies. */
  get<V>(
    key: RingTerm,
    options: RingCallOptions & { readonly resolve: (answers: VnodeAnswer<T>[]) => V },
  ): Promise<Awaited<V>>;
  /**
   * Writes a value, and resolves when `w` vnodes have stored it.
   * @throws RingError UNAVAILABLE (not applied), UNKNOWN_OUTCOME (some vnodes may have applied it).
   */
  put(key: RingTerm, value: T, options?: RingCallOptions): Promise<VnodeAnswer<T>[]>;
  /**
   * Deletes a key. It also succeeds if the key does not exist.
   * @throws RingError like `put`.
   */
  delete(key: RingTerm, options?: RingCallOptions): Promise<VnodeAnswer<T>[]>;
  /**
   * Checks that `r` of the key's vnodes reply.
   * @throws RingError UNAVAILABLE, TIMEOUT.
   */
  ping(key: RingTerm, options?: RingCallOptions): Promise<VnodeAnswer<T>[]>;
}

/**
 * Runs once on each vnode that is asked, and again if the request is repeated. Its result, or what its promise resolves
 * with, is that vnode's reply. It may keep state of its own, but cannot write the ring's entries.
 */
export type VnodeCommandHandler = (request: {
  readonly bucket: RingTerm;
  readonly key: RingTerm;
  readonly argument: unknown;
  /** What this vnode has stored under the key, or undefined. */
  readonly value: unknown;
  /** The partition's id, in decimal. */
  readonly partition: string;
  readonly node: string;
  /** Whether this node stands in for the partition's owner. */
  readonly fallback: boolean;
  /** The same on all vnodes of one call, and in each repetition of it. */
  readonly requestId: string;
  /** Aborts if the handler still runs at the call's deadline, or when the node stops. */
  readonly signal: AbortSignal;
}) => unknown;

/** The reply of one vnode to `Ring.command`. */
export type VnodeResult<R = unknown> = VnodePlace & { readonly status: "ok"; readonly result: R };

/** What `client.ring(bucket)` returns: the calls of `RingClient`, the application's own commands, and a list of keys. */
export interface Ring<T = unknown> extends RingClient<T> {
  /**
   * Sends a command of `startNode({ vnodeCommands })` to the key's `n` vnodes, and resolves with `w` replies, ordered
   * by the `stamp` of the value that each handler has seen, newest first. With the default quorums and an `n` of 3 or
   * more, the first reply has seen every write that was acknowledged before the call.
   * A handler that throws is an error of its vnode. The call needs the right to write the whole bucket.
   * @throws RingError UNAVAILABLE (no handler has run), UNKNOWN_OUTCOME (some may have run); INVALID_ARGUMENT for a name
   *   that none of the key's nodes knows, and until `finalize`.
   * @example
   * const [newest] = await client.ring("limits").command<number>("alice", "hit");
   */
  command<R = unknown>(
    key: RingTerm,
    name: string,
    argument?: unknown,
    options?: RingCallOptions,
  ): Promise<VnodeResult<R>[]>;
  /**
   * Yields, once and in no order, each key of the bucket that two nodes had acknowledged when it began. Keys that are
   * written or deleted meanwhile may or may not appear. `timeoutMs` limits each page, and not the whole list.
   * @throws QuorateError UNAVAILABLE if more than one node is down or refilling.
   * @example
   * for await (const key of client.ring("users").keys()) console.log(key);
   */
  keys(options?: CallOptions): AsyncIterable<RingTerm>;
}

/** What `connect` returns: a `QuorateClient` whose rings also have `command` and `keys`. */
export interface ConnectedClient extends QuorateClient {
  /**
   * Returns the calls for one bucket of the eventually consistent ring (docs/guides/RING.md). `options` are the
   * defaults of these calls.
   * @throws QuorateError INVALID_ARGUMENT, N_VAL_VIOLATION.
   */
  ring<T = unknown, Loose = never>(
    bucket: RingTerm,
    options?: RingOptions,
  ): Ring<T> | (Ring<T> & [Loose][Loose extends unknown ? 0 : never]);
  // A program of 0.5.0 may pass a `QuorateClient` where the result of `connect` is expected, and may implement
  // `RingClient` without `command` and `keys`. TypeScript compares overloaded methods with `any` for their type
  // parameters, which makes this result `any`. In a call, `Loose` is `never`, and the result is exactly `Ring<T>`.
  // The indexed tuple stands for `NoInfer<Loose>`, which TypeScript before 5.4 lacks.
  /** This overload and `Loose` only let a `QuorateClient` be assigned to this type. Never pass `Loose`. */
  ring<T = unknown, Loose = never>(
    bucket: RingTerm,
    options?: RingOptions,
  ): Ring<T> | (Ring<T> & [Loose][Loose extends unknown ? 0 : never]);
}

/**
 * The keys that a user may access, as patterns of ENSEMBLE/KEY: `accounts/*`, `accounts/orders/` (keys that begin with
 * `orders/`), `ring:*`, `ring:users/*` (a bucket), or `*` for everything.
 */
export interface UserRights {
  readonly read?: readonly string[];
  /** The right to write includes the right to read. */
  readonly write?: readonly string[];
}

/** The rights of each user, by user name. */
export type AccessRules = Readonly<Record<string, UserRights>>;

/**
 * Changes the cluster. Each command is sent once, to one node. Every call can reject with UNAVAILABLE (nothing was
 * done), UNKNOWN_OUTCOME (check `status()`, or repeat the call) and NOT_ENABLED (there is no cluster yet).
 */
export interface AdminClient {
  /** Makes `node` create the cluster. `QuorateNode.enable` lists the errors. */
  enable(node: NodeName, options?: CallOptions): Promise<void>;
  /** Makes `node` join the cluster that `other` is in. `QuorateNode.join` lists the errors. */
  join(node: NodeName, other: NodeName, options?: CallOptions): Promise<void>;
  /**
   * Moves the replicas of `node` elsewhere, and then removes it from the cluster. The default timeout is 60,000 ms, and
   * begins again as long as the ring's data moves.
   * @throws QuorateError NOT_IN_CLUSTER, CHANGE_IN_PROGRESS.
   */
  remove(node: NodeName, options?: CallOptions): Promise<void>;
  /**
   * Creates an ensemble. With `config.replicas` it is placed: the cluster chooses its members, and keeps their number.
   * With `config.members` it is pinned to those nodes.
   * @throws QuorateError ENSEMBLE_EXISTS, NOT_IN_CLUSTER; INVALID_ARGUMENT if the cluster has fewer nodes than
   *   `replicas`, and for any `replicas` until `finalize`.
   */
  createEnsemble(ensemble: EnsembleName, config: NewEnsemble | NewPlacedEnsemble, options?: CallOptions): Promise<void>;
  /**
   * Creates the ensemble unless it exists, and resolves when it serves requests. An existing ensemble keeps its
   * members. Many processes may call it at once, and at every start. It waits for the cluster to form and to have
   * enough nodes, by default for 60,000 ms. Only the creation needs an operator's rights.
   * @throws QuorateError TIMEOUT (the message says what was missing), ENSEMBLE_EXISTS (a deleted name without
   *   `reuseName`), NOT_IN_CLUSTER.
   * @example
   * await client.admin.ensureEnsemble("orders", { replicas: 3 });
   */
  ensureEnsemble(ensemble: EnsembleName, config: NewEnsemble | NewPlacedEnsemble, options?: CallOptions): Promise<void>;
  /**
   * Hands an ensemble to the cluster, or changes the number of replicas of an ensemble or a keyspace. It resolves when
   * the cluster has stored the number. The replicas then move in the background, and `health()` reports the ensemble
   * until it has enough.
   * @throws QuorateError NO_SUCH_ENSEMBLE; INVALID_ARGUMENT if the cluster has fewer nodes, or until `finalize`.
   * @example
   * await client.admin.place("orders", { replicas: 3 });
   */
  place(ensemble: EnsembleName, count: ReplicaCount, options?: CallOptions): Promise<void>;
  /**
   * Deletes an ensemble. Its members delete their copies in the background. A new ensemble needs `reuseName` to take
   * its name. Stop its writers first: a majority of members that is cut off from the cluster goes on acknowledging
   * writes, and these are lost. The call warns of members that have not confirmed the deletion within a second.
   * @throws QuorateError NO_SUCH_ENSEMBLE
   */
  deleteEnsemble(ensemble: EnsembleName, options?: CallOptions): Promise<void>;
  /**
   * Creates the keyspace unless it exists, and resolves when all its shards serve requests. An existing keyspace keeps
   * its number of replicas. Like `ensureEnsemble`, it may be called by many processes at once and at every start, and
   * waits for the cluster by default for 60,000 ms. The name has at most 48 characters.
   * @throws QuorateError INVALID_ARGUMENT if the keyspace has another number of shards, and until `finalize`;
   *   ENSEMBLE_EXISTS (an ensemble's name, or a deleted name without `reuseName`); TIMEOUT.
   * @example
   * await client.admin.ensureKeyspace("orders", { shards: 32 });
   */
  ensureKeyspace(name: string, config?: NewKeyspace, options?: CallOptions): Promise<void>;
  /**
   * Deletes a keyspace with all its shards, by the rules of `deleteEnsemble`. It is safe to repeat the call.
   * @throws QuorateError NO_SUCH_ENSEMBLE; INVALID_ARGUMENT if the name is an ensemble's.
   */
  deleteKeyspace(name: string, options?: CallOptions): Promise<void>;
  /**
   * Adds and removes replicas of an ensemble. No replica is removed before the new ones have a full copy. Resolves when
   * each running new member has the data. Without `timeoutMs`, it waits as long as the copy takes. A placed ensemble
   * is pinned afterwards.
   * @throws QuorateError NO_SUCH_ENSEMBLE, NOT_IN_CLUSTER, ALREADY_MEMBER, NOT_A_MEMBER, CHANGE_IN_PROGRESS;
   *   UNAVAILABLE if the change was abandoned, because a new member did not respond; UNKNOWN_OUTCOME at the timeout,
   *   after which the change goes on.
   * @example
   * await client.admin.updateMembers("orders", [{ add: "n4" }, { remove: "n1" }]);
   */
  updateMembers(ensemble: EnsembleName, changes: readonly MemberChange[], options?: CallOptions): Promise<void>;
  /** Returns the access rules. While there are none, every user may do everything. */
  access(options?: CallOptions): Promise<AccessRules>;
  /**
   * Replaces the rights of a user. Null removes the user's rule. As soon as one rule exists, users without a rule have
   * no rights. A change reaches the leaders in about a second. The rules protect nothing if the NATS server lets a
   * client choose any user name (docs/operations/ACCESS.md).
   * @returns all rules.
   */
  setAccess(user: string, rights: UserRights | null, options?: CallOptions): Promise<AccessRules>;
  /**
   * Ends an upgrade by enabling the features of the new version. Nodes of the previous version cannot rejoin
   * afterwards.
   * @returns the names of the enabled features.
   * @throws QuorateError CONFIG if a node runs an older version; UNAVAILABLE if a node has not reported its version.
   */
  finalize(options?: CallOptions): Promise<readonly string[]>;
  /**
   * Makes the ensemble's leader step down, so that a new one is elected. Resolves when it has left its epoch.
   * @throws QuorateError UNAVAILABLE (there is no leader, or `to` cannot lead now), NO_SUCH_ENSEMBLE; NOT_A_MEMBER if
   *   `to` holds no member; CONFIG if the leader runs a release without `to`.
   */
  stepDown(ensemble: EnsembleName, options?: StepDownOptions): Promise<void>;
  /**
   * Recovers an ensemble that has permanently lost its quorum, by making the replica on `node` its only member. Writes
   * that only other replicas had are lost, and deleted keys can reappear. A placed ensemble gets its replicas back by
   * itself, and a pinned one with `updateMembers`. Resolves when the node serves the ensemble. The default timeout is
   * 60,000 ms.
   * @throws QuorateError INVALID_ARGUMENT if the ensemble has a leader; NO_SUCH_ENSEMBLE if the node has no replica of
   *   it.
   */
  recover(ensemble: EnsembleName, node: NodeName, options?: CallOptions): Promise<void>;
}

/** A `Writable` of `node:stream`. Only a part of it is declared, so that these types do not need those of Node.js. */
export interface WritableLike {
  write(chunk: Uint8Array): boolean;
  destroy(error?: Error): unknown;
  readonly writableEnded: boolean;
}

/** A `Readable` of `node:stream`. Only a part of it is declared, so that these types do not need those of Node.js. */
export interface ReadableLike extends AsyncIterable<unknown> {
  destroy(error?: Error): unknown;
  readonly readableEnded: boolean;
}

/** How far a backup or a restore has come. */
export interface BackupProgress {
  /** Describes the current stage for people, such as `reading accounts`. The counts begin at zero in each stage. */
  readonly stage: string;
  readonly entries: number;
  readonly bytes: number;
  /** The value of `bytes` at which the stage ends. It is absent if that is not known. */
  readonly totalBytes?: number;
}

/** The options that `backup` and `restore` share. */
export interface BackupCallOptions extends CallOptions {
  /**
   * The time limit of each step, in milliseconds: a request with its retries, or a wait for the stream. The call as a
   * whole has no limit. Default: 60,000.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Is called at the start and the end of each stage, and at most ten times a second between them. An exception from
   * it is logged.
   */
  readonly onProgress?: ((progress: BackupProgress) => void) | undefined;
  /** Receives each warning that the command would print. An exception from it is logged. */
  readonly onWarning?: ((text: string) => void) | undefined;
}

/** The options of `backup`, which are those of `quorate backup`. */
export interface BackupOptions extends BackupCallOptions {
  /** Saves only these ensembles and keyspaces, and not the ring. Default: all ensembles and the ring. */
  readonly ensembles?: readonly EnsembleName[] | undefined;
  /** Saves the access rules too. Default: false. */
  readonly access?: boolean | undefined;
  /** False leaves out the ring. Default: true. */
  readonly ring?: boolean | undefined;
  /** Saves all other keys if some are damaged, and names those in `lacks`. Default: false, which fails with CORRUPT. */
  readonly skipDamaged?: boolean | undefined;
  /** Saves the rest if an ensemble or a shard has no leader, and names it in `lacks`. Default: false, which fails. */
  readonly skipUnavailable?: boolean | undefined;
}

/** The result of `backup`: the object of `quorate backup --json`, without `file`. */
export interface BackupReport {
  readonly ensembles: readonly EnsembleName[];
  /** The number of entries and counters that were saved from the ensembles. */
  readonly entries: number;
  /** The number of saved entries of the ring. It is absent if there are none. */
  readonly ringEntries?: number;
  /** The users whose access rules were saved. It is absent without the option `access`. */
  readonly accessRules?: readonly string[];
  /** The number of damaged keys that were left out. */
  readonly damaged?: number;
  /** The kinds of state that the file does not hold, by design or because of the options. */
  readonly omits: readonly string[];
  /** The warnings about data that the file should have, but lacks or may lack. It is absent if there are none. */
  readonly lacks?: readonly string[];
  /** The ensembles whose own restore had not finished. It is absent if there are none. */
  readonly unfinished?: readonly EnsembleName[];
}

/** The options of `restore`, which are those of `quorate restore`. */
export interface RestoreOptions extends BackupCallOptions {
  /** Pins the ensembles that the restore creates to these nodes. Default: they are placed or pinned as they were. */
  readonly members?: readonly NodeName[] | undefined;
  /** Maps the names of saved ensembles and keyspaces to the names under which they are restored. */
  readonly as?: Readonly<Record<EnsembleName, EnsembleName>> | undefined;
  /** Continues an interrupted restore of the same file. Default: false. */
  readonly continue?: boolean | undefined;
  /** Restores the file's access rules too, for the users who have no rule yet. Default: false. */
  readonly access?: boolean | undefined;
  /** False leaves out the file's entries of the ring. Default: true. */
  readonly ring?: boolean | undefined;
  /** Leaves out the file's ensembles. Default: false. */
  readonly ringOnly?: boolean | undefined;
  /** Restores only these ensembles, keyspaces or shards of the file, and not its ring. Default: everything. */
  readonly only?: readonly string[] | undefined;
  /**
   * With `only`: fills ensembles or shards that `quorate cluster recover --empty` has emptied since the backup, although
   * clients use them. An entry of a client stays, and a counter gets the sum. Other targets fail with ENSEMBLE_EXISTS.
   */
  readonly merge?: boolean | undefined;
  /** All fencing tokens of the restored ensembles are higher than this one. Default: all that file and cluster know. */
  readonly tokensAbove?: bigint | undefined;
}

/** The result of `restore`: the object of `quorate restore --json`, without `file`. */
export interface RestoreReport {
  /** The restored ensembles, under their new names. */
  readonly ensembles: readonly EnsembleName[];
  /** The number of entries and counters that were restored into the ensembles. */
  readonly entries: number;
  /** The number of restored entries of the ring. It is absent if no entry of the ring was read. */
  readonly ringEntries?: number;
  /** The number of entries of the ring that were not restored, because their keys have newer writes. */
  readonly ringEntriesOutdated?: number;
  /** The users whose access rules were restored. It is absent without the option `access`. */
  readonly accessRules?: readonly string[];
  /** The warnings with which the file was written. It is absent if there are none. */
  readonly lacks?: readonly string[];
  /** Describes everything that the restore has left out. */
  readonly notRestored: readonly string[];
}

/** A connection to a cluster. `connect` returns a `ConnectedClient`, which adds `command` and `keys` to its rings. */
export interface QuorateClient {
  /**
   * Returns the calls for one ensemble, without sending a request. `T` is the type of its values, which is not checked
   * at run time.
   * @throws QuorateError INVALID_ARGUMENT
   * @example
   * const orders = client.ensemble<Order>("orders");
   */
  ensemble<T = unknown>(name: EnsembleName): EnsembleClient<T>;
  /**
   * Returns the calls for one keyspace, without sending a request. `admin.ensureKeyspace` creates it.
   * @throws QuorateError INVALID_ARGUMENT
   * @example
   * const orders = client.keyspace<Order>("orders");
   */
  keyspace<T = unknown>(name: string): Keyspace<T>;
  /**
   * Returns the calls for one bucket of the eventually consistent ring (docs/guides/RING.md). `options` are the
   * defaults of these calls.
   * @throws QuorateError INVALID_ARGUMENT, N_VAL_VIOLATION.
   */
  // oxlint-disable-next-line no-unused-vars -- a union with `ConnectedClient` is callable only with equal type parameters
  ring<T = unknown, Loose = never>(bucket: RingTerm, options?: RingOptions): RingClient<T>;
  /**
   * Returns the sorted names of the ensembles that the responding nodes know, without the cluster's own root ensemble.
   * The shards of keyspaces are among them.
   * @throws QuorateError UNAVAILABLE if no node responds.
   */
  ensembles(options?: CallOptions): Promise<EnsembleName[]>;
  /**
   * Returns the node that leads the ensemble, or null if none does.
   * @throws QuorateError NO_SUCH_ENSEMBLE; UNAVAILABLE if no node responds.
   */
  leader(ensemble: EnsembleName, options?: CallOptions): Promise<NodeName | null>;
  /**
   * Makes the leader do one round trip to a quorum, and returns the leader and its epoch.
   * @throws QuorateError UNAVAILABLE, TIMEOUT, NO_SUCH_ENSEMBLE.
   */
  pingQuorum(ensemble: EnsembleName, options?: CallOptions): Promise<{ leader: NodeName; epoch: number }>;
  /**
   * Returns whether the leader still reaches a quorum in its epoch.
   * @throws QuorateError UNAVAILABLE if no leader is found in time; TIMEOUT, NO_SUCH_ENSEMBLE.
   */
  checkQuorum(ensemble: EnsembleName, options?: CallOptions): Promise<boolean>;
  /**
   * Returns how many members respond to the leader in time, including the leader.
   * @throws QuorateError like `checkQuorum`.
   */
  countQuorum(ensemble: EnsembleName, options?: CallOptions): Promise<number>;
  /**
   * Returns true if the ensemble has a leader and no membership change is in progress.
   * @throws QuorateError UNAVAILABLE if no node responds.
   */
  stableViews(ensemble: EnsembleName, options?: CallOptions): Promise<boolean>;
  readonly admin: AdminClient;
  /**
   * Returns the cluster's nodes and ensembles, as the responding nodes report them.
   * @throws QuorateError UNAVAILABLE if no node responds.
   */
  status(options?: CallOptions): Promise<ClusterStatus>;
  /**
   * Returns the verdict on the cluster, as `quorate cluster health --json` prints it. If no node responds within the
   * timeout, that is the problem `no-answer`.
   */
  health(options?: CallOptions): Promise<ClusterHealth>;
  /**
   * Writes the file of `quorate backup` to `out`, while other clients go on writing. Like `pipeline` of `node:stream`,
   * it ends `out` and resolves when `out` has finished, and it destroys `out` if the backup fails. `process.stdout` and
   * `process.stderr` stay open, and so does a stream whose call is refused for its arguments.
   * @throws QuorateError CONFIG (`out` has failed or closed early, or there is no room for a temporary file), TIMEOUT
   * (`out` takes no data), CORRUPT (a key is damaged), NO_SUCH_ENSEMBLE, NOT_ENABLED, UNAVAILABLE.
   * @example
   * const report = await client.backup(createWriteStream("monday.backup", { mode: 0o600, flush: true }));
   */
  backup(out: WritableLike, options?: BackupOptions): Promise<BackupReport>;
  /**
   * Writes a backup into ensembles that are new or empty, and merges its entries of the ring, as `quorate restore`
   * does. The whole backup is checked before the first write, so a stream is first copied to a temporary file. A stream
   * that is not read to its end is destroyed, unless the call is refused for its arguments.
   * @param source the path of a file, or a stream without an encoding. In object mode it must yield bytes or text.
   * @throws QuorateError CORRUPT (the backup is damaged or truncated), CONFIG (it cannot be read, or is no backup),
   * TIMEOUT (the stream gives no data), ENSEMBLE_EXISTS (an ensemble is not empty), PRECONDITION_FAILED (clients have
   * written restored keys meanwhile), and the errors of writes. The message says if the option `continue` is needed.
   * @example
   * await client.restore("monday.backup", { as: { accounts: "accounts2" } });
   */
  restore(source: ReadableLike | string, options?: RestoreOptions): Promise<RestoreReport>;
  /**
   * Calls `listener` with the ensemble's current leader, and again after each change. It polls, so it can miss a
   * short-lived leader.
   * @returns a function that removes the listener.
   * @throws QuorateError INVALID_ARGUMENT, CLOSED.
   */
  watchLeader(ensemble: EnsembleName, listener: (event: LeaderEvent) => void): () => void;
  /**
   * Calls `listener` with the state of the NATS connection, and again after each change.
   * @returns a function that removes the listener.
   * @throws QuorateError INVALID_ARGUMENT, CLOSED.
   */
  watchConnection(listener: (event: ConnectionEvent) => void): () => void;
  /** Returns the client's metrics in the Prometheus text format. Requests are measured only after the first call. */
  metrics(): Promise<string>;
  /**
   * Ends the client's sessions and watches, and closes its connection. Pending calls reject with CLOSED, or with
   * UNKNOWN_OUTCOME if an ensemble write or an admin command was already sent. It is safe to call it twice.
   */
  close(): Promise<void>;
}
