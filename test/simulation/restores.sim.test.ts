/** The workload `operator` excuses only the writes that came after the backup. */
import { expect, it } from "vitest";
import { optionsOf } from "#api/simulation-seed";
import { simulate } from "#simulation/run";

it("a removal that a left-out copy blocks ends after the remedy that its error names", async () => {
  const { violations, stats } = await simulate(optionsOf(230, { minutes: [0.05], nodes: [3] }));
  expect(violations).toEqual([]);
  expect(stats.faults).toMatchObject({ recover: 1, decommission: 2 });
});

it("a shard that is lost right after a move comes back from the former member's copy", async () => {
  const { violations, stats } = await simulate(optionsOf(584, { minutes: [0.05], nodes: [3] }));
  expect(violations).toEqual([]);
  expect(stats.faults).toMatchObject({ lostShard: 1 });
});

it("a commit whose record was only on the lost nodes counts as lost", async () => {
  const { violations, stats } = await simulate(optionsOf(989, { minutes: [0.05], nodes: [3] }));
  expect(violations).toEqual([]);
  expect(stats.faults).toMatchObject({ recover: 1 });
});

it("root is recovered on a survivor whose peer was started for a move, and has stored nothing", async () => {
  const { violations, stats } = await simulate(optionsOf(1910, { minutes: [0.05], nodes: [3] }));
  expect(violations).toEqual([]);
  expect(stats.faults).toMatchObject({ lostShard: 1 });
});
