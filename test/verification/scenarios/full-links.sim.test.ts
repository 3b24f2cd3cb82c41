/** A full link slows calls down and deposes no leader, but it does not hide a failure either: decision 0044. */
import { expect, test, vi } from "vitest";
import { loadWatches } from "#services/features/watches/client/watch";
import { hungAfterMs } from "#services/runtime/disk-watch";
import { SimulatedBus } from "#simulation/bus";
import { isOf, Script } from "#test/verification/planted/script";
import { beginDistant, loop, narrow, openLoop } from "./distant.ts";

const patient = { timeoutMs: 30_000 };

test.each([
  ["put", 1, 500_000, 5, 2],
  ["put", 8, 500_000, 20, 80],
  ["put", 200, 5000, 10, 30],
  ["get", 16, 500_000, 20, 80],
] as const)("%s: %i callers with %i bytes over %i Mbit/s at %i ms", async (op, callers, bytes, mbit, roundTripMs) => {
  const { s, leader, ensemble } = await beginDistant("full", roundTripMs);
  const value = "x".repeat(bytes);
  await s.settle(ensemble.put("k", value));
  await s.wait(6000);
  narrow(s, mbit);
  const epoch = s.epochOf(leader);
  const endMs = s.nowMs + 10_000;
  const call = (n: number) => (op === "put" ? ensemble.put(`k${n}`, value, patient) : ensemble.get("k", patient));
  const failures = await loop(s, callers, () => s.nowMs < endMs, call);
  expect([failures.slice(0, 1), s.epochOf(leader)]).toEqual([[], epoch]);
});

test.each([1, 8])("%i clients that offer three times the link's capacity get 80 percent of it", async (count) => {
  const { s, leader } = await beginDistant("open loop", 40);
  const clients = Array.from({ length: count }, () => s.client().ensemble);
  const epoch = s.epochOf(leader);
  const capacity = 20e6 / (2 * 8 * 100_000);
  const lateMs = s.nowMs + 15_000;
  let successes = 0;
  narrow(s, 20);
  for (let n = 0; s.nowMs < lateMs + 15_000; n += 1) {
    void clients[n % count]?.put(`k${n}`, "x".repeat(100_000)).then(
      () => (successes += Number(s.nowMs > lateMs)),
      () => undefined,
    );
    await s.wait(1000 / (3 * capacity));
  }
  expect(successes / 15).toBeGreaterThan(0.8 * capacity);
  expect(s.epochOf(leader)).toBe(epoch);
});

test.each([
  ["put", 1000, 5, 2],
  ["get", 100_000, 20, 1],
] as const)("%s: an overload with %i bytes at %i Mbit/s gets most of the link", async (op, bytes, mbit, copies) => {
  const { s, leader, ensemble } = await beginDistant("crowd", 40);
  const clients = Array.from({ length: 4 }, () => s.client().ensemble);
  const value = "x".repeat(bytes);
  await s.settle(ensemble.put("k", value));
  const epoch = s.epochOf(leader);
  const capacity = (mbit * 1e6) / (copies * 8 * bytes);
  narrow(s, mbit);
  const { served } = await openLoop(s, 3 * capacity, async (n) =>
    op === "put" ? clients[n % 4]?.put(`k${n}`, value) : clients[n % 4]?.get("k"),
  );
  expect(served).toBeGreaterThan(0.7 * capacity);
  expect(s.epochOf(leader)).toBe(epoch);
});

test("requests that queue on their way to the leader, where its pings do not, depose no leader", async () => {
  const { s, leader, ensemble } = await beginDistant("route", 10);
  const epoch = s.epochOf(leader);
  // This is how a narrow route between two servers looks to a node.
  vi.spyOn(SimulatedBus.prototype, "flush").mockResolvedValue();
  narrow(s, 20);
  for (let n = 0; n < 300; n += 1) {
    void ensemble.put(`k${n}`, "x".repeat(100_000)).catch(() => undefined);
    await s.wait(27);
  }
  expect(s.epochOf(leader)).toBe(epoch);
});

test("one large value for many watchers deposes no leader", async () => {
  await loadWatches();
  const { s, leader, ensemble } = await beginDistant("watchers", 30);
  const epoch = s.epochOf(leader);
  let isWritten = false;
  const seen = Array.from({ length: 40 }, async () => {
    for await (const event of s.client().ensemble.watch({ prefix: "k" })) if (isWritten) return event;
    throw new Error("the watch has ended");
  });
  await s.wait(1000);
  narrow(s, 20);
  isWritten = true;
  await s.settle(Promise.all([ensemble.put("k", "x".repeat(500_000), patient), ...seen]));
  expect(s.epochOf(leader)).toBe(epoch);
});

test.each(["pause", "hung disk"])("a leader with a full link is still replaced after a %s", async (fault) => {
  const { s, leader, ensemble } = await beginDistant("failure", 2);
  narrow(s, 20);
  const failsAtMs = s.nowMs + 4000;
  // Puts do not wait for the leader's disk, so its write must first count as hung (R31).
  const withinMs = fault === "pause" ? 5000 : hungAfterMs + 2000;
  s.cluster.at(failsAtMs, () =>
    fault === "pause" ? s.cluster.pause(leader, "pause") : s.cluster.host(leader).disk.hang(),
  );
  const isReplaced = () => (s.cluster.leader() ?? leader) !== leader;
  await loop(
    s,
    8,
    () => !isReplaced() && s.nowMs < failsAtMs + withinMs,
    (n) => ensemble.put(`k${n}`, "x".repeat(100_000), { timeoutMs: 1500 }),
  );
  expect(isReplaced()).toBe(true);
});

test("light traffic causes no marks, and they end after heavy traffic", async () => {
  const { s, ensemble } = await beginDistant("quiet", 80);
  let marks = 0;
  new Script(s.cluster).notice({ holding: isOf("linkMark") }, () => (marks += 1));
  await loop(
    s,
    1,
    (n) => n < 100,
    (n) => ensemble.put(`k${n}`, "x".repeat(1000)),
  );
  expect(marks).toBe(0);
  narrow(s, 20);
  await loop(
    s,
    4,
    (n) => n < 4,
    (n) => ensemble.put(`k${n}`, "x".repeat(500_000)),
  );
  await s.wait(10_000);
  const before = marks;
  await s.wait(5000);
  expect([before > 0, marks]).toEqual([true, before]);
});
