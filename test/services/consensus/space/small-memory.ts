/** Whole nodes in virtual time, whose processes take what their real indexes take, and what a test adds. */
import type { NodeName } from "#protocol/identifiers";
import { loadLocks } from "#services/features/locks/client/calls";
import { loadTransactions } from "#services/features/transactions/client/calls";
import { MemorySpace } from "#services/storage/space/memory-space";
import { endOf } from "../../cluster/manager/formed.ts";
import { TestCluster } from "../../node/cluster.ts";

/** With this limit, the indexes may take 1 MiB, which is about 650 keys of `keyOf`. */
export const smallBytes = 4 * 2 ** 20;
export const keyOf = (n: number): string => String(n).padEnd(1000, "k");
export const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, n) => from + n);

/** Starts a cluster with the ensemble `demo` on its first three nodes. */
export async function smallMemory(names: readonly NodeName[] = ["n1", "n2", "n3"]) {
  await Promise.all([loadLocks(), loadTransactions()]);
  const limits = new Map<NodeName, number>();
  const foreign = new Map<NodeName, number>();
  const gauges = new Map<NodeName, MemorySpace>();
  const memory = (name: NodeName): MemorySpace => {
    const gauge = new MemorySpace({
      limitBytes: () => limits.get(name) ?? 2 ** 30,
      usedBytes: () => (foreign.get(name) ?? 0) + (cluster.members.get(name)?.storage.indexMemory().heldBytes ?? 0),
      isShared: () => false,
      minLimitBytes: smallBytes,
    });
    gauges.set(name, gauge);
    return gauge;
  };
  const cluster: TestCluster = new TestCluster(names, { ensembles: [], first: names, memory });
  const tick = (): void => {
    cluster.clock.setTimer(tick, 250);
    for (const gauge of gauges.values()) gauge.tick();
  };
  tick();
  cluster.start();
  const client = cluster.client();
  const store = client.ensemble("demo");
  const untilReady = () =>
    cluster.until(() => names.every((name) => cluster.member(name).node.status().problems.length === 0), 120_000);
  await cluster.result(client.admin.ensureEnsemble("demo", { members: names.slice(0, 3) }));
  await untilReady();
  const { name: leader } = await cluster.serving();
  const end = (call: () => Promise<unknown>) => endOf(cluster, call);
  /** Writes keys until `most` exist or a commit fails. @returns their number. */
  const fill = async (most: number): Promise<number> => {
    for (let count = 0; count < most; count += 50) {
      const commit = range(count, count + 50).reduce((all, n) => all.put(keyOf(n), n), store.atomic());
      if ((await end(() => commit.commit())) !== "ok") return count;
      await cluster.clock.advance(250);
    }
    return most;
  };
  return {
    cluster,
    client,
    store,
    limits,
    foreign,
    gauges,
    leader,
    followers: names.slice(0, 3).filter((name) => name !== leader) as [NodeName, NodeName],
    untilReady,
    end,
    fill,
    remove: (numbers: number[]) => cluster.result(Promise.all(numbers.map((n) => store.delete(keyOf(n))))),
    sizeOn: (name: NodeName) => cluster.member(name).storage.size("demo"),
    warnings: async () => (await cluster.result(client.health())).warnings,
  };
}
