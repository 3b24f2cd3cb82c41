/** What a generated file asserts, and how it reads. Each test runs the text of such a file against a changed machine. */
import { runInNewContext } from "node:vm";
import { assign, createMachine, emit as emitEvent, type AnyStateMachine } from "xstate";
import { describe, expect, it } from "vitest";
import { caseName } from "#coverage/infer/case-names";
import { emit } from "#coverage/suite/emit";
import { defineModel } from "#coverage/engine/define-model";
import { type AnyModel } from "#coverage/engine/model";
import { keptTests, readSuite } from "#coverage/suite/suite";
import { planWithSearch } from "#coverage/check/plan-tests";
import { steadyPlan } from "#coverage/run/steady";
import { failures } from "../failures.ts";

// oxlint-disable-next-line typescript/no-explicit-any -- the machines are untyped, as in a JavaScript project
type Loose = any;

const options = { runner: "node:test", from: { path: "./m.mjs", name: "machine", isModel: false } } as const;
const cover = ["states", "transitions", "guards", "effects"] as const;

const planOf = (machine: AnyStateMachine, more: object = {}) =>
  steadyPlan(planWithSearch(defineModel(machine, more) as AnyModel, { cover, maxSteps: 10 })).plan;
const write = (machine: AnyStateMachine, more: object = {}): string => emit(planOf(machine, more), options);

describe("tags", () => {
  const form = (tags: string[], rootTags: string[] = ["form"]) =>
    createMachine({
      tags: rootTags,
      initial: "editing",
      states: { editing: { on: { SAVE: "saving" } }, saving: { tags, on: { SAVED: "editing" } } },
    });

  it("fail the tests when they change, but not when they change their order", () => {
    const text = write(form(["busy", "dirty"]));
    expect(failures(text, form(["dirty", "busy"]))).toEqual([]);
    expect(failures(text, form(["dirty"]))[0]).toContain("after SAVE: the tags");
    expect(failures(text, form(["busy", "dirty"], []))[0]).toContain("at the start: the tags");
    expect(failures(write(form([])), form(["busy"]))[0]).toContain("after SAVE: the tags");
  });
});

it("a file of 0.10.0 still counts its inline actions, and asserts no calls", () => {
  const order = (...actions: Loose[]) => createMachine({ on: { CANCEL: { actions } } });
  const text = `const model = testModel(machine);
    it("cancels", () => startChartWith({ fields: [] })(model).send("CANCEL", { inline: 1 }));`;
  expect(
    failures(
      text,
      order(() => fetch("/cancel")),
    ),
  ).toEqual([]);
  expect(failures(text, order())[0]).toContain("the number of inline actions");
});

describe("the context", () => {
  /** `extra` is added to every object, and each other option is a fault. */
  function quest({
    extra = {},
    price = 2,
    keeps = false,
    drops = "",
    touches = {},
    copy = (one: Loose) => one,
  }: Loose = {}) {
    const item = (name: string) => ({ name, weight: 1, ...extra });
    const player = {
      gold: 5,
      motto: "fortune favours the bold",
      bag: [item("rope"), item("a very bright lamp")],
      ...extra,
    };
    return createMachine({
      context: copy({
        game: { player: { ...player, [drops]: undefined }, "a.b": 1, ...extra },
        byId: new Map([["a", item("map")]]),
        seen: new Set([item("cave")]),
        picked: { a: true, "a long name of another item": true },
        empty: { ...extra },
      }),
      initial: "town",
      output: ({ context }: Loose) => ({ hero: context.game.player }),
      states: {
        town: {
          on: {
            BUY: {
              target: "road",
              actions: [
                assign(({ context: { game, byId } }: Loose) => ({
                  game: copy({
                    ...game,
                    player: { ...game.player, gold: 5 - price, bag: [...game.player.bag, item("axe")], ...touches },
                  }),
                  byId: new Map([...byId, ["b", item("axe")]]),
                  picked: { ...(keeps ? { a: true } : {}), "a long name of another item": true },
                })),
                { type: "save", params: ({ context }: Loose) => ({ all: context.byId, seen: context.seen }) },
                emitEvent(({ context }: Loose) => ({ type: "bought", what: context.game.player.bag.at(-1) })),
              ],
            },
          },
        },
        road: {
          invoke: { src: "walk", input: ({ context }: Loose) => ({ who: context.game.player }), onDone: "home" },
          exit: assign({
            game: ({ context: { game } }: Loose) => ({
              ...game,
              player: { ...game.player, bag: game.player.bag.slice(0, 2), ...(extra.luck && { luck: 9 }) },
            }),
          }),
        },
        home: { type: "final" },
      },
    } as Loose);
  }
  const text = write(quest());

  it.each([{ luck: 1 }, { id: { nested: [1] } }, { type: "new" }])("may gain the field %j at any depth", (extra) => {
    expect(failures(text, quest({ extra }))).toEqual([]);
  });

  it("may gain a field whose name is known in another object", () => {
    expect(failures(text, quest({ touches: { name: "Ann" } }))).toEqual([]);
  });

  it("may come from another realm", () => {
    const copy = runInNewContext(`(function copy(value) {
      if (typeof value !== "object") return value;
      if (value.get) return new Map(copy([...value]));
      if (value.add) return new Set(copy([...value]));
      if (Array.isArray(value)) return Array.from(value, copy);
      return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, copy(one)]));
    })`);
    expect(failures(text, quest({ copy, extra: { luck: 1 } }))).toEqual([]);
  });

  it.each([
    ["a changed value", { price: 3 }, "gold"],
    ["a removed field", { drops: "motto" }, "motto"],
    ["a key that stays", { keeps: true }, "context.picked"],
    ["a change of another field", { touches: { motto: "" } }, "motto"],
  ])("fails the tests after %s", (_, fault, message) => {
    expect(failures(text, quest({ ...fault, extra: { luck: 1 } })).join()).toContain(message);
  });

  it("is asserted by path, and the rest must be unchanged", () => {
    const deep = (step: number, other: number, length: number) => {
      const rows = Array.from({ length: 6 }, (_, id) => ({ id, hits: 0 }));
      const hit = rows.with(1, { id: 1, hits: step }).with(2, { id: 2, hits: other });
      return createMachine({
        context: { board: { rows } },
        on: { HIT: { actions: assign({ board: { rows: hit.slice(0, length) } }) } },
      });
    };
    const short = write(deep(1, 0, 5));
    expect(short).toContain('chart.send("HIT", { now: { "board.rows.1.hits": 1, "board.rows.length": 5 } });');
    expect(failures(short, deep(1, 0, 5))).toEqual([]);
    expect(failures(short, deep(2, 0, 5))[0]).toContain(
      "context.board.rows.1.hits: not as expected. Expected 1, found 2",
    );
    expect(failures(short, deep(1, 7, 5))[0]).toContain(
      "context.board.rows.2.hits: not as expected. Expected 0, found 7",
    );
    expect(failures(short, deep(1, 0, 6))[0]).toContain("context.board.rows.length");
  });

  it("keeps its tests if a table has keys that differ between runs", () => {
    let count = 0;
    const add = assign({ byId: () => ({ [`id${(count += 1)}`]: 1 }) });
    const states = { a: { on: { ADD: { target: "b", actions: add } } }, b: {} };
    const machine = createMachine({ context: { byId: {} }, initial: "a", states } as Loose);
    expect(write(machine)).toContain('chart.send("ADD", { to: "b", now: { byId: anything } });');
    expect(failures(write(machine), machine)).toEqual([]);
  });
});

