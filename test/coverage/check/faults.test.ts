// @module-tag slow
/** docs/reference/FINDINGS.md: each kind of fault is found, is confirmed only if it is certain, and its nearest correct chart passes. */
import { describe, expect, it } from "vitest";
import { and, assign, createMachine, enqueueActions, fromPromise, raise, sendParent, sendTo } from "xstate";
import { findFaults } from "#coverage/check/faults";
import { canReject } from "#coverage/check/rejections";
import { withRuleLiterals } from "#coverage/check/rule-literals";
import { findModelIn } from "#coverage/infer/infer-model";
import { defineModel } from "#coverage/engine/define-model";
import { type AnyModel } from "#coverage/engine/model";
import type { DeclaredTypes } from "#coverage/infer/declared";
import { typesFor } from "../declared.ts";

// oxlint-disable-next-line typescript/no-explicit-any -- the charts of these tests are untyped
type Args = any;

/** A model with `events` is the owner's, and any other is inferred. */
function search(config: object, options: Partial<AnyModel> = {}, types: DeclaredTypes = new Map()) {
  const machine = createMachine(config);
  const file = { text: "", types: () => types };
  const found = options.events
    ? undefined
    : findModelIn(file, machine, { effort: 0.05 }, options.invariants, { ...options, isForFaults: true });
  const model = found ? withRuleLiterals(found.model) : defineModel(machine, options as never);
  const result = findFaults(model, { routes: found?.routes, file, plainSteps: 300 });
  const verdicts = result.faults.map(({ kind, doubts }) => `${doubts.length === 0 ? "confirmed" : "possible"} ${kind}`);
  return { ...result, verdicts, labels: result.faults[0]?.test?.steps.map(({ label }) => label) };
}

const chart = (states: object, more: object = {}): object => ({ initial: "a", context: { n: 0 }, states, ...more });
const count = assign({ n: ({ context }: Args) => context.n + 1 });
const isFew = ({ context }: Args): boolean => context.n < 2;
const isOnline = (): boolean => process.env["NO_SUCH_VARIABLE"] === "1";
const failing = fromPromise(() => Promise.reject(new Error("down")));
const size = assign({ n: ({ context }: Args) => context.list.length });
const basket = (clear: object = {}): object =>
  chart(
    { a: { on: { clear: { ...clear, actions: assign({ list: null }) }, size: { actions: size } } } },
    { context: { list: [] } },
  );
const retrying = (retry: object): object =>
  chart({ a: { on: { fail: "b" } }, b: { on: { retry: { target: "a", actions: count, ...retry } } } });

it.each<[string, object, string[]]>([
  ["a null of the machine's own", basket(), ["confirmed crash"]],
  ["the same behind a stub", basket({ guard: isOnline }), ["possible crash"]],
  [
    "a made-up text",
    chart({ a: { on: { go: { actions: assign({ n: ({ event }: Args) => JSON.parse(event.text).a.b }) } } } }),
    ["possible crash"],
  ],
  [
    "an event to a child that does not run",
    chart({ a: { on: { go: { actions: sendTo("gone", { type: "x" }) } } } }),
    ["confirmed crash"],
  ],
  ["an event to the parent", chart({ a: { on: { go: { actions: sendParent({ type: "x" }) } } } }), []],
  [
    "a cycle of always",
    chart({ a: { on: { go: "b" } }, b: { always: "c" }, c: { always: "b" } }),
    ["confirmed endless-loop"],
  ],
  ["a cycle of timers", chart({ a: { after: { 0: "b" } }, b: { after: { 0: "a" } } }), []],
  [
    "a promise without onError",
    chart({ a: { invoke: { src: failing, onDone: "b" } }, b: {} }),
    ["confirmed rejection"],
  ],
  [
    "a promise that cannot fail",
    chart({ a: { invoke: { src: fromPromise(async () => 1), onDone: "b" } }, b: {} }),
    ["possible rejection"],
  ],
  ["a promise with onError", chart({ a: { invoke: { src: failing, onDone: "b", onError: "b" } }, b: {} }), []],
  [
    "a spawned promise",
    chart({ a: { entry: assign({ n: ({ spawn }: Args) => spawn(failing) }) } }),
    ["confirmed rejection"],
  ],
  [
    "a crash after a timer without a delay",
    chart({ a: { after: { 5: "b" } }, b: { after: { 0: { actions: size } } } }),
    ["confirmed crash"],
  ],
  ["the last retry", retrying({ guard: isFew }), ["confirmed dead-end"]],
  ["a retry that the outside allows", retrying({ guard: isOnline }), []],
  [
    "a retry that an unsolved payload allows",
    retrying({ guard: ({ event }: Args) => btoa(event.code) === "c2VzYW1l" }),
    ["possible dead-end"],
  ],
  ["a retry that chance allows", retrying({ guard: () => Math.random() < 1e-9 }), ["possible dead-end"]],
  [
    "a timer whose guard fails",
    chart({ a: { after: { 5: { guard: ({ context }: Args) => context.n > 0, target: "b" } } }, b: {} }),
    ["confirmed dead-end"],
  ],
  [
    "a made-up member of an enumeration",
    chart({
      a: { on: { go: { target: "b", actions: assign({ role: ({ event }: Args) => event.role }) } } },
      b: { always: { guard: ({ context }: Args) => context.role === "x", target: "a" } },
    }),
    ["possible dead-end"],
  ],
  [
    "an input that switches the machine off",
    {
      context: ({ input }: Args) => ({ isOff: input.isOff }),
      on: { go: { guard: ({ context }: Args) => !context.isOff } },
    },
    ["possible dead-end"],
  ],
  ["a state without a way in", chart({ a: {}, b: {} }), ["confirmed unreachable"]],
])("without a model: %s", (_, config, verdicts) => {
  expect(search(config).verdicts).toEqual(verdicts);
});

