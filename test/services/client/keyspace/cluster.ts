/** A cluster in virtual time with the keyspace `k`. */
import "#services/features/locks/client/locks";
import { loadTransactions } from "#services/features/transactions/client/calls";
import type { Keyspace, Watch, WatchEvent } from "#services/types/public-types";
import { PlacedCluster, three } from "../../cluster/placement/placed-cluster.ts";
import type { ClusterOptions } from "../../node/cluster.ts";

await loadTransactions();

export class KeyspaceCluster extends PlacedCluster {
  readonly store: Keyspace = this.app.keyspace("k");

  static async of(shards: number, replicas = 3, names = three, options: ClusterOptions = {}): Promise<KeyspaceCluster> {
    const cluster = await new KeyspaceCluster(names, options).begin(0);
    await cluster.result(cluster.app.admin.ensureKeyspace("k", { shards, replicas }));
    return cluster;
  }

  /** Writes the keys `key00`, `key01` and so on, each with its number. */
  async fill(count: number): Promise<string[]> {
    const keys = Array.from({ length: count }, (_, at) => `key${String(at).padStart(String(count).length, "0")}`);
    await this.result(Promise.all(keys.map((key, at) => this.store.put(key, at))));
    return keys;
  }

  async keys(store: Pick<Keyspace, "list"> = this.store): Promise<string[]> {
    return (await this.result(store.list().toArray())).map(({ key }) => key);
  }

  /** Returns the node that leads the shard of this key. */
  async leaderOfKey(key: string): Promise<string> {
    return (await this.serving(await this.result(this.store.shardOf(key)))).name;
  }
}

/** Reads a watch in the background. `copy` is what a reader that follows the events holds. */
export function follow(watch: Watch<unknown>, copy = new Map<string, unknown>()) {
  const read = { copy, events: [] as WatchEvent<unknown>[], error: undefined as unknown };
  void (async () => {
    for await (const event of watch) {
      read.events.push(event);
      if (event.type === "reset") copy.clear();
      else if (event.type === "put") copy.set(event.entry.key, event.entry.value);
      else if (event.type === "delete") copy.delete(event.key);
    }
  })().catch((error: unknown) => (read.error = error));
  const count = (type: string): number => read.events.filter((event) => event.type === type).length;
  return Object.assign(read, { count });
}
