/**
 * The internal interface of a client: the calls that backups, commands and the gateway need beyond the public API.
 * `internalsOf` is the only way to them. `services/client` implements them, and they are declared below it because
 * `services/backup` uses them.
 */
import { invariant } from "#common/errors";
import type { ClusterHealth } from "#protocol/cluster/health";
import type { EnsembleName, NodeName } from "#protocol/identifiers";
import type { StoredRevision } from "#protocol/operations/history";
import type { SavedCounter, SavedReceipt, SavedSemaphore } from "#protocol/operations/saved-locks";
import type { ClaimedLock } from "../features/lists/client/claimed-locks.ts";
import type { Occupancy } from "../features/lists/client/occupancy.ts";
import type { LockAccess } from "../features/locks/client/calls.ts";
import type { SnapshotSink } from "../features/watches/client/snapshot.ts";
import type { ClientWatchPorts } from "../features/watches/client/subscription.ts";
import type { Warn } from "../rpc/warnings.ts";
import type {
  AdminClient,
  CallOptions,
  ClusterStatus,
  EnsembleClient,
  QuorateClient,
  Selector,
} from "../types/public-types.ts";
import type { ClusterPlan } from "./placement/plan.ts";

/** Ensembles and keyspaces both implement this interface. */
export interface StoreInternals {
  readonly kind: "ensemble" | "keyspace";
  /** The client's channel for warnings. */
  readonly warn: Warn;
  /** Whether the store has a counter whose name begins with `prefix`. */
  hasCounter(prefix: string, options: CallOptions): Promise<boolean>;
  /** Sets the number of revisions that the store keeps, if `count` is given. @returns that number, which is 0 for none. */
  keepHistory(count: number | undefined, options: CallOptions): Promise<number>;
  /** See `adoptHistory` in services/features/history/client/calls.ts. */
  adoptHistory(key: string, revisions: readonly StoredRevision[], options: CallOptions): Promise<void>;
  /** Returns the ensemble that holds a key or a lock: the store itself, or one of its shards. */
  ensembleOf(key: string, options: CallOptions | undefined): Promise<EnsembleName>;
  /** Runs `work` with all ensembles of the store, and again if a keyspace has been replaced by one with other shards. */
  withEnsembles<T>(options: CallOptions, work: (ensembles: readonly EnsembleName[]) => Promise<T>): Promise<T>;
  /** Returns the calls of one of those ensembles. */
  open(ensemble: EnsembleName): EnsembleClient;
  /** Yields the locks, elections and semaphores that have a holder or a waiter: those with this name, or all accepted keys. */
  readClaimedLocks(
    name: string | undefined,
    options: CallOptions,
    accepts?: (key: string) => boolean,
  ): AsyncIterable<ClaimedLock>;
  /** Like `EnsembleClient.clear`. @param onDeleted receives the number of entries in each deleted batch. */
  clear(selector: Selector, options: CallOptions | undefined, onDeleted: (count: number) => void): Promise<number>;
}

/** A backup reads a keyspace shard by shard, so only an ensemble has these calls. */
export interface EnsembleInternals extends StoreInternals {
  /**
   * Streams a snapshot into a sink, and returns the leader's epoch.
   * @param begin returns an empty sink. It is called again if the snapshot has to start over.
   */
  readSnapshot(begin: () => SnapshotSink, timeoutMs: number, signal?: AbortSignal): Promise<number>;
  /** Looks for any entry, counter or held lock. @param ignored the keys that do not count. */
  readOccupancy(ignored: readonly string[]): Promise<Occupancy>;
  /** Deletes the receipts of all transactions and counters. */
  clearReceipts(options: CallOptions): Promise<void>;
  /** Returns the semaphores whose size `resize` has set. */
  readResized(options: CallOptions): Promise<SavedSemaphore[]>;
  /** Writes a counter or a receipt of a backup unless it exists, and returns the count that it has then. */
  restoreCount(line: SavedCounter | SavedReceipt, options: CallOptions): Promise<number>;
  /** Writes the receipt of a transaction, unless its id has one. @param line has the key `once/ID`. */
  restoreReceipt(
    line: { readonly key: string; readonly value: unknown; readonly ttlMs?: number },
    options: CallOptions,
  ): Promise<void>;
  /** Gives a semaphore the size that it has in a backup. */
  restoreSize(line: SavedSemaphore, options: CallOptions): Promise<void>;
  /**
   * Returns the same ensemble, with requests that its leader serves although a restore has closed it. Its locks,
   * semaphores and counters get no such right: use the calls above for them.
   */
  pastMark(): EnsembleClient;
}

