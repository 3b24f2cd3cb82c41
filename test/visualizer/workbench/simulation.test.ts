// @module-tag users-xstate
/** What a click does in `quorate inspect FILE`. Source: docs/guides/INSPECTOR.md, "Try a file". */
import fc from "fast-check";
import { expect, it } from "vitest";
import { assign, createMachine, fromPromise, spawnChild } from "xstate";
import { plainText } from "#visualizer/application/plain-text";
import { type SavedSimulation, Simulation } from "#visualizer/workbench/simulation";
import { viewOf } from "#visualizer/workbench/view";
import { defineModel } from "#coverage/engine/define-model";

const simulate = (config: object, saved: SavedSimulation | null = null) =>
  new Simulation(defineModel(createMachine(config as never)), saved);
const labels = (simulation: Simulation) => viewOf(simulation).steps.map(({ label }) => label);
const statesOf = (simulation: Simulation) => viewOf(simulation).steps.at(-1)?.states;
const never = () => false;

it("a click overrides the guards that stand before its transition, and its own", () => {
  const go = [{ guard: "first", target: "b" }, { guard: never, target: "c" }, { target: "d" }];
  const simulation = simulate({ initial: "a", states: { a: { on: { go } }, b: {}, c: {}, d: {} } });
  simulation.answer("first", "true");
  simulation.takeTransition(["a|go|1"]);
  expect(labels(simulation)).toEqual(["start", "go unless first if never"]);
  expect(() => simulation.takeTransition(["a|go|0"])).toThrow("starts in a, which is not active");
  simulation.remove(1, 1);
  simulation.takeTransition(["a|go|2"]);
  expect(statesOf(simulation)).toEqual(["d"]);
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
  expect(statesOf(simulation)).toEqual(["end"]);
  simulation.takeTransition(["choice||0"]);
  simulation.takeTransition(["a|xstate.after.50.(machine).a|0"]);
  expect(labels(simulation)).toEqual(["start if never", "after 10 ms", "after 50 ms"]);
});

it("names a child that was spawned without an id, and a long wait, as the chart does", () => {
  const machine = createMachine({ entry: spawnChild("audit"), after: { 1_800_000: { actions: "remind" } } });
  const simulation = new Simulation(defineModel(machine.provide({ actors: { audit: createMachine({}) } })), null);
  expect(new Set(viewOf(simulation).inputs.map(({ name }) => name))).toEqual(new Set(["audit", "30 min"]));
});

it("names a delay as the chart does, although a part of it has passed", () => {
  const simulation = simulate({ id: "m", after: { 5000: { actions: "remind" }, 8000: { actions: "expire" } } });
  simulation.takeTransition(["|xstate.after.8000.m|0"]);
  expect(labels(simulation)).toEqual(["start", "after 5000 ms", "after 8000 ms"]);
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
  simulation.restart("");
  expect([viewOf(simulation).context, labels(simulation)]).toEqual([{ id: 4 }, ['start {"id":4}']]);
});

it("the model's own input, when typed, replaces an earlier one", () => {
  const simulation = new Simulation(defineModel(createMachine({}), { input: { tier: "basic", n: 1 } }), null);
  simulation.restart('{ "tier": "gold" }');
  simulation.restart('{ "n": 1, "tier": "basic" }');
  expect([simulation.inputJson, simulation.input]).toEqual(["", { tier: "basic", n: 1 }]);
});

it("an edit that removes a timer says so", () => {
  const before = simulate({ after: { 5: { actions: "tick" } } });
  before.applyInput("advance", "");
  expect(simulate({}, before.saved).notice).toContain("Step 1 is not possible: the timer “after 5 ms” does not run.");
});

it("a click on a transition takes the typed payload, and a timer refuses one", () => {
  const add = { actions: assign({ item: ({ event }) => event["item"] }) };
  const simulation = simulate({ id: "m", on: { add }, after: { 5: { actions: "tick" } } });
  simulation.takeTransition(["|add|0"], '{"item":"mine"}');
  expect(viewOf(simulation).context).toEqual({ item: "mine" });
  expect(() => simulation.takeTransition(["|xstate.after.5.m|0"], "{}")).toThrow("a timer takes no payload");
  expect(() => simulation.applyInput("add", '{"type":"remove"}')).toThrow("but the chosen event is add");
});

