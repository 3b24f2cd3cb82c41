// @module-tag isolated
/** An edit that changes what a machine does fails a test or `--check`, and a refactoring fails neither. */
import fc from "fast-check";
import { runInThisContext } from "node:vm";
import { describe, expect, it } from "vitest";
import * as xstate from "xstate";
import "#coverage/engine/browser-stubs";
import { uncheckedNotices, uncheckedOf } from "#coverage/suite/unchecked";
import { compared, edited, listedFileOf, planOf } from "./chart-source.ts";
import { failures } from "./failures.ts";

/** Compiles a file with helpers and constants, whose last statement declares `config`. */
const machineIn = (file: string): xstate.AnyStateMachine =>
  runInThisContext(`({ assign, fromPromise, createMachine }) => { ${file}; return createMachine(config); }`)(xstate);

function suiteOf(file: string) {
  const plan = planOf(machineIn(file));
  const text = listedFileOf(plan);
  async function after(...edits: [string, string][]): Promise<string> {
    const machine = machineIn(edited(file, ...edits));
    if (failures(text, machine).length > 0) return "tests";
    return (await compared(text, planOf(machine))).differences.length > 0 ? "check" : "neither";
  }
  return { plan, text, after };
}

describe("a machine with plain actions", () => {
  const { plan, after } = suiteOf(`
    const KEY = "cart", sound = new Map([["play", alert]]);
    const label = (item) => item.name + " x" + item.count;
    async function persist(items) {
      try {
        const saved = await api.save({ items, tries: 3 });
        sessionStorage.setItem(KEY, saved.id);
      } catch (error) { console.error(error); toast("not saved"); }
    }
    const config = {
      context: () => ({ items: [], error: null, theme: localStorage.getItem("theme") ?? "light" }), initial: "open",
      states: {
        open: { on: {
          add: { actions: [assign({ items: ({ context, event }) => [...context.items, event.item] }), ({ event }) => {
            if (event.item.count > 5) toast("many " + label(event.item)); else sound.get("play")(label(event.item));
          }] },
          pay: { target: "paying", actions: [({ context }) => persist(context.items), assign(Object.assign({}, { error: null }))] },
          leave: { guard: () => navigator.onLine, target: "paid" },
        } },
        paying: { invoke: { src: fromPromise(async () => { const rate = 2; return api.pay(KEY, rate); }), onDone: "paid" } },
        paid: { entry: () => { if (screen.width > 600) confetti(); }, after: { linger: "open" } },
      },
    }`);

  it.each([
    ["an argument", "tries: 3", "tries: 4", "tests"],
    ["a constant", '"cart"', '"basket"', "tests"],
    ["the callee", 'toast("many', 'warn("many', "tests"],
    ["a branch", "count > 5", "count >= 5", "tests"],
    ["a helper", '" x"', '" *"', "tests"],
    ["the code after an await", "saved.id", "saved.key", "tests"],
    ["a lost await", "await api", "api", "tests"],
    ["an added call", "confetti();", "confetti(); track();", "tests"],
    ["the name of a delay", "linger:", "timeout:", "tests"],
    ["code that no test runs", '"not saved"', '"saved"', "check"],
    ["a condition on the outside", "> 600", "> 900", "check"],
    ["a field that no test has changed", ", { error: null })", ", {})", "check"],
    ["an actor", "rate = 2", "rate = 3", "check"],
    ["a stubbed guard", "navigator.onLine", "navigator.onLine || navigator.webdriver", "check"],
    ["a key of the storage", '"theme"', '"colours"', "check"],
  ])("notices an edit of %s", async (_, before, now, by) => {
    expect(await after([before, now])).toBe(by);
  });

  it.each<[string, ...[string, string][]]>([
    ["a renamed local", ["const saved =", "const result ="], ["saved.id", "result.id"]],
    ["a renamed variable of the file", ["sound =", "audio ="], ["sound.get", "audio.get"]],
    [
      "an extracted helper",
      ["const config", "const warn = (text) => toast(text); const config"],
      ['toast("many', 'warn("many'],
    ],
    [
      "a condition on the outside in a helper",
      ["const config", "const isWide = () => screen.width > 600; const config"],
      ["if (screen.width > 600)", "if (isWide())"],
    ],
    ["an inlined constant", ["setItem(KEY", 'setItem("cart"']],
    [
      "more logging",
      ["console.error(error);", "console.warn(1); console.error(error);"],
      ["const rate", "console.log(1); const rate"],
    ],
    ["a renamed local of an actor", ["rate = 2", "factor  =  (2)"], ["KEY, rate", "KEY,\n factor,"]],
  ])("accepts %s", async (_, ...edits) => {
    expect(await after(...edits)).toBe("neither");
  });

  it("names what no test checks", () => {
    const notice = uncheckedNotices(uncheckedOf(plan.model, plan.tests)).join();
    for (const part of [
      "the actor paying",
      '`toast("not saved");`',
      "screen.width > 600",
      "the guard of",
      '"theme" of localStorage',
    ])
      expect(notice).toContain(part);
  });
});

it("reads every row of a drawn table, in an assignment, a guard and a plain action", async () => {
  const uses = fc.constantFrom(
    "actions: assign({ fee: ({ event }) => lookUp(event.zone) })",
    "actions: ({ event }) => charge(lookUp(event.zone))",
    "guard: ({ event }) => lookUp(event.zone), actions: assign({ fee: 1 })",
  );
  const forms = fc.constantFrom("list", "object", "map");
  const property = fc.asyncProperty(
    uses,
    forms,
    fc.integer({ min: 2, max: 16 }),
    fc.nat(),
    async (use, form, size, at) => {
      const fees = Array.from({ length: size }, (_, row) => 101 + row);
      const entries = JSON.stringify(fees.map((fee, row) => [`zone${"abcdefghijklmnop"[row]}`, fee]));
      const table = { list: `[${fees.join()}]`, object: `Object.fromEntries(${entries})`, map: `new Map(${entries})` }[
        form
      ];
      const { after } =
        suiteOf(`const fees = ${table}, lookUp = (zone) => ${form === "map" ? "fees.get(zone)" : "fees[zone]"};
      const config = { context: { fee: 0 }, on: { send: { ${use} } } }`);
      expect(await after([String(fees[at % size]), "0"])).toBe("tests");
    },
  );
  await fc.assert(property, { numRuns: 15 });
});

it.each([2, 5, 8])("covers the limit of a helper %i calls deep", async (depth) => {
  const helpers = Array.from({ length: depth }, (_, at) => `const h${at + 1} = (n) => h${at}(n);`).join("");
  for (const use of [
    "actions: assign({ big: ({ event }) => f(event.n) })",
    "guard: ({ event }) => f(event.n), actions: 'go'",
  ]) {
    const { after } = suiteOf(`const h0 = (n) => n > 1200; ${helpers} const f = h${depth};
      const config = { context: { big: null }, on: { send: { ${use} } } }`);
    expect(await after(["> 1200", ">= 1200"])).toBe("tests");
  }
});

it("notices another id of a spawned actor", async () => {
  const { after } = suiteOf(`const child = createMachine({}), config = {
    context: { ref: null }, on: { go: { actions: assign({ ref: ({ spawn }) => spawn(child, { id: "first" }) }) } } }`);
  expect(await after(['"first"', '"second"'])).toBe("check");
});
