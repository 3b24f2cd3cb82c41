/** The public types of a client, its options and its events. */
import type { QuorateError } from "#common/errors";
import type { ClusterHealth } from "#protocol/cluster/health";
import type { EnsembleName, NodeName } from "#protocol/identifiers";
import type { RingTerm } from "#protocol/ring/ring-key";
import type { AdminClient } from "./admin.ts";
import type {
  BackupOptions,
  BackupReport,
  ReadableLike,
  RestoreOptions,
  RestoreReport,
  WritableLike,
} from "./backup.ts";
import type { CallOptions } from "./calls.ts";
import type { ConnectionOptions } from "./connection.ts";
import type { EnsembleClient, Keyspace } from "./ensemble.ts";
import type { Ring, RingOptions } from "./ring.ts";
import type { ClusterStatus } from "./status.ts";

export interface ClientOptions extends ConnectionOptions {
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

/** A connection to a cluster, which `connect` returns. */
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
  ring<T = unknown>(bucket: RingTerm, options?: RingOptions): Ring<T>;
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
   * Writes a backup into ensembles that are new or empty, and into a ring that is empty, as `quorate restore`
   * does. The whole backup is checked before the first write, so a stream is first copied to a temporary file. A stream
   * that is not read to its end is destroyed, unless the call is refused for its arguments.
   * @param source the path of a file, or a stream without an encoding. In object mode it must yield bytes or text.
   * @throws QuorateError CORRUPT (the backup is damaged or truncated), CONFIG (it cannot be read, or is no backup),
   * TIMEOUT (the stream gives no data), ENSEMBLE_EXISTS (a target is not empty), PRECONDITION_FAILED (clients have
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
