/**
 * The names of a keyspace's shards, which are a stored format. A shard's name has its keyspace, its number and the
 * number of shards, so a node, a backup and a client can tell what a shard belongs to without the cluster state. See
 * docs/internals/decisions/0039-keyspaces.md.
 */
import type { EnsembleName } from "../identifiers.ts";

/** The feature that lets a cluster store keyspaces. */
export const keyspacesFeature = "keyspaces";

export const keyspacesNotFinalized =
  "the cluster has no keyspaces until every node runs this version. Then call: quorate cluster finalize";

export const maxShards = 256;
export const defaultShards = 16;
export const defaultShardReplicas = 3;
/** This leaves room for the suffix of a shard within `maxNameLength`. */
export const maxKeyspaceNameLength = 48;

const separator = "__shard";
const shardPattern = /^(.+)__shard(\d{1,3})of([1-9]\d{0,2})$/;

/** What the name of a shard says. */
export interface Shard {
  readonly keyspace: string;
  /** The shard's number, from 0. */
  readonly index: number;
  readonly shards: number;
}

export function isShardCount(value: unknown): value is number {
  return Number.isInteger(value) && (value as number) >= 1 && (value as number) <= maxShards;
}

/** Returns the names of a keyspace's shards, such as `orders__shard03of16`. They are sorted by name and by number. */
export function shardNames(keyspace: string, shards: number): readonly EnsembleName[] {
  const { length: digits } = String(shards);
  return Array.from(
    { length: shards },
    (_, at) => `${keyspace}${separator}${String(at).padStart(digits, "0")}of${shards}`,
  );
}

/** Returns undefined unless the name has the form that is reserved for shards. */
export function parseShard(name: EnsembleName): Shard | undefined {
  const [, keyspace, index, shards] = (name.includes(separator) ? shardPattern.exec(name) : null) ?? [];
  return keyspace === undefined ? undefined : { keyspace, index: Number(index), shards: Number(shards) };
}

/** Returns the name by which users know an ensemble's keys: that of its keyspace, or else its own. */
export function storeNameOf(ensemble: EnsembleName): string {
  return parseShard(ensemble)?.keyspace ?? ensemble;
}

/** Returns the names of ensembles, with one name of a keyspace in place of its shards. */
export function storeNamesOf(ensembles: readonly EnsembleName[]): string[] {
  return [...new Set(ensembles.map(storeNameOf))];
}

/** Returns the ensembles among `ensembles` that hold the keys of `name`: its shards, or the ensemble itself. */
export function ensemblesOf(name: string, ensembles: readonly EnsembleName[]): readonly EnsembleName[] {
  if (ensembles.includes(name)) return [name];
  const shard = ensembles.map(parseShard).find((one) => one?.keyspace === name);
  return shard === undefined ? [] : shardNames(name, shard.shards);
}

/** The message for a call that would create an ensemble or a keyspace with the name of a shard. */
export function reservedName(name: string): string {
  return `names like ${name} are reserved for the shards of keyspaces: choose another name`;
}

export function otherShardCount(keyspace: string, present: number, wanted: number): string {
  return `the keyspace ${keyspace} has ${present} shards, not ${wanted}. For another number, restore a backup into a new keyspace`;
}
