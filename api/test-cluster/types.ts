/** The public types of `quorate/testing`. */
import type { Optional } from "#common/options";
import type {
  CallOptions,
  ClientOptions,
  Modifier,
  QuorateClient,
  QuorateNode,
  VnodeCommandHandler,
} from "#services/types/public-types";
import type { Settings } from "#protocol/settings";

export interface TestClusterOptions {
  /** The number of nodes, from 1 to 30. Default 3, named n1, n2, n3. */
  readonly nodes?: number | undefined;
  /** The names of up to 1,000 ensembles to create, each on all nodes. Default: `["test"]`. They have leaders when `startTestCluster` resolves. */
  readonly ensembles?: readonly string[] | undefined;
  /** The settings of every node (docs/reference/SETTINGS.md). The defaults are those of production. */
  readonly settings?: Optional<Settings> | undefined;
  /** The functions for `modifyWith`, as in `startNode`. */
  readonly modifiers?: Readonly<Record<string, Modifier>> | undefined;
  /** The handlers for `Ring.command`, as in `startNode`. All nodes share these functions, and so any state that they keep. */
  readonly vnodeCommands?: Readonly<Record<string, VnodeCommandHandler>> | undefined;
  /**
   * Stores the outcome of each promise of a durable actor before its step, as a deployment does. So a test shows what the
   * option `classes` lacks. Default: false.
   */
  readonly storeOutcomes?: boolean | undefined;
}

/** A running test cluster. A call with an unknown node name fails with NOT_IN_CLUSTER. After `stop`, every call but `stop` fails with CLOSED. */
export interface TestCluster extends AsyncDisposable {
  /** For the code under test: `connect(cluster.clientOptions)`. The options are plain data, and are valid in this thread only. */
  readonly clientOptions: ClientOptions & { readonly servers: string };
  /** The same as `connect(cluster.clientOptions)`. */
  connect(): Promise<QuorateClient>;
  /** Returns the running node of that name. A restart creates a new node object. @throws QuorateError CLOSED if the node was killed or stopped. */
  node(name: string): QuorateNode;
  /**
   * Waits until a node leads the ensemble and reaches a quorum of its members. An isolated former leader is never returned.
   * @throws QuorateError NO_SUCH_ENSEMBLE, UNAVAILABLE (no leader within the setting `requestTimeoutMs`).
   */
  leader(ensemble: string): Promise<string>;
  /**
   * Kills a node or a client like `kill -9`. A node keeps only its durable data. A client releases nothing and sends nothing more, so its locks last
   * until its sessions expire. The call has no effect on a node that is down, or on a closed client.
   * @throws QuorateError INVALID_ARGUMENT for a client of another cluster.
   */
  kill(target: string | QuorateClient): Promise<void>;
  /** Starts the node on its data, after killing it if it runs. Resolves when it has started; `node(name).ready(ensemble)` waits until it has caught up. */
  restart(node: string): Promise<void>;
  /**
   * Cuts these nodes and clients off from all others. They still reach each other. Each call creates another partition.
   * @throws QuorateError INVALID_ARGUMENT for a client of another cluster.
   */
  isolate(...parts: readonly (string | QuorateClient)[]): void;
  /** Ends all partitions. */
  heal(): void;
  /**
   * Loses the acknowledgement of the next write that succeeds, of this client or else of any. The write is applied, and
   * its request fails with UNKNOWN_OUTCOME at its timeout.
   * @throws QuorateError INVALID_ARGUMENT for a client of another cluster.
   */
  loseNextReply(client?: QuorateClient): void;
  /**
   * Moves the time of TTLs and of durable actors' timers forward, by at most 99 years in all. It causes no election,
   * ends no session, and does not move `Date.now()`. Resolves when each entry that has fallen due is deleted, and the
   * running workers have stored the steps of all timers that have fallen due.
   * @throws QuorateError UNAVAILABLE if an ensemble has no leader. The time then stays as it is.
   */
  advance(ms: number): Promise<void>;
  /**
   * Waits until the running workers of durable actors have done all effects, events and timers that are due, and all that
   * follow from those. A later timer or retry needs `advance`.
   * @throws QuorateError TIMEOUT, which names an actor, after `timeoutMs`. Default: the setting `requestTimeoutMs`.
   */
  idle(options?: CallOptions): Promise<void>;
  /** Closes all clients of this cluster, ends its nodes and discards their data. Safe to call twice. */
  stop(): Promise<void>;
}
