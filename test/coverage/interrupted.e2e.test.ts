/** A command that is stopped while it looks for the place of a new test leaves only the user's files. */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { makeProject } from "./project.ts";

const main = join(import.meta.dirname, "../../dist/cli/main.js");
const chart = `import { createMachine } from "xstate";
  export const door = createMachine({ id: "door", initial: "shut", states: { shut: { on: { open: "ajar" } }, ajar: {} } });`;
const probe = "tests/door.coverage.spec.js";

it.each([
  { signal: "SIGINT", when: probe, own: [] },
  { signal: "SIGTERM", when: probe, own: [probe, "tests/notes.txt"] },
  { signal: "SIGHUP", when: "test/door.coverage.test.mjs", own: [] },
] as const)("removes its files after $signal while $when exists", async ({ signal, when, own }) => {
  const dir = await makeProject();
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const config = `import { existsSync } from "node:fs";
    import { connect } from "node:net";
    if (existsSync("${when}")) await new Promise(() => connect(${port}, "127.0.0.1"));
    export default { test: { include: ["test/*.spec.js"] } };`;
  const files = { "package.json": '{ "type": "module" }', "door.mjs": chart, "vitest.config.mjs": config };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(dir, name), text);

  const args = [main, "coverage", "door.mjs", "--out", "test", "--effort", "0.1"];
  const child = spawn(process.execPath, args, { cwd: dir, env: {}, stdio: "ignore" });
  onTestFinished(() => void child.kill());
  await once(server, "connection");
  for (const name of own) writeFileSync(join(dir, name), "mine");
  child.kill(signal);
  expect(await once(child, "exit")).toEqual([null, signal]);

  const added = readdirSync(dir).filter((name) => name !== "node_modules" && !(name in files));
  expect(added).toEqual(own.length === 0 ? [] : ["tests"]);
  expect(added.flatMap((folder) => readdirSync(join(dir, folder)).map((name) => `${folder}/${name}`))).toEqual(own);
});

it.each([
  { left: ["tests/door.coverage.spec.js", "door.coverage.test.ts"], out: ["test"] },
  { left: ["door.coverage.test.mjs"], out: [] },
])("names the empty files $left, as SIGKILL leaves them", async ({ left, out }) => {
  const dir = await makeProject();
  onTestFinished(() => rmSync(dir, { recursive: true }));
  mkdirSync(join(dir, "tests"));
  writeFileSync(join(dir, "package.json"), '{ "type": "module" }');
  writeFileSync(join(dir, "door.mjs"), chart);
  writeFileSync(join(dir, "vitest.config.mjs"), 'export default { test: { include: ["nowhere/*.js"] } };');
  const args = [main, "coverage", "door.mjs", "--effort", "0.1", "--out", ...out];
  const run = () => spawnSync(process.execPath, args, { cwd: dir, env: {}, encoding: "utf8" });
  expect(run().stderr).not.toContain("killed");

  for (const name of [...left, "tests/mine.test.js"]) writeFileSync(join(dir, name), "");
  const { status, stderr } = run();
  expect(stderr).toContain("A run that was killed");
  for (const name of left) expect(stderr).toContain(name);
  expect(stderr).not.toContain("mine");
  expect(status).not.toBe(0);
});
