/**
 * docs/reference/GENERATED_TESTS.md, "After a change": what the command says of an existing file, and when it keeps it.
 * The kinds of differences need no process: see differences.sim.test.ts and current.test.ts.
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
  const [json = ""] = (await generate("checkout.js", "--json")).text.split("\n");
  expect(JSON.parse(json)).toMatchObject({
    differences: [{ kind: "lost" }, { kind: "changed" }, { kind: "new" }],
    written: { passed: true },
  });
});

it("a factory's file outlives an edit of a type, but not a new guard", async () => {
  save(
    "form.ts",
    `export const make = (max: number) => createMachine({ id: "form", context: { max, seen: new Map([["a", 1]]) },
      types: {} as { events: { type: "post"; user: { name: string; city: string } } },
      on: { post: { actions: assign({ user: ({ event }) => event.user }) } } });`,
  );
  await generate("form.ts");
  const text = read("form.coverage.test.mjs");
  edit("form.ts", ["city: string", "city?: string; age: number"]);
  expect(await generate("form.ts", "--threshold", "100")).toEqual(ends(0, "up to date"));
  expect(read("form.coverage.test.mjs")).toBe(text);
  edit("form.ts", ["{ actions:", '{ guard: ({ event }) => event.user.name !== "root", actions:']);
  const checked = await generate("form.ts", "--check", "--threshold", "100");
  expect(checked).toEqual(ends(1, 'no test covers "post" when event.user.name !== "root" refuses'));
  expect(checked.text).not.toContain("%");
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

it("a moved handler fails --check although all tests stay the same", async () => {
  save(
    "loan.js",
    `export const loan = createMachine({ id: "loan", initial: "draft", on: { ask: { actions: "help" } },
      states: { draft: { on: { submit: "review" } }, review: {} } });`,
  );
  await generate("loan.js");
  edit("loan.js", ['on: { ask: { actions: "help" } },', ""], ["submit:", 'ask: { actions: "help" }, submit:']);
  const checked = await generate("loan.js", "--check");
  expect(checked).toEqual(ends(1, 'lost     "ask" in review is now ignored'));
  expect(checked.text).not.toContain("passed");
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
});
