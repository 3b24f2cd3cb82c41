/** Loads that have made NATS close a connection, cost a lock, or left a write in doubt (PROTOCOL R36). */
import { expect, test } from "vitest";
import { type LoadedWorld, runWorld } from "./loaded-world.ts";

const usual: Omit<LoadedWorld, "seed"> = {
  ...{ nodes: 1, op: "put", senders: 1, calls: 1, bytes: 500_000, fault: "none" },
  ...{ nodeMbit: 10_000, clientMbit: 10_000, roundTripMs: 2, timeoutMs: 60_000, isShared: false, isWatched: false },
};

test.each<[string, Partial<LoadedWorld>]>([
  ["many clients put values of the default size", { senders: 200, nodeMbit: 200 }],
  ["they put while their node pauses", { senders: 150, fault: "node pauses" }],
  ["they put what fits the larger allowance", { senders: 150, calls: 4, bytes: 15_000, nodeMbit: 4 }],
  ["the largest values outlast write_deadline", { senders: 3, bytes: 8e6, nodeMbit: 8 }],
  ["a watcher holds a lock", { calls: 100, bytes: 300_000, nodeMbit: 200, holderMbit: 10, isWatched: true }],
  ["clients read on one connection", { op: "get", senders: 20, calls: 10, clientMbit: 40, isShared: true }],
  ["many clients read through a node's slow link", { op: "get", senders: 100, bytes: 100_000, nodeMbit: 4 }],
  ["senders die with their room", { senders: 12, bytes: 8e6, clientMbit: 200, timeoutMs: 8000, fault: "senders die" }],
  ["clients fill the links of the ring", { op: "ring put", nodes: 3, senders: 16, nodeMbit: 4, clientMbit: 20 }],
])("all calls succeed when %s", async (seed, load) => {
  const { breaches, ends } = await runWorld({ ...usual, ...load, seed });
  expect([breaches, Object.keys(ends)]).toEqual([[], ["ok"]]);
});

test.each(["put", "ring put"] as const)("a %s that finds no room in time is refused, and not applied", async (op) => {
  const { breaches, ends } = await runWorld({ ...usual, op, senders: 40, nodeMbit: 8, timeoutMs: 5000, seed: op });
  expect([breaches, Object.keys(ends).sort()]).toEqual([[], ["UNAVAILABLE", "ok"]]);
});
