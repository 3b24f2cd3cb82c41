/**
 * Validates the arguments of calls that change a cluster, on a node or through a client. Every failure is
 * INVALID_ARGUMENT.
 */
import { maxScopeLength, type Rights, scopeOf } from "#protocol/cluster/access";
import type { NodeName } from "#protocol/identifiers";
import { maxOptionsLength, rootEnsemble } from "#protocol/cluster/cluster-state";
import {
  defaultShardReplicas,
  isShardCount,
  maxKeyspaceNameLength,
  maxShards,
  parseShard,
  reservedName,
} from "#protocol/cluster/keyspace";
import { maxReplicas } from "#protocol/cluster/placement";
import { maxMembers } from "#protocol/consensus/quorum";
import { isFirstEpoch, maxFirstEpoch } from "#protocol/consensus/recovery";
import type {
  MemberChange,
  NewEnsemble,
  NewKeyspace,
  NewPlacedEnsemble,
  ReplicaCount,
  UserRights,
} from "../types/public-types.ts";
import { checkName, invalid, formatArgument, formatNumber } from "../rpc/arguments.ts";
import { givenNames } from "../rpc/shared-options.ts";

/** The option of a new ensemble or keyspace that only a restore passes. */
export interface ForRestore {
  /** It is closed to clients until its first write, which is the mark of the restore. */
  readonly awaitsRestore?: true | undefined;
}

/**
 * Checks the argument of `createEnsemble`.
 * @returns the members, or none and `replicas`; the JSON for `EnsembleInfo.options`; and `reuseName` if it is true.
 */
export function checkNewEnsemble(config: NewEnsemble | NewPlacedEnsemble): {
  members: readonly NodeName[];
  replicas?: number;
  options: string;
  reuseName?: true;
} {
  const usage = "a new ensemble takes { members or replicas, firstEpoch?, reuseName? }";
  if (typeof config !== "object" || config === null) throw invalid(usage);
  const given: Partial<NewEnsemble & NewPlacedEnsemble> & ForRestore = config;
  const { members, replicas, firstEpoch, reuseName = false, awaitsRestore, ...others } = given;
  if (replicas === undefined) checkNames("members", members);
  else if (members === undefined) checkReplicaCount({ replicas });
  else throw invalid("members and replicas exclude each other: name the nodes, or let the cluster choose them");
  const [unknown] = givenNames(others);
  if (unknown !== undefined) throw invalid(`${usage}, not ${formatArgument(unknown)}`);
  if (firstEpoch !== undefined && !isFirstEpoch(firstEpoch))
    throw invalid(`firstEpoch takes a whole number from 0 to ${maxFirstEpoch}, not ${formatNumber(firstEpoch)}`);
  if (typeof reuseName !== "boolean") throw invalid(`reuseName takes true or false, not ${formatArgument(reuseName)}`);
  const optional = { ...(replicas !== undefined && { replicas }), ...(reuseName && { reuseName }) };
  return { members: members ?? [], options: JSON.stringify({ firstEpoch, awaitsRestore }), ...optional };
}

/**
 * Checks the arguments of `ensureKeyspace`.
 * @returns `shards` if it is given, and the parts of `checkNewEnsemble` for each shard.
 */
export function checkNewKeyspace(
  name: string,
  config: NewKeyspace & ForRestore = {},
): { shards?: number; replicas: number; options: string; reuseName?: true } {
  checkName("the keyspace", name);
  if (name.length > maxKeyspaceNameLength)
    throw invalid(`the name of a keyspace has at most ${maxKeyspaceNameLength} characters, not ${name.length}`);
  if (name === rootEnsemble) throw invalid(`the name ${rootEnsemble} is the cluster's own`);
  if (parseShard(name) !== undefined) throw invalid(reservedName(name));
  const usage = "ensureKeyspace takes { shards?, replicas?, firstEpoch?, reuseName? }";
  if (typeof config !== "object" || config === null || Array.isArray(config)) throw invalid(usage);
  const {
    shards,
    replicas = defaultShardReplicas,
    firstEpoch = 0,
    reuseName = false,
    awaitsRestore,
    ...others
  } = config;
  const [unknown] = givenNames(others);
  if (unknown !== undefined) throw invalid(`${usage}, not ${formatArgument(unknown)}`);
  if (shards !== undefined && !isShardCount(shards))
    throw invalid(`shards takes a whole number from 1 to ${maxShards}, not ${formatNumber(shards)}`);
  const shard = { replicas, reuseName, awaitsRestore, ...(firstEpoch !== 0 && { firstEpoch }) };
  const { options } = checkNewEnsemble(shard);
  return { replicas, options, ...(shards !== undefined && { shards }), ...(reuseName && { reuseName }) };
}