it("a wildcard gets the typed event", () => {
  const simulation = simulate({ on: { "mouse.*": { actions: assign({ got: ({ event }) => event.type }) } } });
  simulation.applyInput(viewOf(simulation).inputs[0]!.label, '{"type":"mouse.down"}');
  expect([viewOf(simulation).context, labels(simulation)]).toEqual([{ got: "mouse.down" }, ["start", "mouse.down"]]);
});

it("drawn edits keep the user's steps, and undoing them brings the whole path back", () => {
  const [events, names] = [
    ["x", "y", "z"],
    ["a", "b", "c"],
  ];
  const target = fc.constantFrom(...names);
  const table = (cell: fc.Arbitrary<string>) => fc.array(cell, { minLength: 9, maxLength: 9 });
  const transitionOf = (cell: string) =>
    ({ refused: { guard: never }, throws: { actions: assign(() => JSON.parse("{")) }, gone: undefined })[cell];
  const chartOf = (cells: readonly string[]) => ({
    initial: "a",
    states: Object.fromEntries(
      names.map((name, row) => {
        const own = events
          .map((event, at) => [event, cells[3 * row + at]!] as const)
          .filter(([, cell]) => cell !== "gone");
        return [name, { on: Object.fromEntries(own.map(([event, cell]) => [event, transitionOf(cell) ?? cell])) }];
      }),
    ),
  });
  const edits = fc.array(table(fc.oneof(target, fc.constantFrom("refused", "throws", "gone"))), {
    minLength: 1,
    maxLength: 3,
  });
  const steps = fc.array(fc.tuple(fc.constantFrom(...events), fc.constantFrom("", '{"n":1}')), { maxLength: 6 });
  fc.assert(
    fc.property(table(target), steps, edits, (cells, taken, edited) => {
      const first = simulate(chartOf(cells));
      for (const [event, json] of taken) first.applyInput(event, json);
      let { saved } = first;
      for (const other of edited) {
        const next = simulate(chartOf(other), saved);
        const shown = labels(next);
        expect(shown).toEqual(labels(first).slice(0, shown.length));
        expect(next.notice).toMatch(shown.length > taken.length ? /^$/ : `Step ${shown.length} throws: `);
        ({ saved } = next);
      }
      expect(viewOf(simulate(chartOf(cells), saved)).steps).toEqual(viewOf(first).steps);
    }),
    { numRuns: 50 },
  );
});

