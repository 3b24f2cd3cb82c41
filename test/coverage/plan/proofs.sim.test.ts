/** docs/reference/GENERATED_TESTS.md, "What is covered": on random machines, `createActor` agrees with every claim of a report. */
import { beforeEach, expect, it, vi } from "vitest";
import { leafPaths, readChart } from "#coverage/engine/chart";
import { defineModel, planTests } from "#coverage/coverage";
import { Proofs } from "#coverage/engine/proofs";
import { RepeatableRandom } from "#coverage/engine/random";
import { sized } from "#test/support/short-run";
import { eventTypes, randomMachine, type RealStep, replay } from "../random-machines.ts";

const seeds = Array.from({ length: sized(200, 3000) }, (_, at) => at + 1);
const moves: RealStep[] = [
  { kind: "advance", ms: 10 },
  ...[...eventTypes, "C.y", "D"].map((type) => ({ kind: "send" as const, event: { type } })),
];

// XState warns when the second of two simultaneous timers finds its actor stopped.
beforeEach(() => void vi.spyOn(console, "warn").mockImplementation(() => undefined));

it("no walk reaches a state or a transition that is called unreachable", () => {
  let claims = 0;
  const wrong = seeds.flatMap((seed) => {
    const reached = new Set<string>();
    const machine = randomMachine(seed, (item) => reached.add(item));
    const random = new RepeatableRandom(seed);
    for (let walk = 0; walk < 10; walk += 1)
      replay(
        machine,
        Array.from({ length: 15 }, () => random.pick(moves)),
      );
    const chart = readChart(machine);
    const proofs = new Proofs(chart);
    const dead = [
      ...chart.states.map(({ path, node }) => [`state ${path}`, proofs.neverEntered(node)] as const),
      ...chart.transitions.map((one) => [`transition ${one.id}`, proofs.neverTaken(one)] as const),
    ].filter(([, proof]) => proof !== undefined);
    claims += dead.length;
    return dead.filter(([item]) => reached.has(item)).map((claim) => `seed ${seed}: ${claim.join(": ")}`);
  });
  expect(wrong).toEqual([]);
  expect(claims).toBeGreaterThan(seeds.length);
});

it("a real actor takes each test's steps, and reaches all that the test covers", () => {
  let tests = 0;
  const wrong = seeds.flatMap((seed) => {
    const reached = new Set<string>();
    const machine = randomMachine(seed, (item) => reached.add(item));
    if (replay(machine, []).status === "error") return [];
    const plan = planTests(defineModel(machine, { limits: { states: 30 } }), { cover: ["states", "transitions"] });
    tests += plan.tests.length;
    return plan.tests.flatMap(({ first, steps, covers }) => {
      reached.clear();
      const isThere =
        String(leafPaths(replay(machine, steps).value)) === String((steps.at(-1)?.expect ?? first).states);
      // After a transition to the empty history of its own parallel parent, XState can be in a state without having run its entry actions.
      const isActiveAfter = (count: number, id: string): boolean =>
        leafPaths(replay(machine, steps.slice(0, count)).value).some((path) => `state ${path}.`.startsWith(`${id}.`));
      const isReached = (id: string): boolean => reached.has(id) || steps.some((_, at) => isActiveAfter(at + 1, id));
      const missed = covers.filter((id) => /^(state|transition) /.test(id) && !isReached(id));
      return [...missed, ...(isThere ? [] : ["the last state"])].map((what) => `seed ${seed}: ${what}`);
    });
  });
  expect(wrong).toEqual([]);
  expect(tests).toBeGreaterThan(seeds.length / 2);
});
