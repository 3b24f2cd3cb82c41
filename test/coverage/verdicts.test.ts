// @module-tag slow
/**
 * docs/reference/FINDINGS.md: a doubt counts only if it touches a finding, and the report says what the search has reached.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { assertEvent, assign, createMachine, fromPromise, sendTo } from "xstate";
import { findFaults } from "#coverage/check/faults";
import { canReject } from "#coverage/check/rejections";
import { withRuleLiterals } from "#coverage/check/rule-literals";
import { findModelIn } from "#coverage/infer/infer-model";
import type { Rules } from "#coverage/engine/model";
import { VariableFlow } from "#coverage/project/variable-flow";

// oxlint-disable-next-line typescript/no-explicit-any -- the charts of these tests are untyped
type Args = any;

function search(config: object, given: object = {}, rules: Rules = {}) {
  const machine = createMachine({ context: { n: 0 }, ...config }, given);
  const { model, routes } = findModelIn({ text: "" }, machine, { effort: 0.1 }, rules.invariants, {
    ...rules,
    isForFaults: true,
  });
  const result = findFaults(withRuleLiterals(model), { routes, plainSteps: 200 });
  const verdicts = result.faults.map(
    ({ kind, doubts, isAdvisory }) =>
      `${doubts.length === 0 ? "confirmed" : isAdvisory ? "listed" : "possible"} ${kind}`,
  );
  return { ...result, verdicts };
}

const chart = (a: object, b: object = {}, more: object = {}): object => ({ initial: "a", states: { a, b }, ...more });
const isSet = ({ context }: Args): boolean => context.n > 0;
const src = fromPromise(() => fetch("/"));
const todo = ({ event }: Args): never => {
  throw new Error(`replace me ${typeof event}`);
};
class Gone extends Error {
  status = 410;
}

it.each<[string, (args: Args) => unknown, boolean]>([
  ["a method", async ({ input }) => input.client.load(), true],
  ["a branch", async ({ input }) => input.cached ?? input.client.load(), true],
  ["a request", async ({ input }) => input.api.get("/"), true],
  ["a lookup", async ({ input }) => input.prices.get("tea"), false],
  ["a list's method", async ({ input }) => input.items.map(String), false],
  ["a global", async ({ input }) => JSON.stringify(input), false],
  ["a formatter", async ({ input }) => new Intl.NumberFormat().format(input), false],
  ["a pure helper", async (args) => isSet(args), false],
  ["an observable", async ({ input: rx }) => await rx.lastValueFrom(rx.source), true],
  ["a caught observable", async ({ input: rx }) => await rx.lastValueFrom(rx.source.pipe(rx.catchError(rx.of))), false],
  ["a caught call", async ({ input }) => input.client.load().catch(String), false],
])("whether a returned call can reject: %s", (_, run, expected) => {
  expect(canReject(run)).toBe(expected);
});

describe("an environment variable", () => {
  const limit = (): number => 1;
  const usesLimit = (): number => limit();
  it.each<[string, string, unknown[], boolean]>([
    ["in an actor", "setup({ actors: { a: fromPromise(() => fetch(process.env.X)) } })", [], false],
    [
      "in an actor's client",
      "const api = connect(process.env.X), a = fromPromise(api.load); createMachine({ invoke: { src: a } })",
      [],
      false,
    ],
    ["in the context", "const { X: n } = process.env; createMachine({ context: { n } })", [], true],
    ["in a call of the load", "function f() { return process.env.X } createMachine({ context: f() })", [], true],
    [
      "in a factory",
      "export function make() { const n = process.env.X; return createMachine({ context: { n } }) }",
      [],
      true,
    ],
    ["in an assigned field", "const all = {}; all.n = process.env['X']; createMachine({ context: all })", [], true],
    ["in a guard that ran", "const limit = () => process.env.X; setup({ guards: { limit } })", [usesLimit], true],
    ["in a guard that did not", "const limit = () => process.env.X; setup({ guards: { limit } })", [isSet], false],
  ])("%s", (_, text, functions, expected) => {
    const dir = mkdtempSync(join(tmpdir(), "quorate-flow-"));
    onTestFinished(() => rmSync(dir, { recursive: true }));
    writeFileSync(join(dir, "a.js"), text);
    expect(new VariableFlow([join(dir, "a.js")]).reaches("X", functions)).toBe(expected);
  });
});

describe("what the application supplies", () => {
  const waiting = chart(
    { on: { go: { target: "b", actions: "act" } } },
    { on: { back: { guard: isSet, target: "a" } } },
  );
  const loading = (more = {}): object => chart({ invoke: { src: "load", onDone: "b", ...more } });
  const onError = { guard: ({ event }: Args) => event.error instanceof Gone, target: "b" };
  const picky = fromPromise(async ({ input }) => {
    if (input) throw new Gone();
  });
  const asserting = assign(({ event }: Args) => (assertEvent(event, "item.added"), {}));
  it.each<[string, object, object, string]>([
    ["an action that throws", waiting, { actions: { act: todo } }, "possible dead-end"],
    ["an empty action", waiting, { actions: { act: () => undefined } }, "possible dead-end"],
    ["an empty assignment", waiting, { actions: { act: assign({}) } }, "possible dead-end"],
    ["a real action", waiting, { actions: { act: () => fetch("/") } }, "confirmed dead-end"],
    ["an assignment that throws", waiting, { actions: { act: assign(todo) } }, "possible crash"],
    [
      "a guard that throws",
      chart({ on: { go: { guard: "todo", target: "b" } } }),
      { guards: { todo } },
      "possible crash",
    ],
    ["an actor that throws", loading(), { actors: { load: fromPromise(async () => todo({})) } }, "possible rejection"],
    ["a real actor", loading(), { actors: { load: src } }, "confirmed rejection"],
    ["an actor's own error", loading({ onError }), { actors: { load: picky } }, "possible rejection"],
    ["any error", loading({ onError }), { actors: { load: src } }, "confirmed rejection"],
    ["a type for a wildcard", { on: { "item.*": { actions: asserting } } }, {}, "possible crash"],
    ["any type for it", { on: { "item.*": { actions: sendTo("gone", { type: "x" }) } } }, {}, "confirmed crash"],
  ])("%s", (_, config, given, verdict) => {
    expect(search(config, given).verdicts).toEqual([verdict]);
  });

  it("confirms a broken rule beside an empty action that stands for an effect", () => {
    const config = chart({ on: { go: { target: "b", actions: ["notify", assign({ n: 1 })] } } });
    const invariants = { zero: ({ context }: Args) => context.n === 0 };
    expect(search(config, { actions: { notify: () => undefined } }, { invariants }).verdicts).toEqual([
      "confirmed invariant",
    ]);
  });
});

describe("an assignment that reads the outside", () => {
  const outside = (): number => process.pid;
  const isZero = ({ context }: Args): boolean => context.n === 0;
  it.each<[string, unknown[], (now: Args) => boolean, string]>([
    ["into another field", [assign({ n: 1, id: outside })], isZero, "confirmed"],
    ["into the rule's field", [assign({ n: outside })], isZero, "possible"],
    [
      "by way of another",
      [assign({ id: outside }), assign(({ context }: Args) => ({ n: context.id }))],
      isZero,
      "possible",
    ],
    ["into the field of a rule's helper", [assign({ n: outside })], (now) => isZero(now), "possible"],
  ])("%s", (_, actions, rule, certainty) => {
    expect(search({ on: { go: { actions } } }, {}, { invariants: { rule } }).verdicts).toEqual([
      `${certainty} invariant`,
    ]);
  });
});

describe("a stuck state in a busy machine", () => {
  const failing = { invoke: { src, onDone: "b", onError: {} } };
  const barred = { on: { go: { guard: isSet, target: "b" } } };
  const tick = { actions: assign({ ticks: ({ context }: Args) => (context.ticks ?? 0) + 1 }) };
  const beside = (flow: object, on: object): object => ({ type: "parallel", states: { flow, other: { on } } });
  it.each<[string, object, boolean]>([
    ["a counter at the root", chart(failing, {}, { on: { tick } }), true],
    ["the promise of its parent", chart({ ...failing, initial: "c", states: { c: {} } }, {}, { on: { tick } }), true],
    ["a region", beside(chart(failing), { tick }), true],
    ["a guard that stays false", beside(chart(barred), { tick }), true],
    ["a way out at the root", chart(failing, {}, { on: { tick, reset: ".b" } }), false],
    ["a region that opens the guard", beside(chart(barred), { set: { actions: assign({ n: 1 }) } }), false],
    ["a region that leads out", beside(chart(failing, { id: "b" }), { leave: "#b" }), false],
    ["a timeout", chart({ ...failing, after: { 5: "b" } }, {}, { on: { tick } }), false],
    ["a state that only an error ends", chart({ invoke: { src, onError: "b" } }, {}, { on: { tick } }), false],
  ])("%s", (_, config, isStuck) => {
    expect(search(config).verdicts).toEqual(isStuck ? ["listed dead-end"] : []);
  });
});

it.each<[string, (before: Args, event: Args, after: Args) => boolean, RegExp?]>([
  [
    "a misspelt event",
    (_, event, after) => event.type !== "goo" || !isSet(after),
    /no state handles; did you mean "go"/,
  ],
  ["an event that never comes", (_, { type }) => !["xstate.done.actor.x"].includes(type), /no step had/],
  ["an implication", (before, _, after) => !isSet(before) || after.matches("a"), /never held.*after.matches/],
  ["a choice", (before, _, after) => (isSet(before) ? after.matches("a") : true), /never held/],
  ["a condition that holds", (_, event, after) => event.type !== "go" || after.matches("b")],
  ["no condition", (_, __, after) => !isSet(after)],
])("a rule that tests nothing: %s", (_, rule, message) => {
  const { faults } = search(chart({ on: { go: "b" } }), {}, { stepInvariants: { rule } });
  expect(faults).toMatchObject(message ? [{ kind: "idle-rule", message: expect.stringMatching(message) }] : []);
});

describe("what is reached", () => {
  it("names the guard in the way", () => {
    const { reach } = search(chart({ on: { go: { guard: isSet, target: "b" } } }));
    expect(reach).toEqual({ reached: 1, total: 2, obstacles: ["the guard of a --go--> b [isSet] never passed"] });
  });

  it("solves each guard of a table", () => {
    const names = Array.from({ length: 9 }, (_, at) => `tool${at}x`);
    const pick = names.map((name) => ({ guard: ({ event }: Args) => event.tool === name, target: name }));
    const states = { a: { on: { pick } }, ...Object.fromEntries(names.map((name) => [name, {}])) };
    expect(search({ initial: "a", states }).reach.reached).toBe(10);
  });

  const isGone = (error: unknown): boolean => error instanceof Gone;
  it.each<[string, (args: Args) => boolean]>([
    ["a class", ({ event }) => event.error instanceof Gone],
    ["a built-in class", ({ event }) => event.error instanceof TypeError],
    [
      "a class of the platform",
      ({ event }) => event.error instanceof DOMException && event.error.name === "AbortError",
    ],
    ["a helper and a field", ({ event }) => isGone(event.error) && event.error.status === 410],
  ])("satisfies instanceof: %s", (_, guard) => {
    const choice = [
      { guard, target: "b" },
      { target: "a", reenter: true },
    ];
    for (const a of [{ invoke: { src, onError: choice } }, { on: { failed: choice } }])
      expect(search(chart(a)).reach.reached).toBe(2);
  });
});

describe("the class of a made-up error", () => {
  const throwsGone = fromPromise(async ({ input }) => {
    if (input) throw new Gone();
  });
  const store = assign({ n: ({ event }: Args) => Number(event.error instanceof Gone) });
  const rethrow = assign(({ event }: Args) => {
    if (event.error instanceof Gone) return { n: 1 };
    throw event.error;
  });
  it.each([
    ["dead-end", store],
    ["rejection", rethrow],
  ])("confirms a %s only if the actor can fail in other ways than its own throws", (kind, actions) => {
    const retrying = { on: { retry: { guard: isSet, target: "a" } } };
    const verdictsWith = (logic: object) =>
      search(
        chart(
          { invoke: { src: logic, onDone: { target: "a", reenter: true }, onError: { target: "b", actions } } },
          retrying,
        ),
      ).verdicts;
    expect(verdictsWith(throwsGone)).toEqual([`possible ${kind}`]);
    expect(verdictsWith(src)).toEqual([`confirmed ${kind}`]);
  });
});
