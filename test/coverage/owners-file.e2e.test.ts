/** docs/reference/GENERATED_TESTS.md, "The file in your repository", "Child machines" and "Invariants", through the command. */
import { readdirSync, rmSync } from "node:fs";
import { format } from "prettier";
import { expect, it } from "vitest";
import { caseName } from "#coverage/infer/case-names";
import { Expression } from "#coverage/engine/values";
import { MachineProcess } from "#visualizer/workbench/machine-process";
import { useProject } from "./project.ts";

const { path, write, read, node, quorate, generate } = useProject();
const save = (name: string, text: string): void =>
  write(name, `import { assign, createMachine, setup, spawnChild } from "xstate";\n${text}`);
const ends = (code: number, text: string | RegExp = "") => ({ code, text: expect.stringMatching(text) });

it("folds repeated steps, accepts a formatted file, and refuses to overwrite an edited one", async () => {
  save(
    "egg.js",
    `export const egg = createMachine({ id: "egg", context: { left: 40, laps: null }, initial: "on", states: {
    on: { always: { guard: ({ context }) => context.left <= 0, target: "off" }, on: { TICK: { actions: assign({ left: ({ context }) => context.left - 1 }) } } },
    off: { on: { LOG: { actions: assign({ laps: ({ event }) => event.laps }) } } } } });
    const example = { laps: 3 };`,
  );
  const file = "egg.coverage.test.js";
  expect(await generate("egg.js", "--threshold", "100")).toEqual(ends(0));
  expect(read(file).match(/"TICK"/g)?.length).toBeLessThan(10);
  expect(read(file)).toMatch(/default: \{ laps: \d+/);
  const formatted = await format(read(file), {
    parser: "babel",
    singleQuote: true,
    semi: false,
    useTabs: true,
    printWidth: 40,
    endOfLine: "crlf",
  });
  write(file, formatted);
  expect(await generate("egg.js", "--check")).toEqual(ends(0));
  expect(await generate("egg.js")).toEqual(ends(0, "up to date"));
  expect(read(file)).toBe(formatted);
  for (const edited of [`${formatted}// My remark.`, formatted.replace("left: 40", "left: 41")]) {
    write(file, edited);
    expect(await generate("egg.js")).toEqual(ends(2, "edited by hand"));
    expect(read(file)).toBe(edited);
  }
  write(file, formatted.replaceAll("\tit(", "\tit.skip("));
  expect(await generate("egg.js", "--check")).toEqual(ends(1, "edited by hand, and skips tests"));
  expect(await generate("egg.js", "--force")).toEqual(ends(0, "wrote"));
});

it("writes TypeScript that passes a strict type check and the recommended lint rules", async () => {
  const source = (id: string) => `import { assign, setup } from "xstate";
    export const make = (options: { most: number; unused: Date }, _more: string) => setup({
      types: {} as { context: { ids: string[]; table: Map<string, unknown> }; events: { type: "add" | "drop"; id: string; file: Blob } },
    }).createMachine({ id: "${id}", context: { ids: [], table: new Map<string, unknown>([["a", options.most], ["b", null], ["c", true]]) }, on: {
      add: { actions: assign({ ids: ({ context, event }) => [...context.ids, event.id] }) },
      drop: { guard: ({ context, event }) => context.ids.includes(event.id), actions: assign({ ids: [] }) }, "*": {} } });`;
  write("typed/plain.ts", source("plain"));
  write("typed/loaded.ts", `// @ts-expect-error It is missing.\nimport "missing";\n${source("loaded")}`);
  const compilerOptions = {
    strict: true,
    noUnusedLocals: true,
    noUncheckedIndexedAccess: true,
    noEmit: true,
    skipLibCheck: true,
    module: "nodenext",
    types: ["node"],
  };
  write("typed/tsconfig.json", JSON.stringify({ compilerOptions }));
  expect(await generate("typed", "--runner", "vitest")).toEqual(ends(0));
  expect(read("typed/plain.coverage.test.ts")).toMatch(/from ".\/plain.js".*\(\{ context \}\) =>/s);
  expect(await node("node_modules/typescript/bin/tsc", "-p", "typed")).toEqual({ code: 0, text: "" });
  const rules = ["correctness", "ban-ts-comment", "no-explicit-any"].flatMap((rule) => ["-D", rule]);
  expect(await node("node_modules/oxlint/bin/oxlint", ...rules, "typed")).toEqual(ends(0));
});

it("asserts the fields of the user's classes, and of a library's only what they serialize to", async () => {
  const library = `export class Bell { inner = 1 } export class Money { constructor(n) { this.inner = n } toJSON() { return "$" + this.inner } }`;
  write("shop/node_modules/lib/index.mjs", library);
  save(
    "shop/till.js",
    `import { Bell, Money } from "lib/index.mjs"; class Own { mine = 1 }
    export const till = createMachine({ id: "till", context: { bells: [new Bell()], own: new Own(), sum: new Money(1) }, on: { pay: { actions: assign({ sum: () => new Money(2) }) } } });`,
  );
  expect(await generate("shop/till.js")).toEqual(ends(0, "instances of Bell"));
  expect(read("shop/till.coverage.test.js")).toContain("mine: 1");
  write("shop/node_modules/lib/index.mjs", library.replaceAll("inner", "other"));
  expect(await node("shop/till.coverage.test.js")).toEqual(ends(0));
  write("shop/till.js", read("shop/till.js").replace("Money(2)", "Money(3)"));
  expect(await node("shop/till.coverage.test.js")).toEqual(ends(1));
});

it("names two cases by the places in the context that they copy", () => {
  const payload = (at: number) => ({ id: new Expression(`context.players?.[${at}]?.id`) });
  const taken = (name: string) => (name === "known id" ? { payload: payload(0) } : undefined);
  expect(caseName([], [[["id"], payload(1).id]], payload(1), taken)).toBe("id from players.1.id");
});

it("tests and draws private children", async () => {
  save(
    "family/top.js",
    `const make = (id, more) => createMachine({ id, initial: "a", states: { a: { on: { go: "b" } }, b: {} }, ...more });
    const spawned = make("spawned");
    export const top = setup({ actors: { named: make("x", { invoke: { src: make("inline") } }) } }).createMachine({ id: "top", invoke: { src: "named" },
      entry: [spawnChild(make("action")), assign({ one: ({ spawn }) => spawn(spawned), two: ({ spawn }) => spawn(make("late")) })] });`,
  );
  const draw = (...flags: string[]) =>
    quorate("draw", "family/top.js", "--format", "mermaid", "--out", "family", ...flags);
  expect(await generate("family/top.js")).toEqual(ends(0, '"late" is created in a step'));
  expect(await draw()).toEqual(ends(0));
  const files = (name: string): string[] => [`top.${name}.coverage.test.js`, `top.${name}.mmd`];
  expect(readdirSync(path("family"))).toEqual(
    expect.arrayContaining(["named", "named.inline", "action", "spawned"].flatMap(files)),
  );
  for (const name of ["named", "named.inline", "action", "spawned"].flatMap(files)) rmSync(path(`family/${name}`));
  expect([await generate("family/top.js", "--check"), await draw("--check")]).toEqual([
    ends(1, "missing"),
    ends(1, "missing"),
  ]);
});

it("writes a violation as a test that fails until the chart is corrected, and the inspector opens on it", async ({
  onTestFinished,
}) => {
  save(
    "bank.js",
    `import { defineModel } from "quorate/coverage";
    const bank = createMachine({ id: "bank", context: { sum: 50 }, on: {
      take: { guard: ({ context, event }) => event.amount <= context.sum + 1, actions: assign({ sum: ({ context, event }) => context.sum - event.amount }) } } });
    export const model = defineModel(bank, { invariants: { solvent: ({ context }) => context.sum >= 0 } });`,
  );
  expect(await generate("bank.js")).toEqual(ends(1, /"solvent" is violated.*amount: \d+.*sum: -1/s));
  expect(await node("bank.coverage.test.js")).toEqual(ends(1, /"solvent" returned false.*fail 1\n/s));
  const target = path("bank.js");
  const process = new MachineProcess(target);
  onTestFinished(() => process.end());
  await process.call({ type: "load", machine: "", options: { target, runner: "vitest", conditions: [] } });
  const { simulation } = await process.call({ type: "start", saved: null });
  expect(simulation?.view).toMatchObject({
    context: { sum: -1 },
    violations: [expect.stringContaining('violates the invariant "solvent"')],
  });
  write("bank.js", read("bank.js").replace(" + 1", ""));
  expect(await node("--test-name-pattern=invariant", "bank.coverage.test.js")).toEqual(ends(0, /pass 1\n/));
  expect(await generate("bank.js")).toEqual(ends(0, "no violation found"));
});

it("takes an object as the query of a glob, and names the variables that are not set", async () => {
  write("texts/a.md", "hello");
  save(
    "env.ts",
    `const { VITE_ROWS } = import.meta.env;
    const texts = import.meta.glob("./texts/*.md", { eager: true, import: "default", query: { raw: true } });
    export const env = createMachine({ id: texts["./texts/a.md"], on: { go: { actions: assign({ rows: () => Array(+VITE_ROWS) }) } } });`,
  );
  expect(await quorate("coverage", "env.ts", "--effort", "0.1")).toEqual(
    ends(0, /^hello: .*not set: import.meta.env.VITE_ROWS/s),
  );
});
