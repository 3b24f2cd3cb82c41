/**
 * docs/reference/FINDINGS.md: an unset variable is a doubt only if it reaches the chart or a function of the sequence.
 */
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runInThisContext } from "node:vm";
import { afterAll, expect, it } from "vitest";
import { VariableFlow } from "#coverage/project/variable-flow";

const dir = realpathSync(mkdtempSync(join(tmpdir(), "quorate-flow-")));
afterAll(() => rmSync(dir, { recursive: true }));

const guard = "({ context }) => { const next = context.n + 1; return next < limit; }";
const chart = `setup({}).createMachine({ on: { go: { guard: ${guard} } } })`;
const imported = `import { limit } from "./other"; ${chart}`;

function reaches(main: string, other: string, compiled = guard): boolean {
  const texts = { main: `import { setup } from "xstate"; ${main}`, other, index: 'export * from "./other";' };
  for (const [name, text] of Object.entries(texts)) writeFileSync(join(dir, `${name}.ts`), text);
  const flow = new VariableFlow(Object.keys(texts).map((name) => join(dir, `${name}.ts`)));
  return flow.reaches("MAX", [runInThisContext(compiled)]);
}

it.each([
  ["a method named setup", "export async function save() { const db = open(process.env.MAX); await db.setup(); }"],
  ["another package's setup", 'import { setup } from "goober"; setup(process.env.MAX);'],
  ["a framework's provide", 'app.provide("max", process.env.MAX);'],
  ["a variable that the guard shadows", "export const next = process.env.MAX, context = next;"],
  ["another file's variable of the same name", "const limit = process.env.MAX; export const get = () => limit;"],
])("%s is no doubt", (_, other) => {
  expect(reaches(`import "./other"; const limit = 3; ${chart}`, other)).toBe(false);
});

it.each([
  ["an import", imported, "export const limit = process.env.MAX;"],
  ["a renamed export", imported, "const { MAX } = process.env; export { MAX as limit };"],
  ["a re-export", imported.replace("other", "index"), "export const limit = process.env.MAX;"],
  ["an unknown alias", imported.replace("./other", "@app/all"), "export const limit = process.env.MAX;"],
  ["a default export", `import limit from "./other"; ${chart}`, "export default process.env.MAX;"],
  ["CommonJS", `const { limit } = require("./other"); ${chart}`, "exports.limit = process.env.MAX;"],
  ["a setter", imported, "export let limit; function set(n: string) { limit = n; } set(process.env.MAX);"],
  ["a factory's variable", `function make() { const limit = process.env.MAX; return ${chart}; }`, ""],
  ["a factory's argument", `const make = (limit) => ${chart}; const limit = process.env.MAX; make(limit);`, ""],
  ["a method's argument", `class A { make(limit) { return ${chart}; } } new A().make(process.env.MAX);`, ""],
  ["a callback's argument", `const all = [process.env.MAX].map((limit) => ${chart});`, ""],
  ["XState's setup", chart, 'import { setup as s } from "xstate"; s({ delays: { wait: process.env.MAX } });'],
])("a variable reaches the chart through %s", (_, main, other) => {
  expect(reaches(main, other)).toBe(true);
});

it("follows the names that esbuild has changed", () => {
  const main = `import { max as limit } from "./other"; ${chart}`;
  const compiled = guard.replace("limit", "import_other2.max");
  expect(reaches(main, "export const max = process.env.MAX;", compiled)).toBe(true);
  expect(reaches(main, "export const max = 3, limit = process.env.MAX;", compiled)).toBe(false);
});