export interface AdminInternals {
  /** Makes a pinned ensemble want the members that it has. */
  accept(ensemble: EnsembleName, options?: CallOptions): Promise<void>;
  setPaused(isPaused: boolean, options?: CallOptions): Promise<void>;
  plan(options?: CallOptions): Promise<ClusterPlan>;
  /** Whether the nodes that answer say that there are no access rules. Unlike `access`, this needs no operator. */
  isOpen(options?: CallOptions): Promise<boolean>;
  /** Resolves when every node has an access rule on its disk, unless the cluster has none. */
  confirmClosed(options?: CallOptions): Promise<void>;
  /** Returns the highest epoch that the nodes know of an ensemble or a keyspace, also of a deleted one. */
  lastEpochOf(name: string, options?: CallOptions): Promise<number>;
  /** Lets a leaving node stay. A `remove` that still waits fails with CANCELLED. */
  cancelRemoval(node: NodeName, options?: CallOptions): Promise<void>;
  /** Withdraws a change of members whose new members still copy the data. */
  cancelChange(ensemble: EnsembleName, options?: CallOptions): Promise<void>;
  /** Like `AdminClient.recover`, for an ensemble of which no copy answers. It is then closed until a restore. */
  recoverEmpty(ensemble: EnsembleName, node: NodeName, options?: CallOptions): Promise<void>;
  /** Deletes the node's copies that a recovery has left out, and returns their number. */
  discard(node: NodeName, options?: CallOptions): Promise<number>;
  /** Returns, for each node that answers, the ensembles of which it keeps a copy without being a member. */
  keptCopies(options?: CallOptions): Promise<ReadonlyMap<NodeName, readonly EnsembleName[]>>;
  /**
   * Makes the ensemble's leader stand for election again, above `epoch`. Another member can win the election in a lower
   * epoch.
   * @throws QuorateError as `AdminClient.stepDown`.
   */
  raiseEpoch(ensemble: EnsembleName, epoch: number): Promise<void>;
}

export interface HealthSurvey {
  readonly health: ClusterHealth;
  /** The status is null if no node has sent one. */
  readonly status: ClusterStatus | null;
}

export interface ClientInternals {
  /** The gateway uses these ports for locks and watches that keep no state in the client. */
  readonly ports: ClientWatchPorts & { readonly locks: LockAccess; readonly timeoutMs: number };
  /** The user to whose rights the calls are subject. */
  readonly user: string;
  /** Asks all nodes, and resolves at the first reply. @throws QuorateError UNAVAILABLE, SPLIT_CLUSTER */
  ping(options: CallOptions): Promise<void>;
  /** Like `QuorateClient.health`, and also returns the status from which the verdict was made. */
  surveyHealth(options: CallOptions): Promise<HealthSurvey>;
  isKeyspace(name: string, options: CallOptions | undefined): Promise<boolean>;
}

type Owner = QuorateClient | AdminClient | Pick<EnsembleClient, "name">;

type InternalsOf<T extends Owner> = T extends QuorateClient
  ? ClientInternals
  : T extends AdminClient
    ? AdminInternals
    : T extends Pick<EnsembleClient, "snapshot">
      ? EnsembleInternals
      : StoreInternals;

/** The symbol is registered, because the command line's bundle and the library each have a copy of this module. */
const internalsKey = Symbol.for("quorate.internals");

/** Attaches the internal calls to a public object. A wrapper that spreads the object keeps them. */
export function withInternals<T extends Owner>(owner: T, internals: InternalsOf<T>): T {
  return Object.assign(owner, { [internalsKey]: internals });
}

/** Returns undefined for a store that no client has made, such as a program's stand-in. */
export function warnOf(store: Pick<EnsembleClient, "name">): Warn | undefined {
  return (Reflect.get(store, internalsKey) as Partial<StoreInternals> | undefined)?.warn;
}

export function internalsOf<T extends Owner>(owner: T): InternalsOf<T> {
  const internals = Reflect.get(owner, internalsKey) as InternalsOf<T> | undefined;
  invariant(internals !== undefined, "an object that a client has made has internal calls");
  return internals;
}
