/** Data directories as fixed members of 0.9.0 have left them: a peer's record and objects, and no cluster. */
import type { NamedDirectory } from "#protocol/cluster/adoption";
import type { NodeName } from "#protocol/identifiers";
import type { WriteBatch } from "#protocol/ports";
import { MemoryDisk } from "#services/storage/disk/memory-disk";
import { Store } from "#services/storage/store";
import { TestCluster } from "../node/cluster.ts";

export const three = ["n1", "n2", "n3"];
export const demo = { demo: { members: three } };

/** Returns what each member of `demo` has stored after `k` was set to "old", and then to "new" without `lagging`. */
export async function fixedCopies(lagging: NodeName, seed = 7): Promise<ReadonlyMap<NodeName, WriteBatch>> {
  const donor = new TestCluster(three, { seed });
  const copies = new Map<NodeName, WriteBatch>();
  const has = (name: NodeName, text: string): boolean => {
    const read = donor.member(name).storage.read("demo", "k");
    return read.kind === "found" && new TextDecoder().decode(read.object.value ?? undefined) === text;
  };
  const take = (name: NodeName): void => {
    const { storage } = donor.member(name);
    const [record, read] = [storage.record(`demo/${name}`), storage.read("demo", "k")];
    if (record === undefined || read.kind !== "found") throw new Error(`${name} has no copy`);
    const objects = [{ ensemble: "demo", object: read.object }];
    copies.set(name, { records: new Map([[`demo/${name}`, record]]), objects, removed: [] });
    donor.kill(name);
  };
  donor.start();
  await donor.until(() => three.every((name) => donor.member(name).node.status().problems.length === 0));
  await donor.put("k", "old");
  await donor.until(() => three.every((name) => has(name, "old")));
  take(lagging);
  await donor.put("k", "new");
  for (const name of three) if (name !== lagging) take(name);
  return copies;
}

/** Adds a copy to the directory of a node that is down. */
export async function store(cluster: TestCluster, node: NodeName, copy: WriteBatch | undefined): Promise<void> {
  if (copy === undefined) throw new Error(`there is no copy of ${node}`);
  const disk = cluster.disks.get(node) ?? new MemoryDisk();
  cluster.disks.set(node, disk);
  const storage = new Store(disk.attach(), { cluster: "test", node });
  await storage.open();
  await storage.persist(copy);
  await storage.close();
}

/** Returns a node record with the table of directories that 0.9.0 has kept. */
export function recordWith(instance: string, holders: readonly NamedDirectory[]): Uint8Array {
  const names = { holders, unnamed: [], settled: [] };
  return new TextEncoder().encode(
    JSON.stringify({ format: 2, instance, starts: [], others: [], manager: null, names }),
  );
}
