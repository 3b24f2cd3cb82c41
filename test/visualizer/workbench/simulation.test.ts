// @module-tag users-xstate
/** What a click does in `quorate inspect FILE`. Source: docs/guides/INSPECTOR.md, "Try a file". */
import { expect, it } from "vitest";
import { assign, createMachine, spawnChild } from "xstate";
import { plainText } from "#visualizer/application/plain-text";
import { type SavedSimulation, Simulation } from "#visualizer/workbench/simulation";
import { viewOf } from "#visualizer/workbench/view";
import { defineModel } from "#coverage/model";

const simulate = (config: object, saved: SavedSimulation | null = null) =>
  new Simulation(defineModel(createMachine(config as never)), saved);
const labels = (simulation: Simulation) => viewOf(simulation).steps.map(({ label }) => label);
const never = () => false;

it("a click overrides the guards that stand before its transition, and its own", () => {
  const go = [{ guard: "first", target: "b" }, { guard: never, target: "c" }, { target: "d" }];
  const simulation = simulate({ initial: "a", states: { a: { on: { go } }, b: {}, c: {}, d: {} } });
  simulation.answer("first", "true");
  simulation.takeTransition(["a|go|1"]);
  expect(labels(simulation)).toEqual(["start", "go unless first if never"]);
  expect(() => simulation.takeTransition(["a|go|0"])).toThrow("starts in a, which is not active");
  simulation.back(0);
  simulation.takeTransition(["a|go|2"]);
  expect(simulation.saved.states).toEqual(["d"]);
});

it("a click reaches eventless transitions and later timers", () => {
  const simulation = simulate({
    initial: "choice",
    states: {
      choice: { always: [{ guard: never, target: "a" }, "end"] },
      a: { after: { 10: { actions: "tick" }, 50: "end" } },
      end: {},
    },
  });
  expect(simulation.saved.states).toEqual(["end"]);
  simulation.takeTransition(["choice||0"]);
  simulation.takeTransition(["a|xstate.after.50.(machine).a|0"]);
  expect(labels(simulation)).toEqual(["start if never", "after 10 ms", "after 40 ms"]);
});

it("names a child that was spawned without an id, and a long wait, as the chart does", () => {
  const machine = createMachine({ entry: spawnChild("audit"), after: { 1_800_000: { actions: "remind" } } });
  const simulation = new Simulation(defineModel(machine.provide({ actors: { audit: createMachine({}) } })), null);
  expect(new Set(viewOf(simulation).inputs.map(({ name }) => name))).toEqual(new Set(["audit", "30 min"]));
});

it("a step that throws, or has an invalid payload, is refused and changes nothing", () => {
  const actions = assign({ size: ({ event }) => event["list"].length });
  const simulation = simulate({ on: { add: { actions } } });
  expect(() => simulation.applyInput("add", "")).toThrow("the actor would fail");
  expect(() => simulation.applyInput("add", "{")).toThrow("as JSON");
  simulation.applyInput("add", '{ "list": [1] }');
  expect(viewOf(simulation)).toMatchObject({ context: { size: 1 }, steps: { length: 2 } });
});

it("a machine that needs an input starts once it has one", () => {
  const simulation = simulate({ context: ({ input }: { input: { id: number } }) => ({ id: input.id }) });
  expect(viewOf(simulation).notice).toContain("does not start");
  simulation.restart('{ "id": 4 }');
  expect(viewOf(simulation)).toMatchObject({ context: { id: 4 }, notice: "" });
});

it("after an edit the state is kept through a renamed event, and given up if it is gone", () => {
  const chart = (event: string, last: string) => ({
    initial: "a",
    states: { a: { on: { go: "b" } }, b: { on: { [event]: last } }, [last]: {} },
  });
  const first = simulate(chart("on", "c"));
  for (const label of ["go", "on"]) first.applyInput(label, "");
  expect(labels(simulate(chart("renamed", "c"), first.saved))).toEqual(["start", "go", "renamed"]);
  const without = simulate(chart("renamed", "d"), first.saved);
  expect([without.saved.states, without.notice]).toEqual([["b"], expect.stringContaining("does not lead to c")]);
});

it("a proposal is JSON that the payload field takes, and names what JSON cannot express", () => {
  const machine = createMachine({
    context: { seen: undefined as unknown, none: null },
    invoke: { id: "load", src: "load", onError: { actions: assign({ seen: ({ event }) => event.error }) } },
    on: { add: { actions: assign({ seen: ({ event }) => event["item"] }) } },
  });
  const simulation = new Simulation(
    defineModel(machine, {
      events: { add: { one: { item: { id: "a" }, at: new Date(0) } } },
      outcomes: { load: { down: { error: new Error("503") } } },
    } as never),
    null,
  );
  const { inputs, context } = viewOf(simulation);
  expect(plainText(context)).toBe('{"seen":undefined,"none":null}');
  expect(inputs.find(({ kind }) => kind === "reject")).toMatchObject({ payload: '"503"', beyondJson: "" });
  const { label, payload, beyondJson } = inputs.find(({ name }) => name === "add")!;
  expect(beyondJson).toMatch(/^at: new Date\(/);
  simulation.applyInput(label, payload);
  expect(viewOf(simulation).context["seen"]).toEqual({ id: "a" });
});
