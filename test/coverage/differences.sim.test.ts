/** docs/reference/GENERATED_TESTS.md, "After a change": each change of a chart is named once, and nothing else is. */
import fc from "fast-check";
import { afterEach, describe, expect, it, vi } from "vitest";
import { compareTests } from "#coverage/compare/compare";
import { withUntested } from "#coverage/compare/untested";
import { defineModel, type Plan, planTests } from "#coverage/coverage";
import { sized } from "#test/support/short-run";
import { edited, fileOf, machineOf, planOf } from "./chart-source.ts";
import { failures } from "./failures.ts";

const listedFileOf = (plan: Plan): string => withUntested(fileOf(plan), plan);
const write = (config: string): string => listedFileOf(planOf(machineOf(config)));

async function differences(text: string, config: string): Promise<string[]> {
  const machine = machineOf(config);
  const subject = { model: defineModel(machine), from: { name: "machine" } };
  const { failing, gained } = await compareTests(text, subject, planOf(machine), { isInferred: true, effort: 0.1 });
  return [...failing, ...gained].map(({ kind, message }) => `${kind} ${message}`);
}

afterEach(() => void vi.unstubAllEnvs());

const checkout = `{ id: "checkout", initial: "cart", context: { tries: 0, user: { name: "" } }, states: {
  cart: { on: { order: { guard: ({ event }) => event.cents > 99, target: "paying" }, "ui:help": "help" } },
  help: { meta: { page: "/help" }, after: { 500: "cart" } },
  paying: { invoke: { src: "pay", onDone: "paid", onError: "failed" }, on: { cancel: "cart" } },
  failed: { on: { retry: { target: "paying", actions: ["warn", assign({ tries: ({ context }) => context.tries + 1 })] } } },
  paid: { type: "final" } } }`;
const text = write(checkout);

describe("an edit", () => {
  it.each([
    ['cancel: "cart"', "", 'lost "cancel" in paying is now ignored; it went to cart'],
    ['"paying", actions', '"cart", actions', 'changed "retry" in failed goes to cart; it went to paying'],
    ["500:", "400:", "changed the timer of 500 ms in help now takes 400 ms"],
    ["500:", "900:", "changed the timer of 500 ms in help now takes 900 ms"],
    ['500: "cart"', "", "lost the timer of 500 ms in help no longer fires; it went to cart"],
    ['"warn", ', "", 'changed "retry" in failed no longer runs warn'],
    ["tries + 1", "tries + 2", 'changed "retry" in failed leaves context.tries as 2; it was 1'],
    ["tries: 0", "tries: 5", "changed the start leaves context.tries as 5; it was 0"],
    ["> 99", "> 999", 'changed "order" in cart is now refused by a guard; it went to paying'],
    ['"/help"', '"/"', `changed "ui:help" in cart leaves the meta of help as { page: '/' }; it was { page: '/help' }`],
  ])("of %s to %s is one difference, which a failing test says too", async (before, after, line) => {
    const config = edited(checkout, [before, after]);
    expect(await differences(text, config)).toEqual([line]);
    expect(failures(text, machineOf(config)).map((one) => one.split("\n")[0])).toContain(line.replace(/^\w+ /, ""));
  });

  it.each([
    ["cancel:", 'hold: "help", cancel:', ['new "hold" in paying goes to help']],
    ['name: ""', 'name: "", age: 0', ["new the field context.user.age"]],
    ['"warn",', '"warn", assign({ late: true }),', ["new the field context.late"]],
    [
      ', "ui:help": "help"',
      "",
      ['lost "ui:help" in cart is now ignored; it went to help', "lost the state help is no longer reached"],
    ],
    [
      ', onError: "failed"',
      "",
      [
        'lost the error of "pay" in paying now stops the machine; it went to failed',
        "lost the state failed is no longer reached",
      ],
    ],
    ["event.cents > 99", "!(100 > event.cents)", []],
    ["paid: {", "unused: {}, paid: {", []],
    ['id: "checkout"', 'id: "shop"', []],
  ])("of %s to %s gives %j", async (before, after, lines) => {
    expect(await differences(text, edited(checkout, [before, after]))).toEqual(lines);
  });

  it("that renames a field is not repeated for each step that sets it", async () => {
    expect(await differences(text, checkout.replaceAll("tries", "attempts"))).toEqual([
      "lost the field context.tries no longer exists",
      "new the field context.attempts",
    ]);
  });

  it("of the way in which data is stored blames no transition that still works", async () => {
    const door = (value: string): string => `{ context: { mode: 0 }, initial: "a", states: { c: {},
      a: { on: { unlock: { target: "b", actions: assign({ mode: ${value} }) } } },
      b: { on: { push: { guard: ({ context }) => context.mode === ${value}, target: "c" } } } } }`;
    expect(await differences(write(door("1")), door('"open"'))).toEqual([
      `changed "unlock" in a leaves context.mode as 'open'; it was 1`,
    ]);
  });

  it("shows no secret, also where a long value is cut, and no command of a CI runner", async () => {
    vi.stubEnv("SHOP_TOKEN", "hidden".repeat(80));
    const config = edited(checkout, ["context.tries + 1", '"##[error]" + process.env.SHOP_TOKEN']);
    expect(await differences(text, config)).toEqual([expect.stringContaining("***'; it was 1")]);
    const [message = ""] = failures(text, machineOf(config));
    expect(message).not.toContain("hidden");
    expect(message.split("\n")[0]).toContain(String.raw`##\u005berror]***`);
  });
});