it("regions may change their order, and a step names only the states that it enters", () => {
  const region = (event: string) => ({ initial: "off", states: { off: { on: { [event]: "on" } }, on: {} } });
  const [bold, italic] = [region("BOLD"), region("ITALIC")];
  const text = write(createMachine({ type: "parallel", states: { bold, italic } }));
  expect(text).toContain('chart.send("BOLD", { to: "bold.on" });');
  expect(failures(text, createMachine({ type: "parallel", states: { italic, bold } }))).toEqual([]);
  const both = createMachine({ type: "parallel", states: { bold, italic: region("BOLD") } });
  expect(failures(text, both)[0]).toContain("the states that become active");
});

describe("a file", () => {
  const ends = Object.fromEntries(["a", "b", "c"].map((name) => [name, { name }]));
  const hall = createMachine({
    initial: "s0",
    states: {
      ...Object.fromEntries([0, 1, 2, 3, 4].map((at) => [`s${at}`, { on: { [`OPEN_THE_DOOR_${at}`]: `s${at + 1}` } }])),
      s5: {
        on: {
          PICK: Object.keys(ends).map((name) => ({ guard: ({ event }: Loose) => event.name === name, target: "end" })),
        },
      },
      end: { type: "final" },
    },
  } as Loose);
  const plan = planOf(hall, { events: { PICK: ends } });
  const text = emit(plan, options);

  it("spells out a shared prefix once, and gives it back", () => {
    expect(text).toMatch(/^const toS5 = \["OPEN_THE_DOOR_0", /m);
    expect(text.match(/\.after\(\.\.\.toS5\)/g)).toHaveLength(2);
    expect(failures(text, hall)).toEqual([]);
    expect(keptTests(readSuite(text)).map(({ labels }) => labels)).toEqual(
      plan.tests.map(({ steps }) => steps.map(({ label }) => label)),
    );
  });

  it("has titles that say what happens, and in what a test differs", () => {
    expect([...text.matchAll(/ it\("(.*)"/g)].slice(2).map(([, title]) => title)).toEqual([
      expect.stringMatching(/^goes from s5 to end on PICK, with PICK \([abc]\)$/),
      expect.stringMatching(/^goes from s5 to end on PICK, with PICK \([abc]\)$/),
    ]);
  });

  it("keeps names as text", () => {
    const name = '\u2028  it("x", ) { ...toS5 */ `${x}` \\ end';
    const states = { [name.replaceAll(/[.\\]/g, "")]: { id: "odd" }, a: { on: { [name]: "#odd" } } };
    const machine = createMachine({ id: "m", context: { [name]: name }, initial: "a", states });
    const odd = write(machine);
    expect([odd.match(/^ {2}it\(/gm)?.length, failures(odd, machine)]).toEqual([2, []]);
    expect(keptTests(readSuite(odd))).toEqual([{ start: "", labels: [name] }]);
  });
});

it("a payload is named after its values, and gets more of them until its name is free", () => {
  const taken = new Map<string, { payload: unknown }>();
  const name = (payload: Record<string, unknown>): string => {
    const traits = Object.entries(payload).map(([key, value]) => [[key], value] as const);
    const found = caseName([], traits, payload, (text) => taken.get(text));
    taken.set(found, { payload });
    return found;
  };
  expect([
    name({ retryCount: 4, error: null, isSaved: true }),
    name({ retryCount: 4, error: null, isSaved: false }),
    name({ reason: "a=b if c", items: [] }),
  ]).toEqual(["retryCount 4, no error", "retryCount 4, no error, not isSaved", "reason a b 'if' c, empty items"]);
});
