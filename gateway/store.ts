/** Turns the `ensemble` of a request into the store that the calls work on. No other file of the gateway does that. */
import type { ActorStore } from "#actors/storage/records";
import { readKeyspaceChanges } from "#services/client/keyspace/change-feed";
import { storeNamed } from "#services/client/stores";
import { internalsOf } from "#services/cluster/client-internals";
import { DetachedLocks } from "#services/features/locks/client/detached-locks";
import { type FeedPage, readChanges } from "#services/features/watches/client/change-feed";
import type { LongCallOptions } from "#services/rpc/timeouts/long-call";
import type { CallOptions, EnsembleClient, QuorateClient } from "#services/types/public-types";

export interface Store {
  /** The ordinary calls of the client. */
  readonly data: ActorStore & Omit<EnsembleClient, "snapshot">;
  /** Returns the locks of the ensemble that has the lock of this name. */
  locksFor(name: string): Promise<DetachedLocks>;
  /** Runs `work` with those locks, and again if a keyspace has been replaced by one with other shards. */
  withLocks<T>(name: string, work: (locks: DetachedLocks) => Promise<T>): Promise<T>;
  changes(prefix: string, cursor: string | undefined, options: LongCallOptions): Promise<FeedPage>;
}

/** @throws QuorateError INVALID_ARGUMENT if `name` is not a name; UNAVAILABLE if no node responds. */
export async function openStore(client: QuorateClient, name: string, options: CallOptions): Promise<Store> {
  const data = await storeNamed(client, name, options);
  const { ports } = internalsOf(client);
  const { kind, ensembleOf, withEnsembles } = internalsOf(data);
  const locksFor: Store["locksFor"] = async (lock) => new DetachedLocks(await ensembleOf(lock, options), ports);
  return {
    data,
    locksFor,
    withLocks: (lock, work) => withEnsembles(options, async () => work(await locksFor(lock))),
    changes: (prefix, cursor, call) =>
      kind === "ensemble"
        ? readChanges(ports, name, prefix, cursor, call)
        : withEnsembles(call, (shards) => readKeyspaceChanges(ports, shards, prefix, cursor, call)),
  };
}
