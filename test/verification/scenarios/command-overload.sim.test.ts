/** A client does not take the calls in a full link for calls whose handlers wait: decision 0044. */
import { expect, test } from "vitest";
import { beginDistant, narrow, openLoop } from "./distant.ts";

const large = "x".repeat(100_000);

// The links carry about 20 calls a second. A window also covers a handler's usual time, so slow handlers get less.
test.each([
  { what: "results", handlerMs: 400, leastServed: 10 },
  { what: "results", handlerMs: 3000, leastServed: 0.2 },
  { what: "arguments", handlerMs: 400, leastServed: 18 },
])("too many commands with large $what and handlers of $handlerMs ms", async ({ what, handlerMs, leastServed }) => {
  const { s, api } = await beginDistant("ring commands", 40, true);
  s.cluster.onVnodeProbe = () =>
    new Promise((resolve) => s.cluster.at(s.nowMs + handlerMs, () => resolve(what === "results" ? large : 1)));
  const call = () => api.ring("b").command("k", "probe", what === "arguments" ? large : 1);
  await s.settle(call());
  narrow(s, 20);
  const { served, outcomes } = await openLoop(s, 60, call);
  expect(served).toBeGreaterThan(leastServed);
  expect(new Set(outcomes.slice(outcomes.length / 2))).toEqual(new Set(["ok", "UNAVAILABLE"]));
});
