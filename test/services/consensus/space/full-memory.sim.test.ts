/** Nodes whose memory fills, and is freed again: docs/operations/RECOVERY.md, "Memory fills up". */
import { expect, it } from "vitest";
import { keyOf, range, smallBytes, smallMemory } from "./small-memory.ts";

const names = ["n1", "n2", "n3"];

it("full nodes refuse only new keys, start again, and take keys after deletions", async () => {
  const { cluster, client, store, limits, fill, end, remove, warnings, untilReady } = await smallMemory();
  for (const name of names) limits.set(name, smallBytes);
  const count = await fill(1000);
  expect([count > 500, count < 800]).toEqual([true, true]);
  await expect(cluster.result(store.put("new", 1))).rejects.toMatchObject({
    code: "NO_SPACE",
    message: expect.stringContaining("the memory of n1, n2, n3 is full"),
  });
  expect(await warnings()).toMatchObject(names.map((node) => ({ kind: "memory-full", node })));
  expect(await cluster.member("n1").node.metrics()).toMatch(/^quorate_memory_full 1$/m);
  expect(await end(() => client.admin.createEnsemble("more", { members: names }))).toBe("NO_SPACE");
  for (const name of names) cluster.kill(name);
  cluster.start();
  await untilReady();
  expect(await end(() => store.put(keyOf(1), "other", { ttlMs: 600_000 }))).toBe("ok");
  expect(await end(() => store.lock("lock", () => undefined))).toBe("ok");
  expect(await end(() => store.delete("absent"))).toBe("ok");

  await remove(range(0, count / 2).map((n) => 2 * n));
  await cluster.clock.advance(5000);
  expect([await warnings(), await end(() => store.put("new", 1))]).toEqual([[], "ok"]);
  expect(await cluster.result(store.list().toArray())).toHaveLength(count / 2 + 1);
});

it.each([
  ["it holds", range(0, 1400)],
  ["it mostly lacks", range(300, 1700)],
])("a follower that alone is full stops nothing, and is freed by deleting keys that %s", async (_, deleted) => {
  const { cluster, limits, gauges, followers, fill, remove, sizeOn, untilReady, warnings } = await smallMemory();
  const [small] = followers;
  limits.set(small, smallBytes);
  let peakBytes = 0;
  gauges.get(small)?.listen(() => (peakBytes = Math.max(peakBytes, gauges.get(small)?.usedBytes ?? 0)));
  expect(await fill(1700)).toBe(1700);
  expect(sizeOn(small)?.keys).toBeLessThan(850);
  await remove(deleted);
  await untilReady();
  // The record of the last commit pins the tombstones of its 50 keys.
  await cluster.until(() => (sizeOn(small)?.tombstones ?? 0) <= 50, 120_000);
  await cluster.clock.advance(2000);
  expect([sizeOn(small)?.keys, await warnings()]).toEqual([300, []]);
  // All keys would take two thirds of the limit. The capacity and the reserve are 3/8, and pages are 64 KiB.
  expect(peakBytes).toBeLessThan((3 / 8) * smallBytes + 65_536);
});

it("a leader that alone is full hands over, and two full followers stop new keys", async () => {
  const { cluster, store, foreign, leader, end } = await smallMemory();
  foreign.set(leader, 0.92 * 2 ** 30);
  await cluster.clock.advance(2000);
  expect(await end(() => store.put("first", 1))).toBe("ok");
  const { name: next } = await cluster.serving();
  expect(next).not.toBe(leader);
  for (const name of names) if (name !== next) foreign.set(name, 0.92 * 2 ** 30);
  await cluster.clock.advance(2000);
  expect([await end(() => store.put("second", 1)), await end(() => store.put("first", 2))]).toEqual(["NO_SPACE", "ok"]);
});

it("no replica moves to a node whose memory cannot hold it", async () => {
  const { cluster, client, limits, fill, sizeOn } = await smallMemory([...names, "n4"]);
  limits.set("n4", smallBytes);
  await fill(800);
  await cluster.result(client.admin.place("demo", { replicas: 4 }));
  await cluster.clock.advance(20_000);
  expect(sizeOn("n4")?.keys).toBe(0);
  limits.delete("n4");
  await cluster.until(() => sizeOn("n4")?.keys === 800, 60_000);
});

it("a node that is short of memory gives a placed replica away", async () => {
  const { cluster, client, limits, fill, sizeOn } = await smallMemory([...names, "n4"]);
  await cluster.result(client.admin.place("demo", { replicas: 3 }));
  limits.set("n2", smallBytes);
  await fill(600);
  await cluster.until(() => sizeOn("n2")?.keys === 0, 120_000);
  expect(sizeOn("n4")?.keys).toBe(600);
});

it("health names the member whose absence keeps the tombstones", async () => {
  const { cluster, leader, followers, remove, warnings, sizeOn } = await smallMemory();
  cluster.kill(followers[1]);
  await remove(range(0, 300));
  await cluster.clock.advance(15_000);
  const message = expect.stringContaining(`waits for ${followers[1]}.`);
  expect(await warnings()).toContainEqual({ kind: "reaping-blocked", node: leader, ensemble: "demo", message });
  cluster.start([followers[1]]);
  await cluster.until(() => sizeOn(leader)?.tombstones === 0);
  expect(await warnings()).toEqual([]);
});

