/** docs/reference/GENERATED_TESTS.md, "Versions of XState": the built package in a project that has another XState than Quorate. */
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";

const root = join(import.meta.dirname, "../../..");
const command = join(root, "dist/cli/main.js");
const gate = `import { createMachine } from "xstate";
  const gate = createMachine({ id: "gate", initial: "shut", states: {
    shut: { on: { push: { target: "open", actions: "creak" } } }, open: { after: { 500: "shut" } } } });`;
let dir: string;

function write(name: string, text: string): void {
  mkdirSync(dirname(join(dir, name)), { recursive: true });
  writeFileSync(join(dir, name), text);
}

function node(args: readonly string[], env = {}): { readonly status: number | null; readonly text: string } {
  const { status, stdout, stderr } = spawnSync(process.execPath, args, {
    cwd: dir,
    encoding: "utf8",
    env: { ...process.env, NODE_OPTIONS: "", ...env },
  });
  return { status, text: stdout + stderr };
}

beforeAll(() => {
  dir = mkdtempSync(join(tmpdir(), "quorate-xstate-"));
  write("package.json", '{ "type": "module" }');
  mkdirSync(join(dir, "node_modules"));
  symlinkSync(root, join(dir, "node_modules/quorate"));
  symlinkSync(join(root, "node_modules/@types"), join(dir, "node_modules/@types"));
  symlinkSync(join(root, "node_modules/xstate-5-13"), join(dir, "node_modules/xstate"));
});
afterAll(() => rmSync(dir, { recursive: true, force: true }));

it.each([".", "dist/quorate-coverage"])("the package in %s asks for no version of the project's XState", (folder) => {
  const text = readFileSync(join(root, folder, "package.json"), "utf8");
  const { dependencies, peerDependencies } = JSON.parse(text) as Record<string, object>;
  // npm raises a project's locked version if a newer one satisfies both ranges.
  expect(dependencies).toHaveProperty("xstate", "^5.0.0");
  expect(Object.keys(peerDependencies ?? {}).filter((name) => /xstate|stately/.test(name))).toEqual([]);
});

it("writes tests for a machine of XState 5.13 that is not exported, and they notice a change", () => {
  write("hidden.js", gate);
  expect(node([command, "coverage", "hidden.js", "--out", "test", "--runner", "node:test"])).toMatchObject({
    status: 0,
    text: expect.stringMatching(/\d+ tests? passed/),
  });
  write("hidden.js", gate.replace("500", "600"));
  expect(node(["test/gate.coverage.test.js"])).toMatchObject({ status: 1, text: expect.stringContaining("500") });
});

it("records the actors of the project's XState", () => {
  write("gate.js", `${gate} export { gate };`);
  write(
    "run.js",
    `import { createActor } from "xstate"; import { gate } from "./gate.js";
    const actor = createActor(gate).start(); actor.send({ type: "push" }); actor.stop();`,
  );
  expect(node(["--import", "quorate/record", "run.js"], { QUORATE_COVERAGE: "seen" })).toEqual({ status: 0, text: "" });
  expect(node([command, "coverage", "gate.js", "--merge", "seen"]).text).toMatch(/^gate: .* transitions 1 of 2/);
});

it("has types that take the machines and actors of XState 5.13, and still check a model", () => {
  write(
    "typed.ts",
    `import { defineModel, planTests } from "quorate/coverage";
    import { drawMachine, inspectActor } from "quorate/inspector";
    import { createActor, setup } from "xstate";
    const gate = setup({
      types: {} as { context: { n: number }; events: { type: "push"; force: number }; input: { n: number } },
    }).createMachine({ context: ({ input }) => input });
    planTests(defineModel(gate, { input: { n: 1 }, events: { push: { weak: { force: 1 } } }, abstract: ({ n }) => n + 1 }));
    // @ts-expect-error The force is a number.
    defineModel(gate, { events: { push: { weak: { force: "1" } } } });
    // @ts-expect-error The input has a number.
    defineModel(gate, { input: { n: "1" } });
    await drawMachine(gate);
    await inspectActor(createActor(gate, { input: { n: 1 } }));`,
  );
  const flags = "--noEmit --strict --skipLibCheck --module nodenext --target es2023 --types node".split(" ");
  expect(node([join(root, "node_modules/typescript/bin/tsc"), ...flags, "typed.ts"])).toEqual({ status: 0, text: "" });
});

it.each([
  ["4.38.3", "coverage"],
  ["5.12.0", "draw"],
  ["6.0.0-alpha.3", "coverage"],
])("refuses XState %s in one sentence: %s", (version, name) => {
  write(`${version}/node_modules/xstate/package.json`, JSON.stringify({ name: "xstate", version }));
  write(`${version}/gate.js`, `${gate} export { gate };`);
  const { status, text } = node([command, name, `${version}/gate.js`]);
  expect(status).not.toBe(0);
  expect(text).toMatch(/^[^\n]*CONFIG[^\n]*\n$/);
  expect(text).toContain(`gate.js uses XState ${version}, but Quorate's tools need XState 5, from 5.13 on`);
});
