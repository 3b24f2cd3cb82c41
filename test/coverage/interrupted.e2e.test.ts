/** A command that is stopped while it looks for the place of a new test leaves only the user's files. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, rmSync, writeFileSync } from "node:fs";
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
