/** Three simulated nodes with a ring, a fourth that can join, and a client. */
import type { RingQuestion } from "#protocol/ring/ring-transfer";
import type { Settings } from "#protocol/settings";
import type { VnodeStore } from "#protocol/ring/vnode-store";
import { MemoryVnodeStore, type VnodeDisk } from "#services/ring/store/vnode-memory";
import { calmNetwork } from "#simulation/network";
import { Cluster } from "#simulation/cluster";

export const three = ["n1", "n2", "n3"];

export async function form(settings: Partial<Settings> = {}) {
  const stores = new Map<VnodeDisk, VnodeStore>();
  /** The questions of all handoffs. */
  const asked: { from: string; atMs: number; body: RingQuestion }[] = [];
  const cluster: Cluster = new Cluster({
    recode: (batch) => {
      for (const one of batch.messages)
        if (one.type === "ringAsk") asked.push({ from: batch.sender, atMs: cluster.nowMs, body: one.body });
      return batch;
    },
    ...{ seed: 1, nodes: 4, ensembles: {}, members: three, settings },
    vnodes: (disk, defer) => stores.set(disk, new MemoryVnodeStore({ disk, defer })).get(disk) as VnodeStore,
  });
  cluster.network.conditions = calmNetwork;
  const { api, clock } = cluster.client("c");
  const pass = (ms: number): Promise<void> => cluster.runUntil(cluster.nowMs + ms);
  const run = async <T>(call: () => Promise<T>): Promise<T> => {
    let [result, isDone] = [undefined as Promise<T> | undefined, false];
    clock.enter(() => void (result = call().finally(() => (isDone = true))).catch(() => undefined));
    await cluster.runUntil(cluster.nowMs + 300_000, () => isDone);
    if (!isDone) throw new Error("the call has not ended");
    return result as Promise<T>;
  };
  for (const name of three) cluster.start(name);
  await pass(3000);
  /** The partitions of the records of key `k` on a node's disk, with their stamps. */
  const copies = (name: string) =>
    [...cluster.host(name).vnodeDisk]
      .filter(([at]) => at.endsWith("k"))
      .map(([at, { stamp }]) => ({ slot: Number.parseInt(at, 10), stamp }));
  const storeOf = (name: string) => stores.get(cluster.host(name).vnodeDisk) as VnodeStore;
  const cutOff = (name: string, how: "cut" | "healLink"): void => {
    for (const other of [...three, "c"])
      for (const [from, to] of [
        [name, other],
        [other, name],
      ] as const)
        cluster.network[how](from, to);
  };
  return { cluster, api, ring: api.ring<string>("b"), pass, run, copies, storeOf, cutOff, asked, clock };
}
