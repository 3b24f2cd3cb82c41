/** The workload `operator` excuses only the writes that came after the backup. */
import { expect, it, vi } from "vitest";
import { optionsOf } from "#api/simulation-seed";
import { SortedSpool } from "#services/backup/sorted-spool";
import { simulate } from "#simulation/run";
import { runAlone } from "./alone.ts";

it("a backup that leaves entries out is caught, in a seed that passes without that bug", async () => {
  const run = () => runAlone("operator", { seed: 1, store: "placed", nemesis: ["restore"] });
  const sound = await run();
  expect(sound.violations).toEqual([]);
  expect(sound.counts["lostKeys"]).toBeGreaterThan(0);
  vi.spyOn(SortedSpool.prototype, "set").mockReturnValue();
  expect((await run()).violations[0]).toMatchObject({ judge: "durability", what: expect.stringMatching(/is lost$/) });
});

it("a removal that a left-out copy blocks ends after the remedy that its error names", async () => {
  const { violations, stats } = await simulate(optionsOf(230, { minutes: [0.05], nodes: [3] }));
  expect(violations).toEqual([]);
  expect(stats.faults).toMatchObject({ recover: 1, decommission: 2 });
});

it("a restore that leaves out entries of a lost shard is caught, in a seed that passes without that bug", async () => {
  const run = () => runAlone("operator", { seed: 1, store: "keyspace", nemesis: ["lostShard"] });
  const sound = await run();
  expect(sound.violations).toEqual([]);
  expect(sound.counts["lostKeys"]).toBeGreaterThan(0);
  vi.spyOn(SortedSpool.prototype, "set").mockReturnValue();
  expect((await run()).violations[0]).toMatchObject({ judge: "durability", what: expect.stringMatching(/is lost$/) });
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