it.each<[string, object, string[]]>([
  ["a returned assign", chart({ a: { entry: () => assign({ n: 1 }) } }), ["confirmed discarded-action"]],
  [
    "a raise that is not enqueued",
    chart({
      a: {
        entry: enqueueActions(() => {
          raise({ type: "x" });
        }),
      },
    }),
    ["confirmed discarded-action"],
  ],
  ["an enqueued assign", chart({ a: { entry: enqueueActions(({ enqueue }) => enqueue(assign({ n: 1 }))) } }), []],
  ["another assign", chart({ a: { entry: () => Object.assign({}, { n: 1 }) } }), []],
])("discarded actions: %s", (_, config, verdicts) => {
  expect(search(config, { events: {} }).verdicts).toEqual(verdicts);
});

describe("a made-up value that falls through all guards", () => {
  const invoking = (handlers: object, more: object = {}): object =>
    chart({ a: { invoke: { src: failing, onDone: "b", onError: "b", ...handlers } }, b: {}, ...more });
  const stuck = { on: { back: { guard: ({ context }: Args) => context.n > 0, target: "a" } } };
  const store = { target: "c", actions: assign({ code: ({ event }: Args) => Math.round(event.code) }) };
  const isYes = ({ event }: Args): boolean => event.output === "yes";
  const isOk = ({ event }: Args): boolean => event.output.status === 200;
  const isGone = ({ event }: Args): boolean => event.error.message === "gone";
  const isCard = ({ event }: Args): boolean => event.kind === "card";
  const isSeven = ({ context }: Args): boolean => context.code === 7;

  it.each<[string, object]>([
    ["a result", invoking({ onDone: { guard: isYes, target: "b" } })],
    ["a number", invoking({ onDone: { guard: isOk, target: "b" } })],
    ["an error", invoking({ onError: [{ guard: isGone, target: "b" }, "c"] }, { c: stuck })],
    ["an event's field", chart({ a: { on: { go: [{ guard: isCard, target: "b" }, "c"] } }, b: {}, c: stuck })],
    ["a stored number", chart({ a: { on: { go: store } }, b: {}, c: { always: { guard: isSeven, target: "b" } } })],
  ])("confirms no dead end: %s", (_, config) => {
    expect(search(config).verdicts).toEqual(["possible dead-end"]);
  });

  it("casts no doubt on a value that a guard takes, or that no guard reads", () => {
    const taken = invoking({ onDone: [{ guard: isYes, target: "c" }, "b"] }, { c: stuck });
    const keep = { target: "c", actions: assign({ text: ({ event }: Args) => event.error.message }) };
    const unread = invoking({ onError: [{ ...stuck.on.back, target: "b" }, keep] }, { c: stuck });
    for (const config of [taken, unread]) expect(search(config).verdicts).toEqual(["confirmed dead-end"]);
  });
});

