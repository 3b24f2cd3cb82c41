/** The slow world and its checkers. Each known fault must still show, so that its excuse cannot outlast its fix. */
import { expect, it, vi } from "vitest";
import { optionsOf } from "#api/simulation-seed";
import { Tally } from "#cli/simulate/totals";
import { AccessControl } from "#services/node/access-control";
import { type KnownFault, knownFaults } from "#simulation/checkers/known-faults";
import { Ledger } from "#simulation/checkers/ledger";
import { type FaultKind, faultKinds, isWorldKind } from "#simulation/faults";
import { planRun } from "#simulation/workload-plan";
import { sized } from "#test/support/short-run";
import { runAlone } from "./alone.ts";

/** Each fault has its procedure, the first seed of its search, and the checkers that must report it. */
const cases: Record<KnownFault, readonly [FaultKind, number, readonly string[]]> = {
  fullLink: ["fullLink", 1, ["load"]],
};

it.each(Object.keys(cases) as KnownFault[])("seeds report the expected failure %s", async (fault) => {
  const [kind, first, judges] = cases[fault];
  const reporting = new Set<string>();
  const tally = new Tally();
  for (let seed = first; seed < first + 20 && reporting.size < judges.length; seed += 1) {
    const result = await runAlone("load", { seed, minutes: 0.1, nemesis: [kind] });
    expect(result.violations).toEqual([]);
    for (const one of result.expectedFailures) if (one.fault === fault) reporting.add(one.judge);
    tally.add({ ...result, nodes: 3 });
  }
  expect([...reporting].sort()).toEqual(judges);
  expect(tally.table()).toContain(knownFaults[fault]);
});

it.each(Array.from({ length: sized(1, 30) }, (_, index) => index + 1))(
  "seed %i serves a surge without an election",
  async (seed) => {
    const { violations, expectedFailures, counts } = await runAlone("load", { seed, nemesis: ["surge"] });
    expect([violations, expectedFailures, counts["surge"]]).toEqual([[], [], 1]);
  },
);

it.each(Array.from({ length: sized(2, 30) }, (_, index) => index + 1))("seed %i serves a hot key", async (seed) => {
  const { violations, expectedFailures, counts } = await runAlone("load", { seed, minutes: 0.1, nemesis: ["hotKey"] });
  expect([violations, expectedFailures, counts["hotKey"]]).toEqual([[], [], 1]);
});

it("a collapse that is not that of large writes is a violation", async () => {
  vi.spyOn(AccessControl.prototype, "forbids").mockImplementation((_, { key }) =>
    /^load\/\d{3}/.test(key) ? "refused" : null,
  );
  const { violations } = await runAlone("load", { seed: 1, nemesis: ["surge"], stopAtFirst: true });
  expect(violations[0]?.what).toMatch(/^collapse:/);
});

it("a write that a member still lacks after an election is a violation", async () => {
  const { stored } = Ledger.prototype;
  vi.spyOn(Ledger.prototype, "stored").mockImplementation(function (this: Ledger, node, ensemble, object) {
    if (node !== "n3" || object.key !== "unread/1") stored.call(this, node, ensemble, object);
  });
  const { violations } = await runAlone("load", { seed: 1, nemesis: ["crowd"] });
  expect(violations.map(({ judge }) => judge)).toEqual(expect.arrayContaining(["health", "convergence"]));
});

it("a run with its own faults, settings or schedule gets no slow world, unless it asks for one", () => {
  const flags = { minutes: [0.05], nodes: [3] };
  const countSlow = (nemesis?: readonly FaultKind[], mayDraw = true): number =>
    Array.from({ length: 30 }, (_, seed) =>
      planRun(optionsOf(seed, { ...flags, ...(nemesis && { nemesis }) }, mayDraw)),
    ).filter(
      ({ setup, faults }) =>
        (setup.connections ?? setup.checksReplicas) !== undefined || faults.some(({ kind }) => isWorldKind(kind)),
    ).length;
  expect([countSlow(faultKinds), countSlow(undefined, false)]).toEqual([0, 0]);
  expect(Math.min(countSlow(), countSlow(["slowLink"]))).toBeGreaterThan(10);
});
