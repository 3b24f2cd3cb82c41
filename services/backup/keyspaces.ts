/**
 * Keyspaces in backups. A file has each shard as an ensemble under the shard's name, and with its keyspace's. A
 * restore writes every line through the keyspace's router, so the target can have any number of shards.
 */
import { rootEnsemble } from "#protocol/cluster/cluster-state";
import {
  isShardCount,
  shardNames,
  keyspaceOf,
  type KeyspaceShards,
  parseShard,
  shardsOf,
} from "#protocol/cluster/keyspace";
import type { EnsembleName } from "#protocol/identifiers";
import { isAuxiliary } from "#protocol/operations/saved-locks";
import { invalid } from "../rpc/arguments.ts";
import { shardIn } from "../rpc/tags.ts";
import type { ClusterStatus } from "../types/public-types.ts";
import type { CheckedBackup, EnsembleLine } from "./file-format.ts";
import type { Job } from "./job.ts";
import { isMark } from "./restore-mark.ts";
import { someOf, type Wording } from "./wording.ts";

/** An ensemble or a keyspace that a restore fills. */
export interface Target {
  readonly name: string;
  /** The saved ensembles whose data it gets: one, or shards of a keyspace. */
  readonly sources: readonly EnsembleLine[];
  /** The number of shards, if it is or becomes a keyspace. */
  readonly shards: number | undefined;
  /** The ensemble itself, or those of its shards that get data. */
  readonly ensembles: readonly EnsembleName[];
  readonly exists: boolean;
}

/** @throws QuorateError INVALID_ARGUMENT for the name of a shard, which is neither saved by itself nor a new name. */
export function refuseShard(name: string, keyspaces: KeyspaceShards | undefined): void {
  const keyspace = keyspaceOf(name, keyspaces);
  if (keyspace !== undefined)
    throw invalid(
      `${name} is a shard, which cannot be saved by itself or be the new name of other data: name its keyspace ${keyspace}`,
    );
}

/**
 * Returns the saved ensembles, each shard with its `keyspace`. A file of a release up to 0.3.0 lacks that field. Its
 * ensembles are a keyspace if they have the names of all its shards, and each key lies in the shard of its tag.
 * Otherwise they stay apart, because a keyspace would merge their equal keys.
 */
export async function savedEnsembles(backup: CheckedBackup, job: Job): Promise<readonly EnsembleLine[]> {
  const unmarked = backup.ensembles.filter((line) => line.keyspace === undefined && parseShard(line.ensemble));
  if (unmarked.length === 0) return backup.ensembles;
  const keyspaces = { ...keyspacesByNames(backup.ensembles.map(({ ensemble }) => ensemble)) };
  let ensemble = "";
  for await (const line of backup.lines()) {
    if ("ensemble" in line) ({ ensemble } = line);
    const key = isAuxiliary(line)
      ? undefined
      : "counter" in line
        ? line.counter
        : "key" in line && !isMark(line)
          ? line.key
          : undefined;
    const keyspace = keyspaceOf(ensemble, keyspaces) ?? "";
    const shards = shardsOf(keyspace, keyspaces);
    if (key !== undefined && shards !== undefined && shardIn(shards, key) !== ensemble) delete keyspaces[keyspace];
  }
  const apart = unmarked.map((line) => line.ensemble).filter((name) => keyspaceOf(name, keyspaces) === undefined);
  if (apart.length > 0)
    job.warn(`the file has no whole keyspace for ${someOf(apart)}: each is restored as an ordinary ensemble`);
  return backup.ensembles.map((line) => ({ keyspace: keyspaceOf(line.ensemble, keyspaces) ?? null, ...line }));
}

/** Finds the complete sets of shards among names. */
function keyspacesByNames(ensembles: readonly EnsembleName[]): KeyspaceShards {
  const names = new Set(ensembles);
  const entries = ensembles.flatMap((name) => {
    const first = parseShard(name);
    if (first?.index !== 0 || !isShardCount(first.shards) || names.has(first.keyspace)) return [];
    const shards = shardNames(first.keyspace, first.shards);
    return shards.every((shard) => names.has(shard)) ? [[first.keyspace, { shards }] as const] : [];
  });
  return Object.fromEntries(entries);
}

/**
 * Groups the saved ensembles by the name under which they are restored.
 * @throws QuorateError INVALID_ARGUMENT if two would get one name, or the file lacks shards of a keyspace.
 */
export function targetsOf(
  saved: readonly EnsembleLine[],
  renamed: ReadonlyMap<string, string>,
  present: Pick<ClusterStatus, "ensembles" | "keyspaces">,
  wording: Wording,
  only: readonly string[] = [],
): Target[] {
  const groups = new Map<string, EnsembleLine[]>();
  for (const line of saved) {
    // A shard that is renamed by its own name becomes an ordinary ensemble.
    const source = renamed.has(line.ensemble) ? line.ensemble : (line.keyspace ?? line.ensemble);
    groups.set(source, [...(groups.get(source) ?? []), line]);
  }
  const targets = [...groups].map(([source, sources]): Target => {
    const name = renamed.get(source) ?? source;
    refuseShard(name, present.keyspaces);
    const names = sources.map(({ ensemble }) => ensemble);
    const savedShards = names.includes(source) ? undefined : parseShard(names[0] ?? "")?.shards;
    const all = savedShards === undefined ? [source] : shardNames(source, savedShards);
    const missing = all.filter((shard) => !names.includes(shard));
    if (missing.length > 0 && !names.every((shard) => only.includes(shard)))
      throw invalid(
        `the keyspace ${source} cannot be restored without ${someOf(missing)}: nothing was written. ` +
          `To get the data of its other shards, name each with ${wording.only}, or give each the name of an ensemble with ${wording.as}`,
      );
    if (all.length < names.length) throw invalid(`two ensembles would get the name ${name}: nothing was written`);
    const existing = shardsOf(name, present.keyspaces);
    const exists = existing !== undefined || (name !== rootEnsemble && Object.hasOwn(present.ensembles, name));
    const shards = exists ? existing?.length : savedShards;
    const ensembles = shards === undefined ? [name] : receiversOf(sources, shardNames(name, shards));
    return { name, sources, shards, ensembles, exists };
  });
  const taken = targets.flatMap(({ name, ensembles }) => [...new Set([name, ...ensembles])]);
  const twice = taken.find((name, at) => taken.indexOf(name) !== at);
  if (twice !== undefined) throw invalid(`two ensembles would get the name ${twice}: nothing was written`);
  return targets;
}

/**
 * Returns those of a keyspace's shards that can get keys of these saved ensembles. A key's shard is its hash modulo the
 * number of shards, so its old and its new number are congruent modulo each common divisor of the two counts.
 */
export function receiversOf(
  sources: readonly EnsembleLine[],
  shards: readonly EnsembleName[],
): readonly EnsembleName[] {
  const divisorOf = (a: number, b: number): number => (b === 0 ? a : divisorOf(b, a % b));
  const origins = sources.map(({ ensemble, keyspace }) =>
    typeof keyspace === "string" ? parseShard(ensemble) : undefined,
  );
  return shards.filter((_, at) =>
    origins.some((from) => from === undefined || (at - from.index) % divisorOf(from.shards, shards.length) === 0),
  );
}