describe("a made-up value that the machine transforms", () => {
  const levels: Record<string, number> = { gold: 7, silver: 7 };
  const levelOf = ({ tier }: Args): number => levels[tier.trim()] ?? 0;
  const reduce = (event: Args): object => ({ n: levelOf(event) });
  const isSeven = ({ context }: Args): boolean => context.n === 7;
  const level = assign({ n: ({ event }: Args) => levelOf(event) });
  const choosing = (actions: unknown, more?: object): object =>
    chart({ a: { on: { go: { target: "b", actions } } }, b: { always: { guard: isSeven, target: "c" } }, c: {} }, more);
  const fallingThrough = chart({
    a: { on: { go: { target: "b", actions: level } } },
    b: { always: [{ guard: isSeven, target: "a" }, "c"] },
    c: { on: { back: { guard: ({ context }: Args) => context.isOpen, target: "a" } } },
  });

  it.each<[string, object]>([
    ["a lookup", choosing(level)],
    ["a sum", choosing(assign(({ context, event: { n } }: Args) => ({ ...context, n: n + 0.5 })))],
    ["a reducer", choosing(assign((args: Args) => reduce(args.event)))],
    ["a branch", choosing(enqueueActions(({ event, enqueue }: Args) => levelOf(event) && enqueue.assign({ n: 7 })))],
    [
      "a second assignment",
      choosing([assign({ tier: ({ event }: Args) => event.tier }), assign({ n: ({ context }) => levelOf(context) })]),
    ],
    ["the input", choosing([], { context: ({ input }: Args) => ({ n: levelOf(input) }) })],
    ["an earlier choice", fallingThrough],
  ])("confirms no dead end: %s", (_, config) => {
    expect(search(config).verdicts).toEqual(["possible dead-end"]);
  });

  it.each([
    assign({ n: ({ context }: Args) => context.n + 1, why: ({ event }: Args) => event.why.trim() }),
    assign(({ context, event }: Args) => ({ ...context, n: context.n + 1, why: event.why.trim() })),
  ])("casts no doubt on a counter beside it: %#", (actions) => {
    expect(search(retrying({ guard: isFew, actions })).verdicts).toEqual(["confirmed dead-end"]);
  });
});

it("takes a long loop that ends for no fault", () => {
  const always = { guard: ({ context }: Args) => context.n < 1500, actions: count };
  expect(search(chart({ a: { on: { go: "b" } }, b: { always } }), { events: {} }).verdicts).toEqual([]);
});

it("confirms a crash on a payload only if a type or the model admits the payload", () => {
  const config = chart({ a: { on: { go: { actions: assign({ n: ({ event }: Args) => event.user.name }) } } } });
  expect(search(config, { events: {} }).verdicts).toEqual(["possible crash"]);
  expect(search(config, { events: { go: { guest: {} } } }).verdicts).toEqual(["confirmed crash"]);
  const types = typesFor({ go: { "user?": { name: "text" } } });
  expect(search(config, { events: {} }, types).verdicts).toEqual(["confirmed crash"]);
});

it("runs no plain action and no actor when it confirms a fault", () => {
  const ran: string[] = [];
  const note = (): void => void ran.push("ran");
  const entry = [note, enqueueActions(({ enqueue }) => enqueue(note))];
  const src = fromPromise(async () => note());
  expect(
    search(chart({ a: { entry, invoke: { src } } }, { initial: { target: "a", actions: note } })).faults,
  ).toMatchObject([{ kind: "rejection" }]);
  expect(ran).toEqual([]);
});

it("reads from a promise's code whether it can fail", () => {
  const risky = async (): Promise<unknown> => fetch("/");
  const safe = async (): Promise<unknown> => {
    try {
      return await risky();
    } catch {
      return null;
    }
  };
  const all = [() => risky(), () => safe(), () => risky().catch(String), () => new Promise((done) => done(1))];
  expect(all.map((run) => canReject(run))).toEqual([true, false, false, false]);
});

