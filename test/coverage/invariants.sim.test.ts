/** docs/guides/COVERAGE.md, "Invariants": violations are found, shrunk and real, and no report claims too much. */
import { type AnyStateMachine, assign, createMachine } from "xstate";
import { expect, it } from "vitest";
import { defineModel, type ModelOptions } from "#coverage/coverage";
import { planWithSearch } from "#coverage/check/plan-tests";
import { report } from "#coverage/report/report";
import { toJUnit } from "#coverage/report/junit-report";
import { toText } from "#coverage/report/text-report";
import { playedTests } from "#coverage/suite/playback";
import { findModelIn } from "#coverage/infer/infer-model";
import { randomMachine, replay } from "./random-machines.ts";

function check(machine: AnyStateMachine, options: ModelOptions<AnyStateMachine>) {
  const plan = planWithSearch(defineModel(machine, options));
  for (const { invariant, message, test } of plan.invariants!.violations)
    if (message === "returned false")
      expect(options.invariants![invariant]!(replay(machine, test.steps, test.input))).toBe(false);
  return { ...plan.invariants!, plan, text: toText(report(plan)) };
}

const counter = (most: number) =>
  createMachine({
    context: { n: 0, noise: 0 },
    on: {
      up: { actions: assign({ n: ({ context }) => Math.min(context["n"] + 1, most) }) },
      other: { actions: assign({ noise: ({ context }) => (context["noise"] + 1) % 3 }) },
    },
  });

it("solves a payload from the comparison in an invariant, although no guard reads the field", () => {
  const shop = createMachine({
    context: { total: 0 },
    initial: "open",
    states: {
      open: { on: { add: { actions: assign({ total: ({ event }) => event["price"] + 5 }) }, pay: "paying" } },
      paying: { after: { 300: "paid" } },
      paid: {},
    },
  });
  const { text, plan } = check(shop, {
    invariants: { lucky: (now) => !(now.matches("paid") && now.context.total === 4711) },
  });
  expect(text).toContain(
    'invariant "lucky" is violated: it returned false\n  start\n  send { type: "add", price: 4706 }\n  send { type: "pay" }\n  wait 300 ms\n  ends in paid',
  );
  expect(playedTests(plan).at(-1)?.title).toBe("keeps the invariant lucky");
  expect(toJUnit([report(plan)], () => [])).toContain('failures="1"');
});

it.each([{}, { abstract: () => 0 }])("merges no contexts that an invariant tells apart: %o", (options) => {
  const { violations, text } = check(counter(Infinity), {
    ...options,
    invariants: { small: ({ context }) => context.n < 60 },
  });
  expect(violations[0]?.test.steps).toHaveLength(60);
  expect(text).toContain('send { type: "up" } (60 times)');
});

it("solves a payload behind many events that the invariant does not read", () => {
  const flags = Array.from(
    { length: 12 },
    (_, n) => [`flag${n}`, { actions: assign({ [`flag${n}`]: true }) }] as const,
  );
  const set = { actions: assign({ qty: ({ event }) => event["qty"] }) };
  const machine = createMachine({ context: { qty: 1 }, on: { ...Object.fromEntries(flags), set } } as never);
  const { model } = findModelIn(
    { text: "" },
    machine,
    { effort: 0.05 },
    { capped: ({ context }) => context.qty * 10 !== 123_450 },
  );
  expect(JSON.stringify(model.events)).toContain('"qty":12345');
});

it("finds the violations of several invariants, although counters in some keep the search busy", () => {
  const cart = createMachine({
    context: { user: { age: 30 }, items: [] as number[], byId: new Map(), total: 0, tries: 0 },
    on: {
      add: {
        actions: assign(({ context: { items, byId, total }, event: { id, qty } }) => ({
          items: [...items, qty],
          byId: new Map([...byId, [id, qty]]),
          total: total + qty,
        })),
      },
      age: { actions: assign({ user: ({ event }) => ({ age: event["age"] }) }) },
      retry: { actions: assign({ tries: ({ context }) => context["tries"] + 1 }) },
    },
  });
  const { unbroken } = check(cart, {
    invariants: {
      alive: ({ context }) => context.user.age < 1500,
      positive: ({ context }) => context.items.every((qty: number) => qty >= 0),
      noAdmin: ({ context }) => context.byId.get("admin") === undefined,
      few: ({ context }) => context.items.length < 7 || context.byId.size < 5,
      patient: ({ context }) => context.tries <= 12,
    },
  });
  expect(unbroken).toEqual([]);
});

