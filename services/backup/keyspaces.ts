/**
 * Keyspaces in backups. A file has each shard as an ensemble under the shard's name, which tells its keyspace. A
 * restore writes every line through the keyspace's router, so the target can have any number of shards.
 */
import { ensemblesOf, parseShard, shardNames, storeNameOf } from "#machines/protocol/cluster/keyspace";
import type { EnsembleName } from "#machines/protocol/identifiers";
import { invalid } from "../rpc/arguments.ts";
import type { EnsembleLine } from "./file-format.ts";
import { someOf, type Wording } from "./wording.ts";

/** An ensemble or a keyspace that a restore fills. */
export interface Target {
  readonly name: string;
  /** The saved ensembles whose data it gets: one, or all shards of a keyspace. */
  readonly sources: readonly EnsembleLine[];
  /** The number of shards, if it is or becomes a keyspace. */
  readonly shards: number | undefined;
  /** The ensemble itself, or its shards. */
  readonly ensembles: readonly EnsembleName[];
  readonly exists: boolean;
}

/** @throws QuorateError INVALID_ARGUMENT for the name of a shard, which is neither saved nor restored by itself. */
export function refuseShard(name: string): void {
  const shard = parseShard(name);
  if (shard !== undefined)
    throw invalid(`${name} is a shard, which is not saved or restored by itself: name its keyspace ${shard.keyspace}`);
}

/**
 * Groups the saved ensembles by the name under which they are restored.
 * @param present the ensembles of the cluster.
 * @throws QuorateError INVALID_ARGUMENT if two would get one name, or the file lacks shards of a keyspace.
 */
export function targetsOf(
  saved: readonly EnsembleLine[],
  renamed: ReadonlyMap<string, string>,
  present: readonly EnsembleName[],
  wording: Wording,
): Target[] {
  const groups = new Map<string, EnsembleLine[]>();
  for (const line of saved) {
    // A shard that is renamed by its own name becomes an ordinary ensemble.
    const source = renamed.has(line.ensemble) ? line.ensemble : storeNameOf(line.ensemble);
    groups.set(source, [...(groups.get(source) ?? []), line]);
  }
  const targets = [...groups].map(([source, sources]): Target => {
    const name = renamed.get(source) ?? source;
    refuseShard(name);
    const names = sources.map(({ ensemble }) => ensemble);
    const all = ensemblesOf(source, names);
    const missing = all.filter((shard) => !names.includes(shard));
    if (missing.length > 0)
      throw invalid(
        `the keyspace ${source} cannot be restored without ${someOf(missing)}: nothing was written. ` +
          `To get the data of its other shards, give each the name of an ensemble with ${wording.as}`,
      );
    if (all.length < names.length) throw invalid(`two ensembles would get the name ${name}: nothing was written`);
    const existing = ensemblesOf(name, present);
    const [isEnsemble, count] =
      existing.length > 0 ? [existing[0] === name, existing.length] : [all[0] === source, all.length];
    const shards = isEnsemble ? undefined : count;
    const ensembles = shards === undefined ? [name] : shardNames(name, shards);
    return { name, sources, shards, ensembles, exists: existing.length > 0 };
  });
  const twice = targets.find(({ name }, at) => targets.findIndex((other) => other.name === name) !== at);
  if (twice !== undefined) throw invalid(`two ensembles would get the name ${twice.name}: nothing was written`);
  return targets;
}