describe("rules", () => {
  const isNotB = (now: Args): boolean => !now.matches("b");

  it("lets a crash break only the invariants that its snapshot violates", () => {
    const { rules, labels } = search(basket(), {
      invariants: { alive: ({ status }) => status !== "error", placed: (now) => now.matches("a") },
    });
    expect(rules).toMatchObject({ violations: [{ invariant: "alive" }], unbroken: ["placed"], exhaustive: false });
    expect(labels).toEqual(["clear", "size"]);
  });

  it("sees no violation inside a step that changes the context in place", () => {
    const add = assign(({ context }: Args) => ({ n: context.list.push(1) }));
    const go = { target: "b", actions: [add, sendTo(({ self }) => self, { type: "on" })] };
    const config = chart({ a: { on: { go } }, b: {} }, { context: { n: 0, list: [] } });
    expect(
      search(config, { events: {}, invariants: { counted: ({ context }) => context.n === context.list.length } }).rules
        .violations,
    ).toEqual([]);
  });

  it("tries stubs together, also at the start", () => {
    const guarded = { guard: and(["x", "y", "z"] as never), target: "b" };
    for (const a of [{ on: { go: guarded } }, { always: guarded }]) {
      const found = search(chart({ a, b: {} }), { events: {}, outsideGuards: ["x", "y", "z"], invariants: { isNotB } });
      expect(found.rules.violations).toHaveLength(1);
    }
  });

  it("solves a payload behind a guessed stub, and calls the violation possible", () => {
    const set = { actions: assign({ n: ({ event }: Args) => event.n + 1 }) };
    const found = search(chart({ a: { on: { go: { guard: isOnline, target: "b" } } }, b: { on: { set } } }), {
      invariants: { odd: ({ context }) => context.n !== 4711 },
    });
    expect(found).toMatchObject({ verdicts: ["possible invariant"], rules: { violations: [] } });
  });

  it("tries a rule's literals in results and errors", () => {
    const store = { target: "b", actions: assign({ n: ({ event }: Args) => event.output }) };
    const keep = { target: "b", actions: assign({ error: ({ event }: Args) => event.error }) };
    const { rules } = search(chart({ a: { invoke: { src: failing, onDone: store, onError: keep } }, b: {} }), {
      invariants: {
        role: ({ context }) => context.n?.role !== "root",
        code: ({ context }) => context.error?.code !== 401,
        text: ({ context }) => !String(context.error).includes("expired"),
      },
    });
    expect(rules.unbroken).toEqual([]);
  });

  it("checks the steps of timers, and of events that no state handles", () => {
    const found = search(chart({ a: { after: { 5: { target: "b", actions: count } } }, b: {} }), {
      stepInvariants: {
        steady: (before, _, after) => before.context.n === after.context.n,
        cancels: (_, event, after) => event.type !== "cancel" || after.matches("a"),
        rises: (before, _, after) => before.context.n <= after.context.n,
      },
    });
    expect(found).toMatchObject({
      verdicts: ["confirmed step-invariant", "confirmed step-invariant"],
      rules: { unbroken: ["rises"] },
    });
  });

  it("sends an event late, so that its timer loses a race", () => {
    const slow = { initial: "on", states: { on: { after: { 100: "off" } }, off: {} } };
    const fast = { initial: "idle", states: { idle: { on: { go: "on" } }, on: { after: { 50: "off" } }, off: {} } };
    const first = (before: Args, _: unknown, after: Args): boolean =>
      !(before.matches({ slow: "on", fast: "on" }) && after.matches("slow.off"));
    expect(search({ type: "parallel", states: { slow, fast } }, { stepInvariants: { first } }).verdicts).toEqual([
      "confirmed step-invariant",
    ]);
  });

  it.each<[string, object, string[]]>([
    ["a way back", { on: { back: "a" } }, []],
    ["a way back beside an endless counter", { on: { back: "a", up: { actions: count } } }, []],
    ["a machine that is done", { type: "final" }, []],
    [
      "a closed cycle",
      { on: { back: { guard: isFew, target: "a", actions: count }, stay: {} } },
      ["confirmed always-reachable"],
    ],
    ["an endless counter without a way back", { on: { up: { actions: count } } }, ["confirmed always-reachable"]],
    [
      "an endless counter that bars the way back",
      { on: { up: { actions: count }, back: { guard: isFew, target: "a" } } },
      ["possible always-reachable"],
    ],
  ])("alwaysReachable: %s", (_, b, verdicts) => {
    const options = { events: {}, limits: { steps: 200 }, alwaysReachable: { home: (now: Args) => now.matches("a") } };
    expect(search(chart({ a: { on: { go: "b" } }, b }), options).verdicts).toEqual(verdicts);
  });

  it("reports the states that a rule names and the chart lacks", () => {
    const { faults, rules } = search(chart({ a: {} }), {
      invariants: {
        helper: (now) => isNotB(now),
        late: (now) => now.matches("a") || now.matches({ a: "deep" }),
        value: ({ value }) => value !== "c",
      },
    });
    expect(faults.map(({ message }) => /state "(.*)"/.exec(message)?.[1])).toEqual(["b", "a.deep", "c"]);
    expect(rules).toMatchObject({ exhaustive: false, violations: [] });
  });

  it("is not exhaustive with guessed payloads, or with a transition that it never took", () => {
    const config = chart({
      a: { on: { go: { guard: ({ event }: Args) => event.n > 3, target: "b" }, stay: {} } },
      b: {},
    });
    const invariants = { any: () => true };
    expect(search(config, { invariants }).rules.gaps).toEqual([expect.stringContaining("guessed")]);
    expect(search(config, { invariants, events: {} }).rules.gaps).toEqual([
      expect.stringContaining("no step has taken a --go--> b"),
    ]);
  });
});
