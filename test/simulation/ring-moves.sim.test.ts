/** docs/reference/RING_RULES.md in the simulator: no key is lost or returns, and the replicas converge. */
import { describe, expect, it } from "vitest";
import { optionsOf } from "#api/simulation-seed";
import { procedures } from "#simulation/faults";
import { simulate } from "#simulation/run";
import { sized } from "#test/support/short-run";
import { runAlone } from "./alone.ts";

describe("a ring whose nodes change", () => {
  it.each(procedures.handoff)("keeps every key through %s", { timeout: 600_000 }, async (event) => {
    for (let seed = 1; seed <= sized(1, 10); seed += 1) {
      const { violations, counts } = await runAlone("handoff", { seed: `${event} ${seed}`, nemesis: [event] });
      expect(violations).toEqual([]);
      expect(counts["acknowledged"]).toBeGreaterThan(10);
    }
  });
});

it.each([1078, 1180])("seed %i ends without a violation", async (seed) => {
  const { violations } = await simulate(optionsOf(seed, { minutes: [0.05], nodes: [3] }));
  expect(violations).toEqual([]);
});
