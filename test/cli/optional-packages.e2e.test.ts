/** An optional package fails no call, and a pipe does not disturb the loading of packages that pnpm has linked. */
import { execFileSync } from "node:child_process";
import { mkdirSync, realpathSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it } from "vitest";
import { installed, root } from "../releases/fixtures.ts";

const urlOf = (path: string): string => JSON.stringify(pathToFileURL(path));
const run = (cwd: string, program: string): string =>
  execFileSync(process.execPath, ["--input-type=module", "-e", program], { cwd, encoding: "utf8", timeout: 300_000 });

it.each([
  ["throws", 'throw new Error("broken");'],
  ["is empty", ""],
  ["is incomplete", "exports.trace = { getTracer() {} };"],
])("calls and actors work if @opentelemetry/api %s", (_, source) => {
  const { dir } = installed();
  writeFileSync(join(dir, "api.cjs"), source);
  writeFileSync(
    join(dir, "hooks.js"),
    `export const resolve = (name, _, next) => next(name === "@opentelemetry/api" ? ${urlOf(join(dir, "api.cjs"))} : name);`,
  );
  const program = `import { register } from "node:module";
    import { durable } from "quorate/actors";
    import { startTestCluster } from "quorate/testing";
    import { createMachine } from "xstate";
    register(${urlOf(join(dir, "hooks.js"))});
    const cluster = await startTestCluster({ nodes: 1 });
    const store = (await cluster.connect()).ensemble("test");
    console.log((await durable(createMachine({ id: "door" }), { store }).start("a")).status);
    await cluster.stop();`;
  expect(run(dir, program)).toBe("active\n");
});

it.each([
  ["cli/terminal/standard-output.js", "new own.StandardOutput(() => {})"],
  ["common/input/input-files.js", 'own.isStream("fifo")'],
])("links are resolved after %s has looked at a pipe", (file, look) => {
  const dir = realpathSync(installed().dir);
  mkdirSync(join(dir, "store"));
  for (const name of ["first.js", "store/linked.js"]) writeFileSync(join(dir, name), "");
  symlinkSync("store", join(dir, "link"));
  execFileSync("mkfifo", [join(dir, "fifo")]);
  const program = `import "./first.js";
    import * as own from ${urlOf(join(root, "dist", file))};
    ${look};
    console.log(import.meta.resolve("./link/linked.js"));`;
  expect(run(dir, program)).toContain("/store/linked.js");
});