describe("a transition that needs a new payload", () => {
  const branch = (guard: string): string =>
    edited(checkout, ['cancel: "cart"', `cancel: [{ guard: ({ event }) => ${guard}, target: "help" }, "cart"]`]);
  const config = branch('event.why === "lost"');

  it.each([
    ["with", text],
    ["without", fileOf(planOf(machineOf(checkout)))],
  ])("is new for a file %s a list of untested transitions", async (_, file) => {
    expect(await differences(file, config)).toEqual(['new "cancel" in paying goes to help if event.why === "lost"']);
  });

  it("is not new if a weaker search has only missed it", async () => {
    const weak = planTests(defineModel(machineOf(config), { events: { order: { large: { cents: 100 } } } }));
    expect(listedFileOf(weak)).toContain("// - paying --cancel--> help");
    expect(await differences(listedFileOf(weak), config)).toEqual([]);
  });
});

it.each(["flat", "nested", "parallel"])("any edits of a %s chart's transitions are named exactly", async (layout) => {
  const size = 4;
  // A cell is the distance to the target of one event in one state, or 0 if the state ignores that event.
  const table = fc.array(fc.nat(size - 1), { minLength: 2 * size, maxLength: 2 * size });
  const stateAt = (at: number): string => `s${at % size}`;
  const pathAt = (at: number): string => (layout === "flat" ? "" : "main.") + stateAt(at);
  const configOf = (cells: readonly number[]): string => {
    const states = Array.from({ length: size }, (_, state) => {
      const own = cells.flatMap((cell, at) =>
        cell > 0 && at % size === state ? `e${at}: { target: "${stateAt(at + cell)}", actions: count }` : [],
      );
      return `${stateAt(state)}: { on: { next: "${stateAt(state + 1)}", ${own.join()} } }`;
    });
    const main = `initial: "s0", states: { ${states.join()} }`;
    const lamp = 'lamp: { initial: "off", states: { off: { on: { a: "on" } }, on: { on: { z: "off" } } } }';
    const nested = `initial: "main", states: { main: { ${main} } }`;
    const root = { flat: main, nested, parallel: `type: "parallel", states: { main: { ${main} }, ${lamp} }` }[layout];
    return `((count) => ({ context: { n: 0 }, ${root} }))(assign({ n: ({ context }) => context.n + 1 }))`;
  };
  const law = fc.asyncProperty(table, table, async (old, now) => {
    const expected = old.flatMap((was, at) => {
      const is = now[at] ?? 0;
      const step = `"e${at}" in ${pathAt(at)}`;
      if (was === is) return [];
      if (was === 0) return `new ${step} goes to ${pathAt(at + is)}`;
      const past = `it went to ${pathAt(at + was)}`;
      return is === 0 ? `lost ${step} is now ignored; ${past}` : `changed ${step} goes to ${pathAt(at + is)}; ${past}`;
    });
    const found = await differences(write(configOf(old)), configOf(now));
    expect(found.toSorted()).toEqual(expected.toSorted());
    expect(found.map((line) => line[0]).join("")).toMatch(/^l*c*n*$/);
  });
  // The new plan of this pair lacks a combination of states through which the old tests lead.
  const example: [number[], number[]] = [
    [1, 3, 3, 2, 1, 3, 1, 1],
    [0, 1, 2, 3, 0, 1, 2, 0],
  ];
  await fc.assert(law, { examples: [example], numRuns: sized(8, 100), endOnFailure: true });
});