it("takes a throw, and any result but true, for a failure, also at the start", () => {
  const invariants = { throws: ({ context }: never) => context["no"]["field"], waits: async () => true };
  expect(check(counter(1), { invariants } as never).violations).toMatchObject([
    { message: expect.stringMatching(/^threw/), test: { steps: [] } },
    { message: "returned a promise, but it cannot be async" },
  ]);
});

it("refuses a Map of invariants, whose entries it would not see", () => {
  const invariants = new Map([["never", () => false]]);
  expect(() => defineModel(counter(1), { invariants } as never)).toThrow("functions by name");
});

it("calls a search exhaustive only if it has seen every state", () => {
  const invariants = { positive: ({ context }: { context: { n: number } }) => context.n >= 0 };
  expect(check(counter(4), { invariants })).toMatchObject({ exhaustive: true, states: 15, unbroken: ["positive"] });
  expect(check(counter(Infinity), { invariants, abstract: [], limits: { steps: 100 } }).text).toMatch(
    /not exhaustive: \d+ states, breadth-first to a depth of [1-9]/,
  );
  const rare = createMachine({
    context: { n: 0 },
    on: { roll: { actions: assign({ n: () => (Math.random() < 1e-9 ? -1 : 0) }) } },
  });
  expect(check(rare, { invariants, events: {} })).toMatchObject({
    exhaustive: false,
    gaps: [expect.stringContaining("random")],
  });
});

const isOn = (): boolean => process.env["NO_SUCH_VARIABLE"] === "1";
const timed = (ms: number) => ({ after: { [ms]: "late" } });

it.each<[string, object, (now: never) => boolean]>([
  ["the guard", { on: { go: { guard: isOn } } }, () => true],
  ["an assignment", { on: { go: { actions: assign({ on: () => isOn() }) } } }, () => true],
  ['the invariant "holds"', {}, () => !isOn()],
  [
    "starts a timer while another one runs",
    {
      type: "parallel",
      states: {
        a: { initial: "early", states: { early: timed(100), late: {} } },
        b: { initial: "idle", states: { idle: { on: { go: "early" } }, early: timed(50), late: {} } },
      },
    },
    () => true,
  ],
])("does not call a search exhaustive that cannot vary all that a real run can: %s", (gap, config, holds) => {
  expect(check(createMachine(config), { invariants: { holds }, events: {} } as never)).toMatchObject({
    exhaustive: false,
    gaps: [expect.stringContaining(gap)],
  });
});

it("takes a thrown object without a prototype for a failure", () => {
  const odd = (): boolean => {
    throw Object.create(null);
  };
  expect(check(counter(1), { invariants: { odd } }).violations).toMatchObject([{ message: "threw: an object" }]);
});

it("reports a violation behind a stub only if the user has listed the guard", () => {
  const door = createMachine(
    { initial: "shut", states: { shut: { on: { push: { guard: "isFree", target: "open" } } }, open: {} } },
    { guards: { isFree: () => false } },
  );
  const invariants = { shut: ({ value }: { value: unknown }) => value === "shut" };
  expect(check(door, { invariants })).toMatchObject({ violations: [], exhaustive: false });
  expect(toText(report(planWithSearch(defineModel(door, { invariants, outsideGuards: ["isFree"] }))))).toContain(
    'send { type: "push" } if isFree',
  );
});

it("finds only violations that replay, on random machines", () => {
  const machines = Array.from({ length: 40 }, (_, seed) => randomMachine(seed, () => undefined)).filter(
    (one) => replay(one, []).status !== "error",
  );
  const found = machines.flatMap(
    (one) =>
      check(one, { cover: ["states"], limits: { states: 50 }, invariants: { low: ({ context }) => context.n < 2 } })
        .violations,
  );
  expect(found.length).toBeGreaterThan(5);
});

it("refuses an invariant that is no function, and names an unknown option", () => {
  expect(() => defineModel(counter(1), { invariants: () => true } as never)).toThrow(/functions by name/);
  expect(() => defineModel(counter(1), { invariant: 1 } as never)).toThrow(/no option "invariant".*"invariants"/);
  expect(() => defineModel(counter(1), { limits: { depth: 1 } } as never)).toThrow(/"depth"/);
});
