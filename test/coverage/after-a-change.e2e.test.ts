/**
 * docs/reference/GENERATED_TESTS.md, "After a change": what the command says of an existing file, and when it keeps it.
 */
import { expect, it } from "vitest";
import { edited } from "./chart-source.ts";
import { useProject } from "./project.ts";

const { write, read, node, quorate, generate } = useProject();
const save = (name: string, text: string): void =>
  write(name, `import { assign, createMachine } from "xstate";\n${text}`);
const edit = (name: string, ...edits: [string, string][]): void => write(name, edited(read(name), ...edits));
const ends = (code: number, text = "") => ({ code, text: expect.stringContaining(text) });

it("--check and a regeneration print the differences of the guide", async () => {
  save(
    "checkout.js",
    `export const checkout = createMachine({ id: "checkout", initial: "cart", states: { cart: { on: { pay: "paying" } },
      paying: { on: { cancel: "cart", fail: "failed" } }, failed: { on: { retry: "paying" } }, held: {} } });`,
  );
  await generate("checkout.js");
  edit("checkout.js", ['cancel: "cart"', 'hold: "held"'], ['retry: "paying"', 'retry: "cart"']);
  const [lines = "no example"] =
    /^checkout: 1 lost[^`]*/m.exec(read("node_modules/quorate/docs/guides/COVERAGE.md")) ?? [];
  expect(await generate("checkout.js", "--check")).toEqual(ends(1, lines));
  const [json = ""] = (await generate("checkout.js", "--check", "--json")).text.split("\n");
  expect(JSON.parse(json).differences).toMatchObject([{ kind: "lost" }, { kind: "changed" }, { kind: "new" }]);
  expect(await generate("checkout.js")).toEqual(ends(0, lines));
  edit("checkout.js", ["hold:", '"##[error]\\n::x": "held", hold:']);
  expect(await generate("checkout.js", "--check")).toEqual(ends(1, String.raw`"##\u005berror]\n::x" in paying`));
});

it("an edit of a type changes no file, unless --force asks for it", async () => {
  save(
    "form.ts",
    `export const make = (max: number) => createMachine({ id: "form", context: { max, seen: new Map([["a", 1]]) },
      types: {} as { events: { type: "post"; user: { name: string; city: string } } },
      on: { post: { actions: assign({ user: ({ event }) => event.user }) } } });`,
  );
  const run = (...flags: string[]) => quorate("coverage", "form.ts", "--out", "--effort", "0.1", ...flags);
  await run();
  const text = read("form.coverage.test.ts");
  edit("form.ts", ["city: string", "city?: string; age: number"]);
  expect(await run("--check", "--threshold", "100")).toEqual(ends(0));
  expect(await run()).toEqual(ends(0, "up to date"));
  expect(read("form.coverage.test.ts")).toBe(text);
  expect(await run("--force")).toEqual(ends(0, "wrote"));
});

it("a new payload in a model makes its file stale", async () => {
  save(
    "lamp.js",
    `import { defineModel } from "quorate/coverage";
    export const lamp = defineModel(createMachine({ id: "lamp", on: { dim: { actions: "dim" } } }), { events: { dim: { low: {} } } });`,
  );
  await generate("lamp.js");
  edit("lamp.js", ["low: {}", "low: {}, high: {}"]);
  expect(await generate("lamp.js", "--check")).toEqual(ends(1, 'the case "dim:high" of the model'));
});

it("imported content is not copied, but the choice of a row is tested", async () => {
  const rows = Array.from({ length: 40 }, (_, n) => ({
    id: n,
    text: `Is ${n} a prime?`,
    answers: [`yes${n}`, "nope"],
  }));
  write("rows.json", JSON.stringify(rows));
  save(
    "quiz.ts",
    `import rows from "./rows.json";
    export const quiz = createMachine({ id: "quiz", context: { rows },
      on: { ask: { actions: assign(({ context }) => ({ row: context.rows[1], title: rows[1].text })) } } });`,
  );
  expect(await generate("quiz.ts")).toEqual(ends(0, "context.rows holds imported content"));
  expect(read("quiz.coverage.test.mjs").split("\n").length).toBeLessThan(40);
  edit("rows.json", ["Is 1 a", "Is one a"], ["yes1", "Yes"]);
  expect(await generate("quiz.ts", "--check")).toEqual(ends(0));
  edit("quiz.ts", ["context.rows[1]", "context.rows[2]"]);
  expect(await node("quiz.coverage.test.mjs")).toEqual(ends(1, "context.row.id as 2; it was 1"));
});

it("a file may replace process.env", async () => {
  save("env.js", "process.env = { ...process.env, KEY_BITS: 2048 }; export default createMachine({});");
  expect(await quorate("check", "env.js")).toEqual(ends(0, "0 confirmed"));
});

it("each blocked write is named with its line", async () => {
  const calls = ['writeFileSync("a", "")', 'appendFileSync("a", "")', 'writeFile("a", "", () => {})'];
  save("loud.js", `import fs from "node:fs"; export default createMachine({});\nfs.${calls.join(";\nfs.")};`);
  expect((await quorate("check", "loud.js")).text.match(/(?<=\(loud.js:)\d/g)).toEqual(["3", "4", "5"]);
});

it("a moved handler fails --check although all tests stay the same, and an earlier file admits its doubt", async () => {
  save(
    "loan.js",
    `export const loan = createMachine({ id: "loan", initial: "draft", on: { ask: { actions: "help" } },
      states: { draft: { on: { submit: "review" } }, review: {} } });`,
  );
  await generate("loan.js");
  write("loan.coverage.test.js", read("loan.coverage.test.js").replace(/\n\/\/ The events of[^]*/, ""));
  expect(await generate("loan.js", "--check")).toEqual(ends(0, 'cannot tell whether the same states still take "ask"'));
  await generate("loan.js", "--force");
  edit("loan.js", ['on: { ask: { actions: "help" } },', ""], ["submit:", 'ask: { actions: "help" }, submit:']);
  const checked = await generate("loan.js", "--check");
  expect(checked).toEqual(ends(1, 'lost     "ask" in review is now ignored'));
  expect(checked.text).not.toContain("passed");
  expect(await generate("loan.js")).toEqual(ends(0, "wrote"));
  expect(await generate("loan.js", "--check")).toEqual(ends(0));
});

it("a machine keeps its file under a new id, and another export does not take that file", async () => {
  save(
    "pair.js",
    `export const left = createMachine({ id: "one", initial: "a", states: { a: { after: { 5: "b" } }, b: {} } });
    export const right = createMachine({ id: "two" });`,
  );
  await generate("pair.js#left");
  edit("pair.js", ['"one"', '"first"']);
  expect(await generate("pair.js#left")).toEqual(ends(0, "one.coverage.test.js is up to date"));
  expect(await generate("pair.js#right", "--check")).toEqual(ends(1, "two.coverage.test.js is missing"));
  edit("pair.js", ["5:", "6:"]);
  expect(await generate("pair.js#left", "--check")).toEqual(ends(1, "now takes 6 ms"));
});
