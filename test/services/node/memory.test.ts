/** The warnings and the refusal of indexes that near their limits: docs/operations/RECOVERY.md, "Memory fills up". */
import { beforeAll, expect, it } from "vitest";
import { loadLocks } from "#services/features/locks/client/calls";
import { loadTransactions } from "#services/features/transactions/client/calls";
import { diskFindings } from "#services/node/disk-findings";
import { DiskSpace } from "#services/storage/space/disk-space";
import { endOf } from "../cluster/manager/formed.ts";
import { TestCluster } from "./cluster.ts";
import { padIndex } from "./large-index.ts";

beforeAll(() => Promise.all([loadLocks(), loadTransactions()]));

const [mebibyte, gibibyte] = [2 ** 20, 2 ** 30];
const names = ["n1", "n2", "n3"];

async function started() {
  const cluster = new TestCluster(names, { ensembles: [], first: names });
  cluster.start();
  const client = cluster.client();
  await cluster.result(client.admin.ensureEnsemble("demo", { members: names }));
  await cluster.until(() => names.every((name) => cluster.member(name).node.status().problems.length === 0));
  const store = client.ensemble("demo");
  const fill = (count: number) =>
    cluster.result(Promise.all(Array.from({ length: count }, (_, n) => store.put(`k${n}`, 1))));
  const health = () => cluster.result(client.health());
  return { cluster, store, fill, health };
}

it("a gauge has the size of the indexes", async () => {
  const { cluster, fill } = await started();
  const gauge = async (): Promise<number> =>
    Number(/^quorate_index_bytes (\d+)$/m.exec(await cluster.member("n2").node.metrics())?.[1]);
  await cluster.clock.advance(3000);
  const before = await gauge();
  await fill(1000);
  expect((await gauge()) - before).toBeGreaterThan(80 * 1000);
});

it("an ensemble warns from half of its limit on", async () => {
  const { cluster, store, fill, health } = await started();
  padIndex(cluster.member("n1").storage, "demo", 8 * gibibyte - 1000);
  expect((await health()).warnings).toEqual([]);
  await fill(20);
  const message = expect.stringContaining("it has 8192 MiB. At 15360 MiB, new keys fail with NO_SPACE");
  const warnings = names.map((node) => ({ kind: "index-filling", node, ensemble: "demo", message }));
  expect(await health()).toEqual({ healthy: true, problems: [], warnings });
  expect(await endOf(cluster, () => store.put("new", 1))).toBe("ok");
});

it("a full index refuses only new keys, and takes them again after deletions", async () => {
  const { cluster, store, fill, health } = await started();
  await fill(40);
  await cluster.result(store.counter("old").add());
  const leader = await cluster.serving();
  padIndex(leader.storage, "demo", 15 * gibibyte);
  const refused = {
    put: () => store.put("new", 1),
    create: () => store.create("new", 1),
    modify: () => store.modify("new", () => 1),
    guarded: () => store.lock("lock", (guard) => store.put("new", 1, { guard })),
    commit: () => store.atomic().put("k0", 2).put("new", 1).commit(),
    transaction: () => store.transaction((tx) => tx.put("new", 1)),
    counter: () => store.counter("new").add(),
  };
  const allowed = {
    overwrite: () => store.put("k1", 2),
    commit: () => store.atomic().put("k2", 2).delete("absent").commit(),
    counter: () => store.counter("old").add(),
    lock: () => store.lock("other", () => undefined),
    delete: () => store.delete("absent too"),
    list: () => store.list().toArray(),
  };
  for (const [name, call] of Object.entries(refused))
    expect([name, await endOf(cluster, call)]).toEqual([name, "NO_SPACE"]);
  for (const [name, call] of Object.entries(allowed)) expect([name, await endOf(cluster, call)]).toEqual([name, "ok"]);
  expect(await cluster.result(store.getMany(["new", "k0"]))).toMatchObject([undefined, { value: 1 }]);
  expect(await health()).toMatchObject({ healthy: true, warnings: names.map(() => ({ kind: "index-full" })) });

  await cluster.result(store.clear({ prefix: "" }));
  await cluster.until(() => leader.storage.rowBytes("demo") < 15 * gibibyte, 60_000);
  expect(await endOf(cluster, refused.put)).toBe("ok");
  expect([await cluster.serving(), leader.storage.opened]).toEqual([leader, 1]);
});

it("the findings of a disk name the space that is kept for the next snapshot", () => {
  const findingsWith = (freeMebibytes: number, snapshotMebibytes: number) => {
    const volume = () => ({ freeBytes: freeMebibytes * mebibyte, totalBytes: 4 * gibibyte });
    const space = new DiskSpace({ volume, clock: new TestCluster([]).clock, reserveBytes: 256 * mebibyte });
    space.holdBack(snapshotMebibytes * mebibyte);
    space.measure();
    const { problems = [], warnings = [] } = diskFindings("n1", space);
    return [...problems, ...warnings].map(({ kind, message }) => `${kind}: ${message}`).join("\n");
  };
  expect(findingsWith(300, 10)).toMatch(/^disk-filling: .* 300 MiB of 4096 MiB are free\. .* Below 256 MiB,/);
  expect(findingsWith(800, 564)).toMatch(/^disk-filling: .* free, and 500 MiB are kept .* Below 756 MiB,/);
  expect(findingsWith(700, 564)).toMatch(/^disk-full: .* free, and 500 MiB are kept .* when 788 MiB are free/);
});
