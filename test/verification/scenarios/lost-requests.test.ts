/** Requests that were lost with a connection do not count against the client's limit of bytes in flight. */
import { expect, it } from "vitest";
import { loadLocks } from "#services/features/locks/client/calls";
import { beginDistant } from "./distant.ts";

it.each([
  ["another lost read times out", 2000, [500, 10_000]],
  ["the lost reads alone reach the limit", 500_000, Array.from({ length: 9 }, () => 10_000)],
])("lost reads succeed when %s", async (_, bytes, timeoutsMs) => {
  const { s, bus, ensemble } = await beginDistant("lost reads", 40);
  await s.settle(ensemble.put("k", "x".repeat(bytes)));
  await s.settle(ensemble.get("k"));
  const outcomes = timeoutsMs.map((timeoutMs) =>
    ensemble.get("k", { timeoutMs }).then(
      () => "ok",
      (error) => error.code,
    ),
  );
  await s.wait(15);
  bus.setConnected(false);
  await s.wait(1000);
  bus.setConnected(true);
  expect(await s.settle(Promise.all(outcomes))).toEqual(timeoutsMs.map((ms) => (ms < 1000 ? "TIMEOUT" : "ok")));
});

it("writes that queue behind lost ones are sent after the reconnect", async () => {
  const { s, bus, ensemble } = await beginDistant("lost writes", 40);
  await s.settle(ensemble.put("first", 1));
  const value = "x".repeat(500_000);
  for (let n = 0; n < 9; n += 1) ensemble.put(`k${n}`, value, { timeoutMs: 10_000 }).catch(() => undefined);
  const queued = ensemble.put("queued", value);
  await s.wait(15);
  bus.setConnected(false);
  await s.wait(1000);
  bus.setConnected(true);
  expect(await s.settle(queued)).toMatchObject({ key: "queued" });
});

it("a read with a long timeout is repeated soon if only its request was lost", async () => {
  const { s, name, leader, ensemble } = await beginDistant("lost read", 2);
  await s.settle(ensemble.put("k", "v"));
  s.cluster.network.cut(name, leader);
  const read = ensemble.get("k", { timeoutMs: 60_000 });
  await s.wait(100);
  s.cluster.network.healLink(name, leader);
  expect(await s.settle(read, 1500)).toMatchObject({ value: "v" });
});

it("lost writes with a long timeout do not keep the client's slots", async () => {
  const { s, name, leader, ensemble } = await beginDistant("lost slots", 2);
  await s.settle(ensemble.put("first", "v"));
  s.cluster.network.cut(name, leader);
  for (let n = 0; n < 1100; n += 1) ensemble.put(`k${n}`, "v", { timeoutMs: 60_000 }).catch(() => undefined);
  await s.wait(500);
  s.cluster.network.healLink(name, leader);
  expect(await s.settle(ensemble.put("later", "v"))).toMatchObject({ key: "later" });
});

it("a renewal passes writes that fill the client's slots (PROTOCOL R32)", async () => {
  await loadLocks();
  const { s, ensemble } = await beginDistant("full slots", 2);
  const session = await s.settle(ensemble.session({ ttlMs: 3000 }));
  for (const node of s.cluster.nodeNames) s.cluster.host(node).disk.hang();
  for (let n = 0; n < 4000; n += 1) ensemble.put(`k${n}`, "v", { timeoutMs: 60_000 }).catch(() => undefined);
  await s.wait(3500);
  expect(session.isAlive).toBe(true);
});