/** Checks the argument of `place`. @returns the number of replicas. */
export function checkReplicaCount(count: ReplicaCount): number {
  if (typeof count !== "object" || count === null) throw invalid("place takes { replicas }");
  const { replicas, ...others } = count;
  const [unknown] = givenNames(others);
  if (unknown !== undefined) throw invalid(`place takes { replicas }, not ${formatArgument(unknown)}`);
  if (!Number.isInteger(replicas) || replicas < 1 || replicas > maxReplicas)
    throw invalid(`replicas takes a whole number from 1 to ${maxReplicas}, not ${formatNumber(replicas)}`);
  return replicas;
}

function checkNames(what: string, names: unknown): asserts names is readonly NodeName[] {
  if (!Array.isArray(names) || names.length === 0) throw invalid(`${what} takes at least one node`);
  if (names.length > maxMembers) throw invalid(`${what} takes at most ${maxMembers} nodes, not ${names.length}`);
  for (const name of names as unknown[]) checkName("a member", name);
  if (new Set(names).size < names.length) throw invalid(`${what} names a node twice`);
}

/** Validates the `changes` argument of `updateMembers`. */
export function checkChanges(changes: readonly MemberChange[]): readonly MemberChange[] {
  if (!Array.isArray(changes) || changes.length === 0)
    throw invalid("changes takes at least one { add: node } or { remove: node }");
  if (changes.length > 2 * maxMembers) throw invalid(`changes takes at most ${2 * maxMembers}, not ${changes.length}`);
  for (const change of changes as readonly (MemberChange | null)[]) {
    const entries = typeof change === "object" && change !== null ? Object.entries(change) : [];
    const [op, node] = entries[0] ?? [];
    if (entries.length !== 1 || (op !== "add" && op !== "remove"))
      throw invalid("each change is { add: node } or { remove: node }");
    checkName("a node to add or remove", node);
  }
  return changes;
}

/**
 * The rights are sent in a message field of at most `maxOptionsLength` characters, which also holds the user's name.
 */
const maxRightsLength = maxOptionsLength - 200;

/** Validates the `rights` argument of `setAccess`, and converts patterns such as `accounts/*` to their stored form (`scopeOf`). */
export function checkRights(rights: UserRights | null): Rights | null {
  if (rights === null) return null;
  if (typeof rights !== "object" || Array.isArray(rights)) throw invalid("setAccess takes { read, write }, or null");
  const unknown = givenNames(rights).find((name) => name !== "read" && name !== "write");
  if (unknown !== undefined) throw invalid(`the rights of a user are read and write, not ${formatArgument(unknown)}`);
  const scopes = (what: string, patterns: unknown): string[] => {
    if (patterns === undefined) return [];
    if (!Array.isArray(patterns)) throw invalid(`${what} takes a list of patterns`);
    return (patterns as unknown[]).map((pattern) => {
      if (typeof pattern === "string" && pattern.length > maxScopeLength)
        throw invalid(`a pattern of ${what} takes at most ${maxScopeLength} characters, not ${pattern.length}`);
      const scope = typeof pattern === "string" ? scopeOf(pattern) : null;
      if (scope === null)
        throw invalid(
          `${what} takes patterns like accounts/*, accounts/orders/, ring:* or *, not ${formatArgument(pattern)}`,
        );
      return scope;
    });
  };
  const checked = { read: scopes("read", rights.read), write: scopes("write", rights.write) };
  const { length } = JSON.stringify(checked);
  if (length > maxRightsLength)
    throw invalid(`the rights of a user take at most ${maxRightsLength} characters, not ${length}`);
  return checked;
}

/** The default timeout of `remove`, `updateMembers` and `recover`. It is long, because these calls move data. */
export const moveTimeoutMs = 60_000;
