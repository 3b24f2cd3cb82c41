/** Tells shards from ordinary ensembles. Traces have only names, so a live page asks the cluster for the exceptions. */
import { signal } from "@preact/signals";
import { parseShard, type Shard } from "#protocol/cluster/keyspace";

/** `PlacementView.notShards`, as last reported. It stays empty for a recording. */
export const notShards = signal<readonly string[]>([]);

export function shardNamed(ensemble: string): Shard | undefined {
  return notShards.value.includes(ensemble) ? undefined : parseShard(ensemble);
}

/** Returns the name by which users know an ensemble's keys: that of its keyspace, or else its own. */
export function storeNameOf(ensemble: string): string {
  return shardNamed(ensemble)?.keyspace ?? ensemble;
}
