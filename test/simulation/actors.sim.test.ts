/** The workload `actors`. test/planted/plants/actors.ts has the bugs that it must catch. */
import { expect, it } from "vitest";
import { runAlone } from "./alone.ts";

it("a worker whose session cannot open during a blackout tries again", async () => {
  const workloads = ["keys", "locks", "actors", "handoff"] as const;
  expect((await runAlone("actors", { seed: 68, minutes: 0.05, workloads })).violations).toEqual([]);
});