it("a proposed payload stays when the edited model proposes another, and a new guard refuses it", () => {
  const simulateWith = (least: number, saved: SavedSimulation | null) => {
    const pay = { guard: ({ event }) => event.cents >= least, target: "paid" };
    const machine = createMachine({ initial: "open", states: { open: { on: { pay } }, paid: {} } });
    return new Simulation(defineModel(machine, { events: { pay: { enough: { cents: least } } } } as never), saved);
  };
  const first = simulateWith(5, null);
  first.applyInput("pay:enough", "");
  const stricter = simulateWith(9, first.saved);
  expect(viewOf(stricter).steps[1]).toMatchObject({
    label: 'pay {"cents":5}',
    outcome: expect.stringContaining("refused by"),
  });
  expect(labels(simulateWith(5, stricter.saved))).toEqual(["start", 'pay {"cents":5}']);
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

const loading = (id: string, state: string) => ({
  id,
  initial: "idle",
  states: {
    idle: { on: { go: state } },
    [state]: { invoke: { src: fromPromise(async () => 1), onDone: "ready" } },
    ready: { on: { again: "idle" } },
  },
});
function walked(config: object, ...names: string[]): Simulation {
  const simulation = simulate(config);
  for (const name of names) simulation.applyInput(name, "");
  return simulation;
}

it("the step of an actor without an id survives the renaming of its state, and of the machine", () => {
  const { saved } = walked(loading("fetcher", "loading"), "go", "loading=done", "again");
  for (const [id, state] of [
    ["fetcher", "busy"],
    ["getter", "loading"],
  ] as const) {
    const edited = simulate(loading(id, state), saved);
    expect([labels(edited), edited.notice]).toEqual([["start", "go", `${state} done`, "again"], ""]);
  }
});

it("no other actor takes the place of one that does not run, and a click keeps the later steps", () => {
  const shop = (first: string, withCharge = true) => ({
    initial: "cart",
    states: {
      cart: { on: { pay: first } },
      ...(withCharge && { paying: { invoke: { src: "charge", onDone: "paid" } } }),
      shipping: { invoke: { src: "parcel", onDone: withCharge ? "paying" : "paid" } },
      paid: { on: { again: "cart" } },
    },
  });
  const { saved } = walked(shop("paying"), "pay", "charge=done", "again");
  const blocked = [
    { label: "charge done", problem: "is not possible: the actor “charge” does not run" },
    { label: "again", problem: "" },
  ];
  expect(simulate(shop("shipping", false), saved).blocked).toEqual(blocked);
  const edited = simulate(shop("shipping"), saved);
  expect(edited.blocked).toEqual(blocked);
  edited.applyInput("parcel=done", "");
  expect(labels(edited)).toEqual(["start", "pay", "parcel done", "charge done", "again"]);
});

it("no other timer fires in place of a step's own without a notice", () => {
  const timed = (...delays: number[]) => ({ after: Object.fromEntries(delays.map((ms) => [ms, { actions: "tick" }])) });
  const { saved } = walked(timed(50, 90), "advance");
  const after = (...delays: number[]) => simulate(timed(...delays), saved);
  expect(after(90).notice).toContain("Step 1 is not possible: the timer “after 50 ms” does not run");
  expect(after(10, 50, 90).notice).toContain("Step 1 is not possible: the timer “after 10 ms” fires first");
  expect(after(60, 90).notice).toBe("Step 1 was “after 50 ms”, and is “after 60 ms” now.");
  expect([labels(after(50, 70)), after(50, 70).notice]).toEqual([["start", "after 50 ms"], ""]);
});

it("looking at an earlier step and a restart delete nothing, and a new step is inserted at the cursor", () => {
  const add = { actions: assign({ sum: ({ context, event }) => context["sum"] + event["n"] }) };
  const simulation = simulate({ context: { sum: 0 }, on: { add } });
  for (const n of [1, 2, 4]) simulation.applyInput("add", `{"n":${n}}`);
  const whole = labels(simulation);
  simulation.goTo(1);
  expect([viewOf(simulation).context, labels(simulation)]).toEqual([{ sum: 1 }, whole]);
  simulation.restart("");
  simulation.applyInput("add", '{"n":1}');
  expect([simulation.cursor, labels(simulation)]).toEqual([1, whole]);
  simulation.applyInput("add", '{"n":8}');
  simulation.goTo(4);
  expect(viewOf(simulation).context).toEqual({ sum: 15 });
  simulation.remove(2, 1);
  expect([viewOf(simulation).context, labels(simulation)]).toEqual([{ sum: 7 }, whole]);
});

it("a spawned actor keeps its step when that of an earlier one is inserted", () => {
  const job = fromPromise(async () => 1);
  const context = ({ spawn }: { spawn: (logic: unknown) => unknown }) => ({ jobs: [1, 2, 3].map(() => spawn(job)) });
  const simulation = walked({ context }, "actor 2=done");
  simulation.goTo(0);
  simulation.applyInput("actor=done", "");
  expect(labels(simulation)).toEqual(["start", "actor done", "actor 2 done"]);
});

it("a click on a transition never forces a typed payload past its guard", () => {
  const validItem = ({ event }: { event: Record<string, unknown> }) => event["item"] !== "";
  const simulation = simulate({
    initial: "a",
    states: { a: { on: { add: { guard: validItem, target: "b" } } }, b: {} },
  });
  simulation.takeTransition(["a|add|0"], '{"item":""}');
  expect(viewOf(simulation).steps[1]).toMatchObject({ label: 'add {"item":""}', outcome: "refused by [validItem]" });
  simulation.takeTransition(["a|add|0"], '{"item":"x"}');
  expect([statesOf(simulation), simulation.notice]).toEqual([["b"], ""]);
});

it("an event is not refused by the guard of an eventless transition", () => {
  const chartOf = (on: object) => ({
    initial: "a",
    states: { a: { always: { guard: "isFull", target: "b" }, on }, b: {} },
  });
  const refused = walked(chartOf({ add: { guard: "isValid", target: "b" } }), "add");
  const unhandled = simulate(chartOf({}), refused.saved);
  expect([refused, unhandled].map((one) => viewOf(one).steps[1]?.outcome)).toEqual(["refused by [isValid]", "ignored"]);
});
