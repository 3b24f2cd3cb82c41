/** The search for payloads learns from the operands of comparisons. No guard in these machines needs a stub. */
import assert from "node:assert";
import { runInThisContext } from "node:vm";
import { and, assign, createMachine, fromPromise, not, or, sendTo } from "xstate";
import { describe, expect, it } from "vitest";
import { findModel } from "#coverage/infer/infer-model";
import { planWithSearch } from "#coverage/check/plan-tests";
import type { SearchedPlan } from "#coverage/plan/plan";
import { literal } from "#coverage/engine/values";
import { instrument, type Hooks } from "#coverage/engine/instrument";

// oxlint-disable-next-line typescript/no-explicit-any -- the machines are untyped, as in a JavaScript project
type Loose = any;

function planOf(config: object, options = {}): SearchedPlan {
  const { model, routes } = findModel(createMachine({ initial: "a", ...config } as never, options) as Loose);
  return planWithSearch(model, { routes });
}

const gaps = ({ coverage }: SearchedPlan) =>
  coverage.items.filter(({ covered }) => !covered).map(({ id }: Loose) => id);
const guarded = (guard: unknown, more = {}, on = {}) => ({
  ...more,
  states: { a: { on: { GO: { guard, target: "b" }, ...on } }, b: {} },
});

const magic = new Uint8Array([0xca, 0xfe, 0x00, 0x07]);
const plans = new Map([["gold-" + "plus", 3]]);
const sameBytes = (one: Uint8Array, other: Uint8Array) =>
  one.length === other.length && one.every((byte, at) => byte === other[at]);

