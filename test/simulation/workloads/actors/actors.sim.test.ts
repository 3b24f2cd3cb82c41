/** The workload `actors`. test/verification/planted/plants/actors.ts has the bugs that it must catch. */
import { expect, it } from "vitest";
import { simulate } from "#simulation/run";
import { optionsOf } from "#api/simulation-seed";
import { runAlone } from "../../alone.ts";

it("a worker whose session cannot open during a blackout tries again", async () => {
  const workloads = ["keys", "locks", "actors", "handoff"] as const;
  expect((await runAlone("actors", { seed: 68, minutes: 0.05, workloads })).violations).toEqual([]);
});

it("an acknowledged drop does not return when its worker repeats the commit", async () => {
  expect((await simulate(optionsOf(736_674_953, { minutes: [0.5], nodes: [5] }))).violations).toEqual([]);
});
