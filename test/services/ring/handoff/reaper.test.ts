/** A tombstone is removed only after every node has replaced its older copies by it (RING_DESIGN.md). */
import { describe, expect, it, vi } from "vitest";
import { reapForever } from "#services/ring/handoff/reaper";
import { keyIn, keysBetween, keysIn, OneNode, rangeSegments, viewOf } from "./one-node.ts";

const own = keyIn(3);

/** Starts the reaper of a node that has old tombstones of these keys. It searches every 2 s, and drains for 4 s. */
async function start(keys = [own], ringTombstoneMs = 4000): Promise<OneNode> {
  const node = await OneNode.start({ ringTombstoneMs });
  await node.store(keys, { ms: 2, bytes: null });
  void reapForever(node.ports);
  return node;
}

const steps = (node: OneNode): string[] => node.asked.map(({ to, atMs, ask }) => `${atMs} ${ask.body.kind} ${to}`);

it("replaces an older copy on every node, waits for writes in flight, and then removes the tombstone", async () => {
  const node = await start();
  await node.store([own], { ms: 1 }, "bd");
  await node.clock.advance(5999);
  expect("abcd".split("").map((name) => node.replicaOf(name).entry(own)?.value)).toEqual([null, null, null, null]);
  await node.clock.advance(10_000);
  expect(steps(node)).toEqual(
    ["2000 store", "6000 forget"].flatMap((step) => "bcda".split("").map((to) => `${step} ${to}`)),
  );
  expect("abcd".split("").flatMap((name) => node.held([own], name))).toEqual([]);
});

it.each([
  [1000, 1000, 1000],
  [100_000, 50_000, 10_000],
  [86_400_000, 3_600_000, 10_000],
])("with a lifetime of %i ms searches after %i ms, and drains for %i ms", async (lifetimeMs, searchMs, drainMs) => {
  const node = await start([own], lifetimeMs);
  await node.clock.advance(searchMs + drainMs);
  expect([...new Set(node.asked.map(({ atMs }) => atMs))]).toEqual([searchMs, searchMs + drainMs]);
});

describe("a tombstone stays", () => {
  it.each([
    [-1, 4000],
    [0, 6000],
  ])("until it is older than its lifetime (written at %i ms)", async (ms, reapedAtMs) => {
    const node = await start([]);
    await node.store([own], { ms: node.clock.wall() + ms, bytes: null });
    await node.clock.advance(7000);
    expect(node.asked[0]?.atMs).toBe(reapedAtMs);
  });

  it.each([
    ["store", "c"],
    ["store", "a"],
    ["forget", "c"],
  ])("while the question %s fails at %s, and is found again", async (kind, name) => {
    const node = await start();
    node.react = (to, question) => (to === name && question.kind === kind ? "undelivered" : undefined);
    await node.clock.advance(7000);
    expect([node.held([own]), node.questions("forget").length]).toEqual([[own], kind === "store" ? 0 : 3]);
    node.react = () => undefined;
    await node.clock.advance(7000);
    expect(node.held([own])).toEqual([]);
  });

  it("while data moves", async () => {
    const node = await start();
    node.view = viewOf({ former: "abcdabcd" });
    await node.clock.advance(10_000);
    expect(node.asked).toEqual([]);
  });
});

it("reaps no value, leaves other ranges to their first owners, and reads only blocks with tombstones", async () => {
  const [deleted = "", live = ""] = keysBetween(3 * rangeSegments, 3 * rangeSegments + 16, 2);
  const node = await start([deleted, keyIn(2)]);
  await node.store([live, keyIn(7)]);
  const page = vi.spyOn(node.replica, "page");
  await node.clock.advance(7000);
  expect(node.held([deleted, live, keyIn(2), keyIn(7)])).toEqual([live, keyIn(2), keyIn(7)]);
  expect(page).toHaveBeenCalledOnce();
});

it("under load reads and tells in small batches, with pauses", async () => {
  const keys = keysBetween(3 * rangeSegments, 3 * rangeSegments + 16, 40);
  const node = await start(keys);
  node.isBusy = true;
  await node.clock.advance(7000);
  // Each tombstone costs half a millisecond, when it is read and when it is told.
  const told = node.questions("store").flatMap(({ to, atMs, entries }) => (to === "b" ? [[atMs, entries.length]] : []));
  expect([told, node.held(keys)]).toEqual([
    [
      [2020, 32],
      [2036, 8],
    ],
    [],
  ]);
});

it("holds about 10,000 tombstones in memory", async () => {
  const node = await start(keysIn(3, 10_200));
  node.react = () => ({ kind: "done", indexes: [] });
  await node.clock.advance(2000);
  const told = node.questions("store").flatMap(({ to, entries }) => (to === "b" ? entries : []));
  expect(told.length).toBeGreaterThanOrEqual(10_000);
  expect(told.length).toBeLessThan(10_200);
});