describe("finds every transition, guard result and arm", () => {
  it.each<[string, object]>([
    [
      "text that must contain a part and is then split",
      guarded(({ event }: Loose) => (event.uri.includes("://") ? event.uri.split("://")[1] === "vault" : false)),
      // Without the part, either branch gives false, so no test can depend on this result.
      ['condition a|GO|0 [event.uri.includes("://")] = false'],
    ],
    [
      "an input with two strings whose types are asserted, and then a function",
      guarded(({ context }: Loose) => context.size > 3, {
        context: ({ input: { load, from, to } }: Loose) => {
          assert(typeof from === "string" && typeof to === "string");
          return { size: load(from, to).size };
        },
      }),
    ],
    ["bytes that a helper compares", guarded(({ event }: Loose) => sameBytes(event.header, magic))],
    ["bytes that native code compares", guarded(({ event }: Loose) => Buffer.compare(event.header, magic) === 0)],
    ["single bytes", guarded(({ event }: Loose) => event.apdu[0] === 0x90 && event.apdu[1] === 0x6a)],
    ["a key of a table in the closure", guarded(({ event }: Loose) => plans.has(event.plan))],
    [
      "a table in the payload, with a field of its entry",
      guarded(({ event }: Loose) => event.users.get(event.id)?.role === "owner"),
    ],
    [
      "a set in the input",
      guarded(({ context, event }: Loose) => context.allowed.has(event.id), {
        context: ({ input }: Loose) => ({ allowed: input.allowed }),
      }),
    ],
    [
      "a table whose failed lookup an assignment catches",
      guarded(
        ({ context }: Loose) => context.prefix !== null,
        { context: { prefix: null } },
        {
          LOAD: {
            actions: assign(({ event }: Loose) => {
              try {
                return { prefix: event.prefixes.get(event.plugin) };
              } catch {
                return {};
              }
            }),
          },
        },
      ),
    ],
    ["a pattern", guarded(({ event }: Loose) => /^[A-Z]{2}\d{4}-(x|y)$/.test(event.code))],
    ["a computed number", guarded(({ event }: Loose) => event.cents * 2 + 1 === 777)],
    [
      "a list that must become empty",
      guarded(
        ({ context }: Loose) => context.jobs.length === 0,
        { context: { jobs: Array.from({ length: 7 }, (_, at) => ({ id: at * 11 })) } },
        {
          DONE: {
            actions: assign({
              jobs: ({ context, event }: Loose) => context.jobs.filter(({ id }: Loose) => id !== event.id),
            }),
          },
        },
      ),
    ],
    [
      "a flag that an earlier event has computed",
      guarded(
        ({ context }: Loose) => context.isPaid,
        { context: { isPaid: false } },
        { STATUS: { actions: assign({ isPaid: ({ event }: Loose) => event.status === ["PA", "ID"].join("") }) } },
      ),
    ],
    [
      "an output that must equal the input, with a parent's ref",
      {
        context: ({ input }: Loose) => ({ account: input.account, parent: input.parent }),
        states: {
          a: {
            invoke: {
              src: fromPromise(async () => ({})),
              onDone: [
                { guard: ({ context, event }: Loose) => event.output.signer === context.account, target: "b" },
                "c",
              ],
            },
          },
          b: { entry: sendTo(({ context }: Loose) => context.parent, { type: "SIGNED" }) },
          c: {},
        },
      },
    ],
    [
      "events named input and advance",
      {
        context: ({ input }: Loose) => ({ label: input.label }),
        states: {
          a: { on: { input: { guard: ({ event }: Loose) => event.text === "yes", target: "b" } } },
          b: { on: { advance: "a" }, after: { 10: "c" } },
          c: {},
        },
      },
    ],
    [
      "a result that calls one of several callbacks",
      {
        context: { app: null, error: null },
        states: {
          a: {
            invoke: {
              src: "open",
              onDone: {
                target: "check",
                actions: assign(({ event }: Loose) =>
                  event.output.caseOf({ Right: ({ app }: Loose) => ({ app }), Left: (error: Loose) => ({ error }) }),
                ),
              },
            },
          },
          check: {
            always: [
              { guard: ({ context }: Loose) => context.error !== null, target: "a" },
              { guard: ({ context }: Loose) => context.app === "wallet", target: "b" },
              "c",
            ],
          },
          b: {},
          c: {},
        },
      },
    ],
    [
      "an input that is spread into the context, and asserted",
      {
        context: ({ input }: Loose) => ({ total: 0, ...input }),
        entry: assign(({ context }: Loose) => {
          assert(context.order.kind === "swap");
          return { total: context.prices.of(context.order).cents.toFixed() };
        }),
        states: { a: {} },
      },
    ],
    [
      "parameters that assert their payload",
      {
        states: {
          a: {
            on: {
              GO: {
                target: "b",
                actions: { type: "log", params: ({ event }: Loose) => assert(event.tag === ["e", "rr"].join("")) },
              },
            },
          },
          b: {},
        },
      },
    ],
    [
      "an actor's input that asserts the state of a child",
      {
        context: ({ spawn }: Loose) => ({ form: spawn(createMachine({ context: { token: null } })) }),
        states: {
          a: { on: { GO: "b" } },
          b: {
            invoke: {
              src: "send",
              input: ({ context }: Loose) => assert(context.form.getSnapshot().context.token),
              onDone: "a",
            },
          },
        },
      },
    ],
    [
      "operands that are unreadable after their step, as drafts of immer are",
      guarded(({ event }: Loose) => {
        const { proxy: draft, revoke } = Proxy.revocable([7], {});
        const size = draft.concat(event.n).length;
        revoke();
        return event.n === size;
      }),
    ],
    ["a guard that narrows its event's type", guarded(({ event }: Loose) => event.type === "GO" && event.n > 3)],
    [
      "and, or and not",
      guarded(
        or([
          and([({ event }: Loose) => event.a === 4, not(({ event }: Loose) => event.b === "no")]),
          ({ event }: Loose) => event.c > 9,
        ]),
      ),
    ],
  ])("%s", (_, config, ...[impossible = []]) => {
    const plan = planOf(config);
    expect({ gaps: gaps(plan), stubs: plan.model.outsideGuards }).toEqual({ gaps: impossible, stubs: undefined });
  });
});

it("stubs a guard on a child's state, and guards that the application supplies later, also at the start", () => {
  const child = createMachine({ initial: "idle", states: { idle: {}, ready: {} } });
  const plan = planOf(
    {
      context: ({ spawn }: Loose) => ({ child: spawn(child) }),
      states: {
        a: { always: [{ guard: "check if known", target: "b" }, "c"] },
        b: { on: { GO: { guard: and(["isChildReady", "isMissing"]), target: "c" } } },
        c: {},
      },
    },
    {
      guards: {
        "check if known": () => false,
        isChildReady: ({ context }: Loose) => context.child.getSnapshot().matches("ready"),
      },
    },
  );
  expect(gaps(plan)).toEqual([]);
});

it.each(["++input.sent", "input.sent += 1", "--context.sent"])(
  "stubs a guard on a field that `%s` changes",
  (source) => {
    const machine = createMachine(
      { initial: "a", ...guarded("hasSent", { context: { sent: 0 } }) } as never,
      { guards: { hasSent: ({ context }: Loose) => context.sent !== 0 } } as never,
    );
    const { model, routes } = findModel(machine, { source });
    expect({ gaps: gaps(planWithSearch(model, { routes })), stubs: model.outsideGuards }).toEqual({
      gaps: [],
      stubs: ["hasSent"],
    });
  },
);

