/** docs/reference/FINDINGS.md, "How far it searches": large states end the search early, and the report says so. */
import { expect, it } from "vitest";
import { assign, createMachine } from "xstate";
import { findModelIn } from "#coverage/infer/infer-model";
import { searchFaults } from "#coverage/check/search";
import { sequenceOf } from "#coverage/check/sequences";
import { defineModel } from "#coverage/engine/define-model";
import { type AnyModel } from "#coverage/engine/model";

// oxlint-disable-next-line typescript/no-explicit-any -- the charts of these tests are untyped
type Args = any;
type Grow = (data: Args, args: Args) => unknown;

const cut = expect.stringContaining("the states are large");
const numbers = (length: number): number[] => Array.from({ length }, (_, at) => at);
const withContext: Grow = (past, { context }) => [...past, context];
const child = createMachine({});

function chart(data: unknown, grow: Grow, crashAt = -1) {
  const actions = assign((args: Args) => {
    if (args.context.n === crashAt) throw new Error("full");
    return { n: args.context.n + 1, data: grow(args.context.data, args) };
  });
  return createMachine({ context: { n: 0, data }, on: { add: { actions } } } as object);
}

function search(machine: Args, plainSize: number, options: Partial<AnyModel> = {}) {
  return searchFaults(defineModel(machine, { events: { add: { default: {} } }, ...options } as never), {
    plainSteps: 200,
    plainSize,
  });
}

it.each<[string, unknown, Grow]>([
  ["a history of contexts", [], withContext],
  ["a history of lists", [[]], (past) => [...past, [...past.at(-1), {}]]],
  ["a linked history", null, (_, { context }) => context],
  ["a growing text", "", (text) => text + "x".repeat(500)],
  ["a doubling text", "x", (text) => (text.length < 2 ** 20 ? text + text : text)],
  ["a map of sets", new Map(), (map) => new Map(map).set(map.size, new Set(numbers(map.size)))],
  ["bytes", new Uint8Array(), ({ length }) => new Uint8Array(length + 20)],
  ["a large constant", numbers(1000), (data) => data],
  ["children", null, (_, { context, spawn }) => void spawn(child, { id: `child${context.n}` })],
])("stops early and repeatably for %s", (_, data, grow) => {
  const { rules, faults } = search(chart(data, grow), 20_000);
  expect(rules.gaps).toContainEqual(cut);
  expect(rules.states).toBeLessThan(150);
  expect(faults).toEqual([]);
  expect(search(chart(data, grow), 20_000).rules).toEqual(rules);
});

it("charges nothing for small states", () => {
  const { rules, faults } = search(
    chart(numbers(200), (data) => data, 10),
    1,
  );
  expect(faults).toMatchObject([{ kind: "crash", doubts: [] }]);
  expect(rules.gaps).not.toContainEqual(cut);
});

it("searches longer for a rule, and does not call a cut search exhaustive", () => {
  const invariants = { few: ({ context }: Args) => context.n < 10, sane: ({ context }: Args) => context.n >= 0 };
  const { rules } = search(
    chart(numbers(3000), (data) => data),
    1,
    { invariants, limits: { states: 50 } },
  );
  expect(rules).toMatchObject({ violations: [{ invariant: "few" }], unbroken: ["sane"], exhaustive: false });
  expect(rules.gaps).toContainEqual(cut);
});

it("limits the search for a goal, and confirms nothing from its cut", () => {
  let steps = 0;
  const machine = chart(numbers(3000), (data) => ((steps += 1), data));
  const alwaysReachable = { far: ({ context }: Args) => context.n > 1e6 };
  const { faults } = search(machine, 1, { alwaysReachable, limits: { states: 20, steps: 1000 } });
  expect(faults.filter(({ doubts }) => doubts.length === 0)).toEqual([]);
  expect(steps).toBeLessThan(200);
});

it("prints a crash in a history of contexts without unfolding every path", () => {
  const [fault] = search(chart([], withContext, 19), 20_000).faults;
  const { steps, context } = sequenceOf(fault?.test ?? expect.unreachable(), new Map());
  expect(steps).toHaveLength(20);
  expect(context.length).toBeLessThan(500_000);
});

it("the search for payloads leaves a doubling text", () => {
  let longest = 0;
  const double: Grow = (text) => {
    longest = Math.max(longest, text.length);
    return text.length < 2 ** 23 ? text + text : text;
  };
  findModelIn({ text: "" }, chart("x", double));
  expect(longest).toBeLessThan(2 ** 23);
});
