/** An overloaded ring serves what its links can carry, and refuses the rest: decision 0044. */
import { expect, test } from "vitest";
import { beginDistant, loop, narrow, openLoop } from "./distant.ts";

test.each([
  [1, 100_000, 20],
  [8, 100_000, 20],
  [2, 1000, 2],
])("%i clients that put too many values of %i bytes at %i Mbit/s", async (count, bytes, mbit) => {
  const { s, api } = await beginDistant("ring puts", 40, true);
  const rings = Array.from({ length: count }, () => s.client().client.api.ring("b"));
  const value = "x".repeat(bytes);
  // Each node receives each value once, with about 200 bytes of headers and replies.
  const capacity = (mbit * 1e6) / (8 * (bytes + 200));
  narrow(s, mbit);
  const { served, outcomes } = await openLoop(s, 3 * capacity, async (n) => rings[n % count]?.put(`k${n}`, value));
  expect(served).toBeGreaterThan(0.8 * capacity);
  expect(new Set(outcomes.slice(outcomes.length / 2))).toEqual(new Set(["ok", "UNAVAILABLE"]));

  const refused = outcomes.flatMap((outcome, n) => (outcome === "UNAVAILABLE" ? `k${n}` : [])).slice(0, 200);
  const stored = await s.settle(Promise.all(refused.map((key) => api.ring("b").read(key, { r: 3 }))));
  expect(new Set(stored)).toEqual(new Set([undefined]));
});

test("a small call overtakes the large ones that wait", async () => {
  const { s, api } = await beginDistant("ring sizes", 40, true);
  const ring = api.ring("b");
  narrow(s, 20);
  const { outcomes } = await openLoop(s, 80, (n) => ring.put(`k${n}`, "x".repeat(n % 8 === 0 ? 1 : 100_000)));
  expect(outcomes).toContain("UNAVAILABLE");
  expect(new Set(outcomes.filter((_, n) => n % 8 === 0))).toEqual(new Set(["ok"]));
});

test("too many gets of a large value do not collapse", async () => {
  const { s, api } = await beginDistant("ring gets", 40, true);
  await s.settle(api.ring("b").put("k", "x".repeat(100_000)));
  narrow(s, 20);
  // Three links carry four copies for each get: two to the coordinator, and two to the client.
  const capacity = (3 * 20e6) / (4 * 8 * 100_000);
  const { served } = await openLoop(s, 3 * capacity, () => api.ring("b").get("k"));
  expect(served).toBeGreaterThan(0.8 * capacity);
});

test("a frozen node is not taken for an overload", async () => {
  const { s, api, follower } = await beginDistant("ring pause", 80, true);
  s.cluster.at(s.nowMs + 3000, () => s.cluster.pause(follower, "pause"));
  const { outcomes } = await openLoop(s, 100, (n) => api.ring("b").put(`k${n}`, "x".repeat(20_000), { pw: 1 }));
  expect(new Set(outcomes)).toEqual(new Set(["ok"]));
});

test("a client takes a burst again after an outage", async () => {
  const { s, api } = await beginDistant("ring outage", 80, true);
  const burst = () =>
    loop(
      s,
      300,
      (n) => n < 300,
      (n) => api.ring("b").put(`k${n}`, "x".repeat(20_000)),
    );
  expect(await burst()).toEqual([]);
  const mend = s.cluster.network.rules.add({ pick: { kinds: ["ringRequest"] }, act: "lose" });
  for (let n = 0; n < 3; n += 1) expect(await burst()).toHaveLength(300);
  mend();
  expect(await burst()).toEqual([]);
});
