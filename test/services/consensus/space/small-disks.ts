/** Whole nodes in virtual time, on disks in memory that have a size. */
import type { NodeName } from "#protocol/identifiers";
import type { EnsembleClient, QuorateClient } from "#services/types/public-types";
import { loadLocks } from "#services/features/locks/client/calls";
import { loadTransactions } from "#services/features/transactions/client/calls";
import { MemoryDisk } from "#services/storage/disk/memory-disk";
import { Ballast } from "#services/storage/space/ballast";
import { DiskSpace } from "#services/storage/space/disk-space";
import { SpaceKeeper } from "#services/storage/space/space-keeper";
import { MemoryVnodeStore, type VnodeDisk } from "#services/ring/store/vnode-memory";
import { endOf } from "../../cluster/manager/formed.ts";
import { TestCluster } from "../../node/cluster.ts";

export const mebibyte = 2 ** 20;
/** Each disk has 64 MiB, of which 16 MiB are its reserve. */
const totalBytes = 64 * mebibyte;
export const value = new Uint8Array(200_000).fill(7);

export class SmallDisks {
  readonly cluster: TestCluster;
  readonly client: QuorateClient;
  readonly store: EnsembleClient<unknown>;
  /** The least free space that each disk has had at a measurement. */
  readonly lowestBytes = new Map<NodeName, number>();
  /** What other programs store on each disk. */
  readonly #foreignBytes = new Map<NodeName, number>();
  readonly #ringDisks = new Map<NodeName, VnodeDisk>();
  readonly #keepers = new Map<NodeName, SpaceKeeper>();
  #keys = 0;

  private constructor(names: readonly NodeName[]) {
    this.cluster = new TestCluster(names, {
      ...{ ensembles: [], first: names },
      space: (name) => this.#makeSpace(name),
      vnodes: (name) => {
        const disk = this.#ringDisks.get(name) ?? new Map();
        this.#ringDisks.set(name, disk);
        return new MemoryVnodeStore({ disk, defer: (write) => void this.cluster.clock.setTimer(write, 1) });
      },
    });
    this.client = this.cluster.client();
    this.store = this.client.ensemble("demo");
  }

  /** Starts a cluster with the ensemble `demo` on its first three nodes. */
  static async start(names: readonly NodeName[] = ["n1", "n2", "n3"]): Promise<SmallDisks> {
    // An import takes real time, in which virtual time would run out.
    await Promise.all([loadLocks(), loadTransactions()]);
    const disks = new SmallDisks(names);
    disks.cluster.start();
    await disks.result(disks.client.admin.ensureEnsemble("demo", { members: names.slice(0, 3) }));
    await disks.untilReady(...names);
    return disks;
  }

  result<T>(call: Promise<T>): Promise<T> {
    return this.cluster.result(call);
  }

  /** Returns "ok", or the code of the call's error. */
  endOf(call: Promise<unknown>): Promise<string> {
    return endOf(this.cluster, () => call);
  }

  freeBytes(name: NodeName): number {
    const { files, records } = this.cluster.disks.get(name) ?? new MemoryDisk();
    let used = this.#foreignBytes.get(name) ?? 0;
    for (const file of files.values()) used += file.content.length;
    for (const [key, record] of records) used += key.length + record.length;
    for (const entry of this.#ringDisks.get(name)?.values() ?? []) used += entry.value?.length ?? 0;
    return totalBytes - used;
  }

  /** Another program grows or shrinks its files until so much is free. Resolves when the nodes have measured that. */
  async leaveFree(mebibytes: number, ...names: readonly NodeName[]): Promise<void> {
    for (const name of names)
      this.#foreignBytes.set(name, (this.#foreignBytes.get(name) ?? 0) + this.freeBytes(name) - mebibytes * mebibyte);
    await this.cluster.clock.advance(3000);
  }

  /** Writes `count` new keys at once. @returns the keys that were acknowledged, and the codes of the other writes. */
  async write(count: number, store: { put(key: string, value: unknown): Promise<unknown> } = this.store) {
    const keys = Array.from({ length: count }, () => `k${(this.#keys += 1)}`);
    const ends = await this.result(Promise.allSettled(keys.map((key) => store.put(key, value))));
    const codes = new Set(ends.flatMap((end) => (end.status === "rejected" ? String(end.reason.code) : [])));
    return { keys: keys.filter((_, at) => ends[at]?.status === "fulfilled"), codes: [...codes] };
  }

  untilReady(...names: readonly NodeName[]): Promise<void> {
    return this.cluster.until(() => names.every((name) => this.problemsOf(name) === ""));
  }

  problemsOf(name: NodeName): string {
    return this.cluster.member(name).node.status().problems.join("\n");
  }

  keysOn(name: NodeName): number | undefined {
    return this.cluster.member(name).storage.size("demo")?.keys;
  }

  /** Returns the members of `demo`, with the leader first. */
  async roles(): Promise<[NodeName, NodeName, NodeName]> {
    const { name } = await this.cluster.serving();
    return [name, ...["n1", "n2", "n3"].filter((other) => other !== name)] as [NodeName, NodeName, NodeName];
  }

  #makeSpace(name: NodeName): DiskSpace {
    const { clock } = this.cluster;
    const volume = () => {
      const freeBytes = this.freeBytes(name);
      this.lowestBytes.set(name, Math.min(freeBytes, this.lowestBytes.get(name) ?? Infinity));
      return { freeBytes, totalBytes };
    };
    const space = new DiskSpace({ volume, clock, reserveBytes: 16 * mebibyte });
    // The ballast has a test of its own. Here its disk is not open, so it is never written.
    const ballast = new Ballast(new MemoryDisk().attach().files, "memory", space);
    const stores = [{ reclaim: async () => this.cluster.members.get(name)?.storage.reclaim() }];
    const keeper = new SpaceKeeper({ space, ballast, stores, clock, log: { write: () => undefined } });
    void this.#keepers.get(name)?.stop();
    this.#keepers.set(name, keeper);
    keeper.start();
    return space;
  }
}