it("the reaper takes far fewer round trips than pages of tombstones", async () => {
  const { cluster, store, leader, sizeOn } = await smallMemory();
  await cluster.result(Promise.all(range(0, 6000).map((n) => store.delete(`k${n}`))));
  const { storage } = cluster.member(leader);
  const persist = storage.persist.bind(storage);
  let most = 0;
  storage.persist = (batch) => {
    most = Math.max(most, batch.removed.length);
    return persist(batch);
  };
  await cluster.until(() => sizeOn(leader)?.tombstones === 0);
  expect(most).toBeGreaterThanOrEqual(2048);
});

it("deadlines lie in the index, and hold through overwrites and a change of leader", async () => {
  const { cluster, store, leader, followers, sizeOn } = await smallMemory();
  const putAll = (from: number, to: number, options: object) =>
    cluster.result(Promise.all(range(from, to).map((n) => store.put(`k${n}`, n, options))));
  await putAll(0, 400, { ttlMs: 5000 });
  await cluster.clock.advance(1000);
  const deadlines = cluster.member(leader).storage.deadlines("demo");
  expect(range(0, 400).filter((n) => deadlines?.get(`k${n}`) === undefined).length).toBeLessThanOrEqual(8);
  await putAll(0, 100, {});
  await putAll(100, 200, { ttlMs: 20_000 });
  const keysAfter = (ms: number) => cluster.clock.advance(ms).then(() => sizeOn(followers[0])?.keys);
  expect([await keysAfter(3500), await keysAfter(1000)]).toEqual([400, 200]);
  cluster.kill(leader);
  expect([await keysAfter(15_000), await keysAfter(4000)]).toEqual([200, 100]);
});

it.each([[names], [["n1"]]])("deleting absent keys goes on, and takes no memory, when %j have none", async (nodes) => {
  const { cluster, store, foreign, leader, fill, end, sizeOn } = await smallMemory(nodes);
  await fill(50);
  for (const name of nodes) foreign.set(name, 0.99 * 2 ** 30);
  await cluster.clock.advance(2000);
  expect(await end(() => store.delete("absent"))).toBe("ok");
  expect(await end(() => store.atomic().delete("a").delete("b").commit())).toBe("ok");
  expect(await end(() => store.atomic().check(keyOf(0), undefined).delete("a").commit())).toBe("PRECONDITION_FAILED");
  expect(sizeOn(leader)?.tombstones).toBe(0);
  const mixed = store.atomic().delete("a").put(keyOf(0), "new").delete(keyOf(1));
  const { versions } = await cluster.result(mixed.commit());
  expect(await cluster.result(store.getMany([keyOf(0), keyOf(1)]))).toMatchObject([
    { value: "new", version: versions.get(keyOf(0)) },
    undefined,
  ]);
});

it("health advises deleting keys only if that can end the warning", async () => {
  const { cluster, limits, foreign, fill, warnings } = await smallMemory(["n1"]);
  const message = () => cluster.clock.advance(2000).then(async () => (await warnings())[0]?.message);
  for (const share of [0.8, 0.92]) {
    foreign.set("n1", share * 2 ** 30);
    expect(await message()).toContain("Deleting keys would not free enough");
  }
  foreign.clear();
  limits.set("n1", smallBytes);
  await message();
  await fill(1000);
  expect(await message()).toContain("Add memory, delete keys");
});

it("a follower that lacks keys names its memory, and a remedy that also works after a lost disk", async () => {
  const { cluster, client, limits, leader, followers, fill, remove, sizeOn, untilReady } = await smallMemory();
  const [small] = followers;
  const problems = async () => (await cluster.result(client.health())).problems.map(({ message }) => message).join();
  limits.set(small, smallBytes);
  await fill(1200);
  expect(await problems()).toMatch(/demo lacks keys, because the memory of this node is full\. It copies/);

  cluster.kill(small);
  cluster.disks.delete(small);
  cluster.start([small]);
  await cluster.clock.advance(10_000);
  await remove(range(0, 1000));
  await cluster.clock.advance(10_000);
  expect(await problems()).toMatch(
    /memory of this node is full\. Deleting keys frees nothing .* stop this node, remove it/,
  );
  expect(sizeOn(leader)?.tombstones).toBe(1000);
  cluster.kill(small);
  const removed = client.admin.remove(small, { timeoutMs: 120_000 });
  await cluster.until(() => sizeOn(leader)?.tombstones === 0, 120_000);
  await cluster.result(removed);
  cluster.disks.delete(small);
  cluster.start([small]);
  await untilReady();
  await cluster.result(client.admin.updateMembers("demo", [{ add: small }]));
  await untilReady();
  expect(sizeOn(small)?.keys).toBe(200);
});
