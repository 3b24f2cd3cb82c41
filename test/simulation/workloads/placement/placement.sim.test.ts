/** docs/operations/PLACEMENT.md in the simulator. */
import { expect, it } from "vitest";
import { optionsOf } from "#api/simulation-seed";
import { type Fault, warmUpMs } from "#simulation/faults";
import type { Setup } from "#simulation/plan";
import { simulate } from "#simulation/run";
import { planRun } from "#simulation/workload-plan";
import { nodeNamesOf } from "#simulation/workloads/draws";
import { roomyBytes } from "#simulation/workloads/placement/roster";
import { sized } from "#test/support/short-run";
import { runAlone } from "../../alone.ts";

const seeds = [...Array.from({ length: sized(4, 100) }, (_, index) => index + 1), 1962];

const movesBySeed = new Map<number, number>();

it.each(seeds)("seed %i ends whole", async (seed) => {
  const { violations, counts } = await runAlone("placement", { seed });
  expect(violations).toEqual([]);
  expect(counts["entries"]).toBeGreaterThanOrEqual(3);
  movesBySeed.set(seed, counts["moves"] ?? 0);
});

it("seeds with memory limits that fill end whole", async () => {
  const nemesis = ["grow", "diskFills", "outage"] as const;
  const fillsMemory = (seed: number): boolean => {
    const { setup, faults } = planRun({ seed, nodes: 3, minutes: 0.03, workloads: ["placement"], nemesis });
    return setup.memoryBytes !== undefined && faults.some(({ kind }) => kind === "diskFills");
  };
  let fills = 0;
  for (let seed = 1, left = sized(3, 30); left > 0; seed++) {
    if (!fillsMemory(seed)) continue;
    left -= 1;
    const { violations, counts } = await runAlone("placement", { seed, nemesis });
    expect(violations, `seed ${seed}`).toEqual([]);
    fills += counts["memoryFills"] ?? 0;
  }
  expect(fills).toBeGreaterThan(0);
});

// Two moves balance a single new node, and none is needed if that node dies first.
it("nine of ten seeds have three moves or more", async () => {
  const moves = [];
  for (const seed of seeds)
    moves.push(movesBySeed.get(seed) ?? (await runAlone("placement", { seed })).counts["moves"] ?? 0);
  expect(moves.filter((count) => count >= 3).length).toBeGreaterThanOrEqual(0.9 * seeds.length);
});

it("twenty nodes die and are replaced in turn, and the cluster ends whole without a command", async () => {
  const { schedule } = await runAlone("placement", { seed: 1 });
  const diskBytes = Object.fromEntries(nodeNamesOf(23).map((name, at) => [name, (1 + (at % 3)) * roomyBytes]));
  const setup = { ...(schedule.setup as Setup), spareNodes: 20, zones: {}, diskBytes };
  const faults = Array.from({ length: 20 }, (_, id): Fault => ({
    id,
    kind: "death",
    atMs: warmUpMs,
    forMs: 0,
    nodes: [],
    amount: 0,
  }));
  const { violations, counts } = await runAlone("placement", { seed: 1, schedule: { setup, faults, operations: [] } });
  expect([violations, counts["death"]]).toEqual([[], 20]);
});

it("the removal of a node that is down ends although its replacement is down too, and the cluster ends whole", async () => {
  const { violations, stats } = await simulate(optionsOf(930, { minutes: [0.05], nodes: [3] }));
  expect(violations).toEqual([]);
  expect(stats.faults).toMatchObject({ decommission: 2 });
});

it("a move needs no room for the deleted values that a dead member still has", async () => {
  const options = optionsOf(41, { minutes: [0.1], nodes: [5], workloads: ["placement", "operator"] });
  expect((await simulate(options)).violations).toEqual([]);
});

it("the planner follows an operator's pause and replica counts", async () => {
  const { violations, counts } = await runAlone("placement", { seed: 1, nemesis: ["placeByHand"] });
  expect([violations, counts["placeByHand"]]).toEqual([[], 1]);
});

it("a move needs no room for the values of a copy that was discarded after a recovery", async () => {
  expect((await simulate(optionsOf(990_080, { minutes: [0.5], nodes: [5] }))).violations).toEqual([]);
});
