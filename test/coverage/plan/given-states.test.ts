/** docs/reference/GENERATED_TESTS.md, "Paths": a plan can start in a given state, and can be the path to one. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { createActor } from "xstate";
import { activeNodes } from "#common/xstate-internals";
import { leafPaths } from "#coverage/engine/chart";
import { defineModel, planTests, type Plan, runPlan } from "#coverage/coverage";
import { machineOf } from "../chart-source.ts";
import { randomMachine, replay } from "../random-machines.ts";

const door = machineOf(`{ context: { locks: 0 }, initial: "shut", states: {
  shut: { on: { lock: "locked", push: "open" } },
  open: { initial: "ajar", states: { ajar: { on: { push: "wide" } }, wide: {}, last: { type: "history" } }, on: { pull: "held" } },
  held: { on: { release: "open.last" } },
  locked: {
    entry: [assign({ locks: ({ context }) => Math.min(context.locks + 1, 3) }), "click"],
    after: { 500: "shut" }, invoke: { src: "reader", onDone: "open" },
  },
  broken: {},
} }`);
const labelsOf = ({ tests }: Plan): string[][] => tests.map(({ steps }) => steps.map(({ label }) => label));

it("a given state has its timers and actors, but its entry actions do not run again", async () => {
  const plan = planTests(defineModel(door), {
    fromState: door.resolveState({ value: "locked", context: { locks: 2 } }),
  });
  for (const { first } of plan.tests) {
    expect(first).toMatchObject({ states: ["locked"], changes: { locks: 2 } });
    expect(first.effects.map(({ type }) => type)).toEqual(["spawn"]);
  }
  const fromLocked = (labels: string): string[][] =>
    labelsOf(planTests(defineModel(door), { fromState: "locked", toState: labels }));
  expect([fromLocked("shut"), fromLocked("open")]).toEqual([[["advance"]], [[expect.stringMatching(/=done$/)]]]);
  expect((await runPlan(plan)).passed).toBe(true);
});

it("a snapshot keeps its history", () => {
  const actor = createActor(door).start();
  for (const type of ["push", "push", "pull"]) actor.send({ type });
  const plan = planTests(defineModel(door), { fromState: actor.getSnapshot(), toState: "open.wide" });
  expect(labelsOf(plan)).toEqual([["release"]]);
});

it("plans the shortest path to a snapshot, and says if there is none", () => {
  const toState = ({ context }: { context: { locks: number } }): boolean => context.locks === 2;
  expect(labelsOf(planTests(defineModel(door), { toState }))).toEqual([["lock", "advance", "lock"]]);
  expect(() => planTests(defineModel(door), { toState: "broken" })).toThrow('no path to "broken"');
});

it("a real actor follows the path to a state, and a plan from there begins in that snapshot", () => {
  let paths = 0;
  fc.assert(
    fc.property(fc.nat(100_000), (seed) => {
      const machine = randomMachine(seed, () => undefined);
      const start = replay(machine, []);
      fc.pre(start.status === "active");
      const plan = planTests(defineModel(machine), { cover: ["states"] });
      const [state] = plan.tests.at(-1)?.steps.at(-1)?.expect.states ?? [];
      fc.pre(state !== undefined);
      const end = replay(machine, planTests(defineModel(machine), { toState: state }).tests[0]?.steps ?? []);
      expect(leafPaths(end.value)).toContain(state);
      if (end.status !== "active") return;
      const isAtRest = (node: { always?: unknown; type: string }): boolean => !node.always && node.type !== "final";
      if (!activeNodes(end).every(isAtRest)) return;
      const { first } = planTests(defineModel(machine), { fromState: end, cover: ["states"] }).tests[0]!;
      expect([first.states.toSorted(), first.changes]).toEqual([leafPaths(end.value).sort(), end.context]);
      paths += 1;
    }),
    { numRuns: 40 },
  );
  expect(paths).toBeGreaterThan(0);
});
