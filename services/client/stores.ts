/** The one place where a name that a user has typed or sent becomes an ensemble or a keyspace. */
import type { CallOptions, EnsembleClient, Keyspace, QuorateClient } from "../types/public-types.ts";

/** The calls that ensembles and keyspaces share. */
export type Store<T = unknown> = Omit<EnsembleClient<T>, "snapshot">;

/** A registered symbol, because the command line's bundle and the library each have a copy of this module. */
export const isKeyspaceKey: unique symbol = Symbol.for("quorate.isKeyspace");

/** A keyspace has `WithShards` under this symbol, for the gateway's feed of changes. */
export const withShardsKey: unique symbol = Symbol.for("quorate.withShards");

/** Runs `work` with the names of the keyspace's shards. */
export type WithShards = <T>(options: CallOptions, work: (shards: readonly string[]) => Promise<T>) => Promise<T>;

export interface StoreLookup {
  [isKeyspaceKey](name: string, options: CallOptions | undefined): Promise<boolean>;
}

/**
 * Returns the keyspace of this name if there is one, and otherwise the ensemble, whose calls report an unknown name. It
 * takes one round trip to the nearest node, unless the client is using the name already.
 * @throws QuorateError INVALID_ARGUMENT; UNAVAILABLE if no node responds.
 */
export async function storeNamed<T = unknown>(
  client: QuorateClient,
  name: string,
  options?: CallOptions,
): Promise<EnsembleClient<T> | Keyspace<T>> {
  const ensemble = client.ensemble<T>(name);
  const isKeyspace = await (client as QuorateClient & StoreLookup)[isKeyspaceKey](name, options);
  return isKeyspace ? client.keyspace<T>(name) : ensemble;
}

/** Like `storeNamed`, but it reports an unknown name at once. @throws QuorateError NO_SUCH_ENSEMBLE */
export async function existingStore(client: QuorateClient, name: string, options?: CallOptions): Promise<Store> {
  const store = await storeNamed(client, name, options);
  if (!("shardOf" in store)) await client.leader(name, options);
  return store;
}
