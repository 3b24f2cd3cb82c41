// @module-tag slow
/** docs/reference/RING_RULES.md: one answer, read repair, deletions, damage, and the layout of 0.1.0. */
import { describe, expect, it } from "vitest";
import { maxPartitions } from "#protocol/ring/ring";
import { PendingWrites } from "#services/ring/store/vnode-pending";
import { form, three } from "./simulated-ring.ts";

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

  it("causes no message before it expires", async () => {
    const { ring, run, pass, asked } = await form({ ringTombstoneMs: 60_000, ringSyncMs: 300 });
    await run(() => ring.delete("k", { w: 3 }));
    await pass(2000);
    asked.length = 0;
    await pass(50_000);
    expect(asked).toEqual([]);
  });

  it.each([0, 1])("is reaped again if a read restores it while later owner %i has yet to remove it", async (at) => {
    const { cluster, ring, run, pass, copies, asked } = await form({ ringTombstoneMs: 5000, ringSyncMs: 300 });
    await run(() => ring.put("k", "v", { w: 3 }));
    await run(() => ring.delete("k", { w: 3 }));
    await pass(1000);
    asked.length = 0;
    const first = (kind: string) => asked.find(({ body }) => body.kind === kind);
    await cluster.runUntil(cluster.nowMs + 30_000, () => first("store") !== undefined);
    const reaper = first("store")?.from ?? "";
    const others = three.filter((name) => name !== reaper);
    const [late = "", early = ""] = at === 0 ? others : others.toReversed();
    await pass(4700);
    cluster.network.cut(reaper, late);
    await cluster.runUntil(cluster.nowMs + 1000, () => copies(early).length === 0);
    expect(three.filter((name) => copies(name).length === 0)).toEqual([early]);
    expect(await run(() => ring.read("k"))).toBeUndefined();
    await pass(700);
    expect(copies(early)).toHaveLength(1);
    cluster.network.healLink(reaper, late);
    await pass(30_000);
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
    const { cluster, ring, run, pass, asked } = await form();
    cluster.crash("n3");
    for (let key = 0; key < 20; key += 1) await run(() => ring.put(`k${key}`, "v".repeat(key % 5 === 0 ? 300_000 : 1)));
    cluster.start("n3");
    await pass(3000);
    expect(cluster.node("n3")?.status().ring?.keys).toBe(20);
    const sent = asked.flatMap(({ body }) =>
      body.kind === "store" ? [body.entries.map(({ value }) => value?.length ?? 0)] : [],
    );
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

it.each([1, 2, 3, 5, 8, 13, 21])("the layout by partition is converted through crashes every %i ms", async (ms) => {
  const { cluster, ring, run, pass } = await form();
  const keys = Array.from({ length: 600 }, (_, n) => `k${n}`);
  await run(() => Promise.all(keys.map((key) => ring.put(key, key, { w: 3 }))));
  const isOld = (name: string) => PendingWrites.position(name).partition < maxPartitions;
  const disks = three.map((name) => cluster.host(name).vnodeDisk);
  for (const name of three) cluster.crash(name);
  for (const disk of disks) {
    const entries = [...disk].filter(([name]) => /k\d+$/.test(name));
    disk.clear();
    for (const [at, [name, { value, stamp }]] of entries.entries())
      disk.set(PendingWrites.name(at % 64, PendingWrites.position(name).key), { value, stamp });
  }

  for (let round = 1; round <= 10; round += 1) {
    for (const name of three) cluster.start(name);
    await pass(round * ms);
    for (const name of three) cluster.crash(name);
  }
  for (const name of three) cluster.start(name);
  await pass(5000);
  expect(disks.flatMap((disk) => [...disk.keys()].filter(isOld))).toEqual([]);
  expect(await run(() => Promise.all(keys.map((key) => ring.read(key))))).toEqual(keys);
});
