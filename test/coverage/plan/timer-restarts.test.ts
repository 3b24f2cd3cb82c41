/** docs/reference/GENERATED_TESTS.md, "What is covered": a step that restarts a timer has a test of that. */
import { expect, it } from "vitest";
import { chartSut, defineModel, runPlan } from "#coverage/coverage";
import type { KeptTest } from "#coverage/engine/inputs";
import { keptTests, readSuite } from "#coverage/suite/suite";
import { planWithSearch } from "#coverage/check/plan-tests";
import { differences, edited, fileOf, machineOf, write } from "../chart-source.ts";
import { failures } from "../failures.ts";

const chartOf = (state: string): string => `{ initial: "a", states: { a: { ${state} }, b: { on: { back: "a" } } } }`;
const idle = chartOf('after: { 600: "b" }, on: { move: { target: "a", reenter: true } }');
const debounce = chartOf(
  'on: { go: "b", type: { actions: [cancel("t"), raise({ type: "go" }, { id: "t", delay: 600 })] } }',
);
const guarded = (more: string, guard: string): string => `{ context: { text: "", isOn: false }, initial: "a", states: {
  a: { on: {
    type: { actions: [assign({ text: ({ event }) => event.q }), cancel("t"), raise({ type: "go" }, { id: "t", delay: 600 })] },
    enable: { actions: assign({ isOn: true }) },
    go: [{ guard: ({ context }) => ${guard}, target: "b" }${more}],
  } },
  b: { on: { back: "a" } },
} }`;

it.each([
  ["an idle timeout", idle, ", reenter: true", 600],
  ["a named delay", edited(idle, ["600", "patience"]), ", reenter: true", 1000],
  ["a debounce", debounce, 'cancel("t"), ', 600],
  ["a debounce for long texts", guarded("", "context.text.length > 2"), 'cancel("t"), ', 600],
  ["a debounce for one text", guarded("", 'context.text === "open sesame"'), 'cancel("t"), ', 600],
  ["a debounce that another event enables", guarded("", "context.isOn"), 'cancel("t"), ', 600],
  ["a debounce that otherwise stays", guarded(', { target: "a" }', "context.isOn"), 'cancel("t"), ', 600],
])("the lost restart of %s is noticed", async (_, config, part, ms) => {
  const text = write(config);
  expect(failures(text, machineOf(config))).toEqual([]);
  expect(await differences(text, config)).toEqual([]);
  expect(await differences(text, edited(config, [part, ""]))).toEqual([
    ...(config.includes("patience") ? [`changed "move" in a no longer calls after('patience')`] : []),
    `changed the timer of ${ms} ms in a is no longer restarted`,
  ]);
});

it.each([
  [{}, false],
  [{ cover: ["states"] as const }, true],
  [{ maxSteps: 1, cover: ["transitions"] as const }, false],
])("with %o, it is %s that a system which never restarts its timer passes the plan", async (options, passes) => {
  const plan = planWithSearch(defineModel(machineOf(idle)), options);
  const systemOf = (config: string) => chartSut(defineModel(machineOf(config)));
  expect((await runPlan(plan, systemOf(idle))).passed).toBe(true);
  expect((await runPlan(plan, systemOf(edited(idle, [", reenter: true", ""])))).passed).toBe(passes);
});

it("a system that cannot let time pass gets no test of a restart", () => {
  const { tests } = planWithSearch(defineModel(machineOf(idle)), {
    canDo: ({ kind }) => kind !== "advance",
  });
  expect(tests.flatMap(({ steps }) => steps).filter(({ kind }) => kind === "advance")).toEqual([]);
});

it("a new restart needs a test", async () => {
  expect(await differences(write(edited(idle, [", reenter: true", ""])), idle)).toEqual([
    'new no test covers "move" in a when it restarts a timer',
  ]);
});

it.each([idle, debounce])("a regeneration writes the same tests (%#)", (config) => {
  const written = (keep: KeptTest[]): string => fileOf(planWithSearch(defineModel(machineOf(config)), { keep }));
  expect(written(keptTests(readSuite(written([]))))).toBe(written([]));
});
