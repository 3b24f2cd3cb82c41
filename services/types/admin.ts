/** The public types of the calls that change a cluster's ensembles, members and rights. */
import type { EnsembleName, NodeName } from "#protocol/identifiers";
import type { CallOptions } from "./calls.ts";

/** Adds the replica on one node to an ensemble, or removes it. */
export type MemberChange = { readonly add: NodeName } | { readonly remove: NodeName };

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
}

/** The number of replicas of a placed ensemble, whose members the cluster chooses (docs/operations/PLACEMENT.md). */
export interface ReplicaCount {
  /** A whole number from 1 to 15, and at most the number of nodes. */
  readonly replicas: number;
}

/** The options of a new placed ensemble. */
export interface NewPlacedEnsemble extends ReplicaCount, Omit<NewEnsemble, "members"> {}

/** The option of `ensureEnsemble` and `ensureKeyspace` for the histories of keys (docs/guides/HISTORY.md). */
export interface HistoryOption {
  /**
   * The number of revisions to keep of each key from now on, from 1 to 64. A change needs the right to write all keys.
   * Default: the present number, which is none at first.
   */
  readonly history?: number | undefined;
}

/** The options of `ensureEnsemble`. With `history` alone, a new ensemble gets three replicas. */
export type EnsuredEnsemble = ((NewEnsemble | NewPlacedEnsemble) & HistoryOption) | { readonly history: number };

/** The options of a new keyspace (docs/guides/KEYSPACES.md). `firstEpoch` and `reuseName` are those of an ensemble. */
export interface NewKeyspace extends Pick<NewEnsemble, "firstEpoch" | "reuseName">, HistoryOption {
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
   *   `replicas`.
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
  ensureEnsemble(ensemble: EnsembleName, config: EnsuredEnsemble, options?: CallOptions): Promise<void>;
  /**
   * Hands an ensemble to the cluster, or changes the number of replicas of an ensemble or a keyspace. It resolves when
   * the cluster has stored the number. The replicas then move in the background, and `health()` reports the ensemble
   * until it has enough.
   * @throws QuorateError NO_SUCH_ENSEMBLE; INVALID_ARGUMENT if the cluster has fewer nodes.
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
   * @throws QuorateError INVALID_ARGUMENT if the keyspace has another number of shards;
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
  /**
   * Returns the access rules. While there are none, every user may do everything. A closed cluster in which no user has
   * a rule returns one without rights for `nodes`.
   */
  access(options?: CallOptions): Promise<AccessRules>;
  /**
   * Replaces the rights of a user. Null removes the user's rule. The first rule closes the cluster: users without a rule
   * have no rights until `openAccess`. The call resolves when the change is in force on every node that can still
   * serve, and the first rule needs all nodes. The rules protect nothing if the NATS server lets a client choose any user
   * name (docs/operations/ACCESS.md).
   * @returns all rules.
   * @throws QuorateError UNAVAILABLE if a node cannot store the first rule; UNKNOWN_OUTCOME if the rules were changed, but
   *   silent nodes could still serve under the old ones.
   */
  setAccess(user: string, rights: UserRights | null, options?: CallOptions): Promise<AccessRules>;
  /**
   * Removes all access rules, so that everybody may read and write everything. A node with the setting
   * `requireAccessRules` refuses everybody instead.
   * @throws QuorateError UNKNOWN_OUTCOME, as `setAccess` does.
   */
  openAccess(options?: CallOptions): Promise<void>;
  /**
   * Ends an upgrade by enabling the features of the new version. A node whose version lacks one of them cannot
   * rejoin afterwards.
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
   * Recovers an ensemble that has permanently lost its quorum, by making the replica on `node` its only member. That
   * replica first takes over the writes of all other running ones. Writes that no running replica has are lost, and the
   * keys that they deleted reappear. A placed ensemble gets its replicas back by itself, and a pinned one with
   * `updateMembers`. Resolves when the node serves the ensemble. The default timeout is 60,000 ms.
   * @throws QuorateError INVALID_ARGUMENT if the ensemble has a leader; NO_SUCH_ENSEMBLE if the node has no replica of
   *   it; UNAVAILABLE, NO_SPACE, CONFIG or CORRUPT if the writes of another running replica cannot be kept.
   */
  recover(ensemble: EnsembleName, node: NodeName, options?: CallOptions): Promise<void>;
}
