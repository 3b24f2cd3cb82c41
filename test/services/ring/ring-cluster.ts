/** A test cluster whose nodes have vnodes. */
import type { NodeName } from "#protocol/identifiers";
import type { VnodeStore } from "#protocol/ring/vnode-store";
import { MemoryVnodeStore, type VnodeDisk } from "#services/ring/store/vnode-memory";
import { type ClusterOptions, TestCluster } from "../node/cluster.ts";

export interface RingClusterOptions extends ClusterOptions {
  readonly store?: (name: NodeName, disk: VnodeDisk) => VnodeStore;
}

export async function startRing(names: readonly NodeName[], options: RingClusterOptions = {}): Promise<TestCluster> {
  const disks = new Map<NodeName, VnodeDisk>();
  const defer = (write: () => void): void => void cluster.clock.setTimer(write, 1);
  const vnodes = (name: NodeName): VnodeStore => {
    const disk = disks.get(name) ?? new Map();
    disks.set(name, disk);
    return options.store?.(name, disk) ?? new MemoryVnodeStore({ disk, defer });
  };
  const cluster = new TestCluster(names, { ...options, vnodes, stepMs: 1 });
  await startNodes(cluster, ...names);
  const isReady = (name: NodeName): boolean => {
    const { problems, peers } = cluster.member(name).node.status();
    // A store of the test may be a problem for good.
    return options.store === undefined ? problems.length === 0 : peers.some(({ ensemble }) => ensemble !== "root");
  };
  if (Object.keys(cluster.declared).length > 0) await cluster.until(() => names.every(isReady));
  return cluster;
}

export async function startNodes(cluster: TestCluster, ...names: readonly NodeName[]): Promise<void> {
  await cluster.result(Promise.all(names.map((name) => cluster.make(name).node.start())));
}
