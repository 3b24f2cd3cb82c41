/** The names of the files that `quorate coverage` and `quorate draw` write. */
import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { testPathOf } from "#coverage/project/placement";
import { findTargets } from "#coverage/project/targets";
import { makeProject } from "./project.ts";

const main = join(import.meta.dirname, "../../dist/cli/main.js");
const withId = (id: string): string =>
  `createMachine({ id: ${id}, initial: "a", states: { a: { on: { go: "b" } }, b: {} } })`;
const factory = `export const makeRetry = (name, kind) => ${withId('name + "-" + kind')};`;
let dir: string;

beforeAll(async () => void (dir = await makeProject()));
afterAll(() => rmSync(dir, { recursive: true }));

function write(folder: string, body: string): string {
  const path = join(dir, folder, "retry.mjs");
  mkdirSync(join(dir, folder));
  writeFileSync(path, `import { createMachine } from "xstate";\n${body}`);
  return path;
}

const quorate = (...args: readonly string[]) =>
  spawnSync(process.execPath, [main, ...args], { cwd: dir, encoding: "utf8" });

it.each([
  ["an id from guessed arguments", "makeRetry", factory],
  ["an id from a guessed field", "makeJob", `export const makeJob = ({ name }) => ${withId("name")};`],
  ["a default factory", "retry", `export default (id) => ${withId("id")};`],
  ["a factory without an id", "makeJob", `export const makeJob = () => ${withId("undefined")};`],
  ["a fixed id that has a guessed word", "rename", `export const make = ({ name }) => name && ${withId('"rename"')};`],
  ["a hidden machine without an id", "retry", `${withId("undefined")};`],
  ["an id that would hide the file", "up", `export const m = ${withId('"../up"')};`],
  ["an id in another script", "заказ", `export const m = ${withId('"заказ"')};`],
])("names the tests of %s", async (title, name, body) => {
  const path = write(title.replaceAll(" ", "-"), body);
  const { targets } = await findTargets([path], { cwd: dir, willRun: true }, () => undefined);
  expect(targets.map((target) => testPathOf(target, targets, join(dir, "new"), "vitest"))).toEqual([
    join(dir, "new", `${name}.coverage.test.mjs`),
  ]);
});

it.each([
  ["coverage", ".coverage.test.mjs", ["--runner", "node:test"]],
  ["draw", ".mmd", ["--format", "mermaid"]],
])("%s keeps a file that is named after the guessed id", (command, ending, flags) => {
  const out = join(dir, command, "out");
  const args = [command, write(command, factory), "--out", out, ...flags];
  expect(quorate(...args)).toMatchObject({ status: 0 });
  expect(readdirSync(out)).toEqual([`makeRetry${ending}`]);
  renameSync(join(out, `makeRetry${ending}`), join(out, `arg0-arg1${ending}`));
  expect(quorate(...args, "--check")).toMatchObject({ status: 0 });
});

it("says that --out names a file", () => {
  const path = write("file", factory);
  expect(quorate("coverage", path, "--out", path)).toMatchObject({
    status: 2,
    stderr: expect.stringContaining(`--out needs a folder, and ${path} is a file`),
  });
});