it("still reports an actor's input that throws by its own fault", () => {
  const b = { invoke: { src: "send", input: ({ context }: Loose) => context.missing.field } };
  expect(gaps(planOf({ context: {}, states: { a: { on: { GO: "b" } }, b } }))).toContain("state b");
});

it("takes with an inferred model alone what its routes take, although the limits cut the exploration", () => {
  const add = assign({ items: ({ context, event }: Loose) => [...context.items, event.n] });
  const count = assign({ tries: ({ context }: Loose) => context.tries + 1 });
  const { model } = planOf({
    context: { items: [], tries: 0 },
    states: {
      a: {
        on: {
          ADD: { actions: add },
          GO: { guard: ({ context }: Loose) => context.items.some((n: number) => n > 5), target: "b" },
        },
      },
      b: { on: { FAIL: [{ guard: ({ context }: Loose) => context.tries < 4, actions: count }, "c"] } },
      c: {},
    },
  });
  expect(
    gaps(planWithSearch({ ...model, limits: { ...model.limits, states: 8 } }, { cover: ["transitions"] })),
  ).toEqual([]);
});

it("does not call the native methods of a list while it reads a payload's fields", () => {
  const plan = planOf(guarded(({ event }: Loose) => [...event.items].length > 0 && event.items.lastIndexOf(7) < 0));
  expect(gaps(plan)).not.toContain("transition a|GO|0");
});

it("prints a falsy error so that the written outcome is still an error", () => {
  const onError = [{ guard: ({ event }: Loose) => event.error && true, target: "b" }, "c"];
  const { model } = planOf({ states: { a: { invoke: { src: "load", onError } }, b: {}, c: {} } });
  const printed = runInThisContext(`(${literal(model.outcomes)})`);
  expect(Object.values(printed.load).map((outcome) => Object.keys(outcome as object))).toEqual([["error"], ["error"]]);
});

it("spends steps in proportion to the effort, and reports its progress", () => {
  const machine = createMachine({
    initial: "a",
    ...guarded(({ event }: Loose) => Math.abs(event.n) < 0),
  } as never);
  const reports: number[] = [];
  const low = findModel(machine as Loose, { effort: 0.05, onProgress: ({ steps }) => reports.push(steps) });
  expect(findModel(machine as Loose, { effort: 0.05 }).steps).toBe(low.steps);
  expect(findModel(machine as Loose, { effort: 0.5 }).steps).toBeGreaterThan(3 * low.steps);
  expect(reports.at(-1)).toBeGreaterThan(reports[0]!);
});

describe("an instrumented function returns what the original returns", () => {
  const hooks: Hooks = {
    subject: undefined,
    compare: (_site, _operator, left, right, run) => run(left, right),
    compute: (_site, _operator, left, right, run) => run(left, right),
    test: (_site, value) => value,
    given: (_site, value) => value,
    spread: (_site, value) => value,
    label: (_site, value) => value,
    index: (_site, receiver, isOptional, key) => (isOptional ? receiver?.[key as never] : receiver![key as never]),
    call: (_site, receiver, method, isOptional, args) =>
      isOptional && receiver === undefined
        ? undefined
        : method === null
          ? (receiver as never as typeof Array)(...args)
          : (receiver as Loose)[method](...args),
  };

  it.each([
    "(e) => e.a?.b.includes(1) || e.n / 2 > 1 && !/a|\\//.test(e.text)",
    "(e) => { const x = e.n\n const y = [x, `${x > 1 ? '}' : e.text}`]\n return y[0] >= 3 }",
    "(e) => { switch (e.text) { case 'a': return 1; case 'b': case 'c': return 2; default: return e.default } }",
    "function named(e) { let n = 0; for (const key in e) if (key !== 'n') n++; else n += 2; return n }",
    "({ guard(e) { return typeof e.n === 'number' && new Set([3]).has(e.n) ? e.n : e.missing ?? 0 } }).guard",
    "(e) => ({ ...e, list: (e.list || []).map((one) => one * 2), both: e.n > 1 === true })",
    "({ n, a: { b = [n] } = {}, ...rest }) => { const o = { n, b }; o['n'] += 1; delete o['b']; return[o, rest, `${n - 1}`] }",
    "(e) => { const kinds = { Set }; return(e.n)<2 ? new kinds['Set']([e.n]) : (e.n, e.list?.[0] ?? e['text']['at'](0)) }",
  ])("%s", (source) => {
    const original = runInThisContext(`(${source})`);
    const copy = instrument(original, hooks)!.run;
    for (const event of [
      { n: 3, text: "b" },
      { n: 1, text: "a", a: { b: [1] }, list: [2] },
      { n: 4, text: "z", default: 7 },
    ])
      expect(copy(event)).toEqual(original(event));
  });
});
