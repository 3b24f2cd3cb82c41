/**
 * Keeps keys out of a shard that belong to another one, where the keyspace would list them but never find them. Such a
 * key that an earlier release has stored can still be read, changed and deleted.
 */
import { invariant } from "#common/errors";
import { type ClusterState, ensembleNamed } from "#protocol/cluster/cluster-state";
import { parseShard, shardNames } from "#protocol/cluster/keyspace";
import type { EnsembleName } from "#protocol/identifiers";
import type { ClientRequest } from "#protocol/messages";
import { decodeCommit } from "#protocol/operations/commit";
import { describeKey, isLockKey, nameOfLock } from "#protocol/operations/lock";
import { routedKeyOf } from "#protocol/operations/receipt";
import type { Storage } from "#protocol/ports";
import type { PeerHost } from "../consensus/peer-host.ts";
import { shardIn } from "../rpc/tags.ts";
import { hasPass } from "./restore-gate.ts";

export class ShardKeys {
  readonly #storage: Storage;
  readonly #state: () => ClusterState | null;
  /** All shards of each peer's keyspace. The list is empty for an ordinary ensemble. */
  readonly #shards = new WeakMap<PeerHost, readonly EnsembleName[]>();

  constructor(storage: Storage, state: () => ClusterState | null) {
    this.#storage = storage;
    this.#state = state;
  }

  /** Returns why the leader refuses the request, or null. */
  refusal(peer: PeerHost, request: ClientRequest): string | null {
    const { op, key, value } = request;
    const mayCreate =
      op === "put" || op === "create" || op === "modify" || op === "guarded" || op === "lock" || op === "adoptHistory";
    if (!mayCreate && op !== "commit") return null;
    const shards = this.#shards.get(peer) ?? this.#lookUp(peer);
    // A restore writes its marks and the receipts of counters into each shard.
    if (shards.length === 0 || !peer.gate.serving || hasPass(request)) return null;
    if (mayCreate) return this.#check(peer, shards, key);
    for (const write of decodeCommit(value)?.writes ?? []) {
      const refusal = write.value === null ? null : this.#check(peer, shards, write.key);
      if (refusal !== null) return refusal;
    }
    return null;
  }

  #check({ id, ensemble }: PeerHost, shards: readonly EnsembleName[], key: string): string | null {
    const owner = shardIn(shards, isLockKey(key) ? nameOfLock(key) : routedKeyOf(key));
    if (owner === ensemble || this.#has(id, key)) return null;
    return `${describeKey(key)} belongs to the shard ${owner}: nothing was written. Use the keyspace instead of ${ensemble}`;
  }

  #has(id: string, key: string): boolean {
    try {
      const read = this.#storage.read(id, key);
      return read.kind === "found" ? read.object.value !== null : read.kind !== "absent";
    } catch {
      // The store has failed, which the leader reports when it runs the request.
      return true;
    }
  }

  #lookUp(peer: PeerHost): readonly EnsembleName[] {
    const state = this.#state();
    if (state === null) return [];
    const keyspace = ensembleNamed(state, peer.ensemble)?.keyspace;
    const shards = keyspace === undefined ? [] : shardNames(keyspace, parseShard(peer.ensemble)?.shards ?? 0);
    invariant(keyspace === undefined || shards.length > 0, "the name of a shard has the number of shards");
    this.#shards.set(peer, shards);
    return shards;
  }
}
