/** Turns the `ensemble` of a request into the store that the calls work on. No other file of the gateway does that. */
import type { ActorStore } from "#actors/records";
import { portsOf } from "#services/client/ensemble";
import { readKeyspaceChanges } from "#services/client/keyspace/change-feed";
import { storeNamed, type WithShards, withShardsKey } from "#services/client/stores";
import { DetachedLocks } from "#services/features/locks/client/detached-locks";
import { type FeedPage, readChanges } from "#services/features/watches/client/change-feed";
import type { LongCallOptions } from "#services/rpc/timeouts/long-call";
import type { CallOptions, EnsembleClient, QuorateClient } from "#services/types/public-types";

export interface Store {
  /** The ordinary calls of the client. */
  readonly data: ActorStore & Pick<EnsembleClient, "create" | "update" | "delete" | "counter">;
  /** Returns the locks of the ensemble that has the lock of this name. */
  locksFor(name: string): Promise<DetachedLocks>;
  changes(prefix: string, cursor: string | undefined, options: LongCallOptions): Promise<FeedPage>;
}

/** @throws QuorateError INVALID_ARGUMENT if `name` is not a name; UNAVAILABLE if no node responds. */
export async function openStore(client: QuorateClient, name: string, options: CallOptions): Promise<Store> {
  const data = await storeNamed(client, name, options);
  if ("shardOf" in data) {
    const locksFor = async (lock: string): Promise<DetachedLocks> => {
      const shard = await data.shardOf(lock, options);
      return new DetachedLocks(shard, portsOf(client.ensemble(shard)));
    };
    const withShards = Reflect.get(data, withShardsKey) as WithShards;
    const changes: Store["changes"] = (prefix, cursor, call) =>
      withShards(call, (shards) => readKeyspaceChanges(portsOf(client.ensemble(name)), shards, prefix, cursor, call));
    return { data, locksFor, changes };
  }
  return {
    data,
    locksFor: async () => new DetachedLocks(name, portsOf(data)),
    changes: (prefix, cursor, call) => readChanges(portsOf(data), name, prefix, cursor, call),
  };
}
