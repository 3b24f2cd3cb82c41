/** The one place where a name that a user has typed or sent becomes an ensemble or a keyspace. */
import { internalsOf } from "../cluster/client-internals.ts";
import type { CallOptions, EnsembleClient, Keyspace, QuorateClient } from "../types/public-types.ts";

/** The calls that ensembles and keyspaces share. */
export type Store<T = unknown> = Omit<EnsembleClient<T>, "snapshot">;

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
  const isKeyspace = await internalsOf(client).isKeyspace(name, options);
  return isKeyspace ? client.keyspace<T>(name) : ensemble;
}

/** Like `storeNamed`, but it reports an unknown name at once. @throws QuorateError NO_SUCH_ENSEMBLE */
export async function existingStore(client: QuorateClient, name: string, options?: CallOptions): Promise<Store> {
  const store = await storeNamed(client, name, options);
  if (internalsOf(store).kind === "ensemble") await client.leader(name, options);
  return store;
}
