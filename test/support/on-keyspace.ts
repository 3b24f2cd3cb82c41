/**
 * The project "slow keyspace" of vitest.config.ts runs the suites of an ensemble's calls again. The helpers of those
 * suites then create a keyspace for each ensemble, and pass their clients through `asKeyspaces`.
 */
import { parseShard } from "#protocol/cluster/keyspace";
import type { EnsembleClient, QuorateClient } from "#services/types/public-types";

export const isOnKeyspace = process.env["QUORATE_STORE"] === "keyspace";
export const suiteShards = 3;

/** In that project, makes `client.ensemble` return keyspaces. A backup still gets the shards that it asks for. */
export function asKeyspaces(client: QuorateClient, isWanted = isOnKeyspace): QuorateClient {
  if (!isWanted) return client;
  const { ensemble, keyspace } = client;
  client.ensemble = <T>(...args: [name: string]) =>
    parseShard(args[0]) === undefined ? (keyspace<T>(...args) as unknown as EnsembleClient<T>) : ensemble<T>(...args);
  return client;
}
