/** docs/RING.md: one answer, read repair, deletions, damage, and the time before `finalize`. */
import { describe, expect, it } from "vitest";
import type { Settings } from "#machines/protocol/settings";
import type { VnodeStore } from "#machines/protocol/vnode-store";
import { MemoryVnodeStore, type VnodeDisk } from "#services/storage/vnode-memory";
import { calmNetwork } from "#simulation/network";
import { Cluster } from "#simulation/cluster";

const three = ["n1", "n2", "n3"];

async function form(settings: Partial<Settings> = {}, upgradedAtMs = 0) {
  const stores = new Map<VnodeDisk, VnodeStore>();
  /** The sizes of the values in each message of a handoff. */
  const sent: number[][] = [];
  const cluster = new Cluster({
    recode: (batch) => {
      for (const one of batch.messages)
        if (one.type === "ringAsk" && one.body.kind === "store")
          sent.push(one.body.entries.map(({ value }) => value?.length ?? 0));
      return batch;
    },
    ...{ seed: 1, nodes: 4, ensembles: {}, members: three, settings, upgradedAtMs },
    vnodes: (disk, defer) => stores.set(disk, new MemoryVnodeStore({ disk, defer })).get(disk) as VnodeStore,
  });
  cluster.network.conditions = calmNetwork;
  const { api, clock } = cluster.client("c");
  const pass = (ms: number): Promise<void> => cluster.runUntil(cluster.nowMs + ms);
  const run = async <T>(call: () => Promise<T>): Promise<T> => {
    let [result, isDone] = [undefined as Promise<T> | undefined, false];
    clock.enter(() => void (result = call().finally(() => (isDone = true))).catch(() => undefined));
    await cluster.runUntil(cluster.nowMs + 120_000, () => isDone);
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
  return { cluster, api, ring: api.ring<string>("b"), pass, run, copies, storeOf, cutOff, sent };
}

describe("a replica that has missed a write", () => {
  it("comes last in the answers, and is repaired by the read", async () => {
    const { ring, run, pass, copies, cutOff } = await form({ ringSyncMs: 3_600_000 });
    expect(await run(() => ring.read("k"))).toBeUndefined();
    await run(() => ring.put("k", "old", { w: 3 }));
    cutOff("n1", "cut");
    await run(() => ring.put("k", "new"));
    cutOff("n1", "healLink");
    await pass(2000);
    expect(copies("n1")).not.toEqual(copies("n2"));
    const stamps = ["n2", "n3", "n1"].map((name) => copies(name)[0]?.stamp);
    const answers = await run(() => ring.get("k", { r: 3, pr: 3 }));
    expect(answers.map((one) => one.status === "found" && one.value)).toEqual(["new", "new", "old"]);
    expect(answers.map(({ stamp }) => stamp)).toEqual(stamps);
    await pass(100);
    expect(copies("n1")).toEqual(copies("n2"));
    await run(() => ring.delete("k"));
    expect(await run(() => ring.read("k"))).toBeUndefined();
  });
});

describe("a tombstone", () => {
  it("waits for a node that is away, and is then reaped everywhere", async () => {
    const { cluster, ring, run, pass, copies } = await form({ ringTombstoneMs: 5000 });
    await run(() => ring.put("k", "v", { w: 3 }));
    cluster.crash("n3");
    await run(() => ring.delete("k"));
    await pass(30_000);
    expect(three.map((name) => copies(name).length)).toEqual([1, 1, 1]);
    cluster.start("n3");
    await pass(15_000);
    expect(three.flatMap(copies)).toEqual([]);
  });
});

describe("a damaged record", () => {
  it("makes its node fetch the key again", async () => {
    const { cluster, ring, run, pass, copies, storeOf } = await form();
    await run(() => ring.put("k", "v", { w: 3 }));
    const [store, disk] = [storeOf("n1"), cluster.host("n1").vnodeDisk];
    const [name, damaged] = [...disk].find(([at]) => at.endsWith("k")) ?? [];
    const [read, scan] = [store.read.bind(store), store.scan.bind(store)];
    store.read = (partition, key) => {
      const found = read(partition, key);
      return found.kind === "found" && found.entry === damaged ? { kind: "damaged", what: "planted" } : found;
    };
    store.scan = async (...range) => {
      const page = await scan(...range);
      return { ...page, records: page.records.map((one) => (one.entry === damaged ? { ...one, entry: null } : one)) };
    };
    expect(await run(() => ring.read("k"))).toBe("v");
    await pass(5000);
    expect(disk.get(name ?? "")).not.toBe(damaged);
    expect(copies("n1")).toEqual(copies("n2"));
    expect(cluster.node("n1")?.status().ring).toMatchObject({ state: "settled", keys: 1 });
  });
});

describe("a large value", () => {
  it("is handed off alone, because it may fill a message", async () => {
    const { cluster, ring, run, pass, sent } = await form();
    cluster.crash("n3");
    for (let key = 0; key < 20; key += 1) await run(() => ring.put(`k${key}`, "v".repeat(key % 5 === 0 ? 300_000 : 1)));
    cluster.start("n3");
    await pass(3000);
    expect(cluster.node("n3")?.status().ring?.keys).toBe(20);
    expect(new Set(sent.filter((sizes) => Math.max(...sizes) > 300_000).map(({ length }) => length))).toEqual(
      new Set([1]),
    );
  });
});

describe("a ring at rest", () => {
  it("sends nothing", async () => {
    const { cluster, ring, run, pass } = await form();
    await run(() => ring.put("k", "v"));
    await pass(40_000);
    let frames = 0;
    const kinds = ["ringAsk", "vnodeCommand"] as const;
    cluster.network.rules.add({ pick: { kinds }, act: "notice", seen: () => void (frames += 1) });
    await pass(20_000);
    expect(frames).toBe(0);
    await run(() => ring.put("k", "w"));
    expect(frames).toBeGreaterThan(0);
  });
});

describe("before finalize", () => {
  it("nodes keep the old layout, and one with data is not removed", async () => {
    const { cluster, api, ring, run, pass, copies } = await form({}, 1);
    for (const name of three) {
      cluster.crash(name);
      cluster.start(name);
      await pass(2000);
    }
    await run(() => ring.put("k", "v", { w: 3 }));
    expect(three.flatMap(copies).map(({ slot }) => slot < 64)).toEqual([true, true, true]);
    await expect(run(() => api.admin.remove("n3"))).rejects.toMatchObject({ code: "CONFIG" });
    await run(() => api.admin.finalize());
    await pass(1000);
    expect(three.flatMap(copies).map(({ slot }) => slot >= 1024)).toEqual([true, true, true]);
    await run(() => api.admin.remove("n3"));
    expect(await run(() => ring.read("k"))).toBe("v");
  });
});
