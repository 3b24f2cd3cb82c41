/** The slow world and its checkers. */
import { expect, it } from "vitest";
import { optionsOf } from "#api/simulation-seed";
import { type FaultKind, faultKinds, isWorldKind } from "#simulation/faults";
import { simulate } from "#simulation/run";
import { planRun } from "#simulation/workload-plan";
import { sized } from "#test/support/short-run";
import { runAlone } from "../../alone.ts";

const procedures = [
  ["longHang", 2],
  ["shortOutage", 1],
  ["laggard", 14],
  ["fullLink", 1],
] as const;

it.each(procedures)("%s breaks no rule, from seed %i on", async (kind, first) => {
  for (let seed = first; seed < first + sized(1, 20); seed += 1) {
    const { violations, counts } = await runAlone("load", { seed, minutes: 0.1, nemesis: [kind] });
    expect([violations, counts[kind]], `seed ${seed}`).toEqual([[], 1]);
  }
});

it.each(Array.from({ length: sized(1, 30) }, (_, index) => index + 1))(
  "seed %i serves a surge without an election",
  async (seed) => {
    const { violations, counts } = await runAlone("load", { seed, nemesis: ["surge"] });
    expect([violations, counts["surge"]]).toEqual([[], 1]);
  },
);

it.each(Array.from({ length: sized(2, 30) }, (_, index) => index + 1))("seed %i serves a hot key", async (seed) => {
  const { violations, counts } = await runAlone("load", { seed, minutes: 0.1, nemesis: ["hotKey"] });
  expect([violations, counts["hotKey"]]).toEqual([[], 1]);
});

it.each(Array.from({ length: sized(2, 60) }, (_, index) => index + 1))(
  "seed %i hides no change of a hot key in a failover",
  async (seed) => {
    const { violations, counts } = await runAlone("load", { seed, nemesis: ["hotFailover"] });
    expect([violations, counts["hotFailover"]]).toEqual([[], 1]);
  },
);

it.each([
  [930_034, "a lagging winner's handover is lost"],
  [976_396_305, "a lagging winner has copied a part before, over a narrow link"],
  [940_268, "a member catches up from a cold disk"],
  [940_146, "nodes lose their disks while they are leaving"],
])("seed %i breaks no rule, although %s", async (seed) => {
  expect((await simulate(optionsOf(seed, { minutes: [0.5], nodes: [5] }))).violations).toEqual([]);
});

it("a new leader with a cold disk does not read the keys of a large commit that is long complete", async () => {
  const flags = { minutes: [0.5], nodes: [3], workloads: ["load"], nemesis: ["laggard"] } as const;
  expect((await simulate(optionsOf(960_009, flags))).violations).toEqual([]);
});

it("a run with its own faults, settings or schedule gets no slow world, unless it asks for one", () => {
  const flags = { minutes: [0.05], nodes: [3] };
  const countSlow = (nemesis?: readonly FaultKind[], mayDraw = true): number =>
    Array.from({ length: 30 }, (_, seed) =>
      planRun(optionsOf(seed, { ...flags, ...(nemesis && { nemesis }) }, mayDraw)),
    ).filter(
      ({ setup, faults }) =>
        (setup.connections ?? setup.checksReplicas ?? setup.hasDrills) !== undefined ||
        faults.some(({ kind }) => isWorldKind(kind)),
    ).length;
  expect([countSlow(faultKinds), countSlow(undefined, false)]).toEqual([0, 0]);
  expect(Math.min(countSlow(), countSlow(["slowLink"]))).toBeGreaterThan(10);
});
