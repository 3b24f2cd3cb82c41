/** PROTOCOL R34 in the simulator: a recovery keeps every acknowledged write that a running survivor has. */
import { expect, it } from "vitest";
import { simulate } from "#simulation/run";
import { sized } from "#test/support/short-run";
import { runAlone } from "../alone.ts";

it("nothing is lost, also where each survivor has writes that the other lacks", async () => {
  let incomparable = 0;
  for (let seed = 1; seed <= sized(6, 60); seed += 1) {
    const { violations, counts } = await runAlone("survivors", { seed });
    expect([seed, violations, counts["recoveries"]]).toEqual([seed, [], 4]);
    expect(counts["checkedKeys"]).toBeGreaterThan(12);
    incomparable += counts["incomparable"] ?? 0;
  }
  expect(incomparable).toBeGreaterThan(0);
});

it.each([3, 5, 7])("an ensemble that keeps its majority is not disturbed, with %i nodes", async (nodes) => {
  const { violations, stats } = await simulate({ seed: nodes, nodes, minutes: 0.3, workloads: ["keys", "survivors"] });
  expect([violations, stats.faults.loseMajority]).toEqual([[], 1]);
});
