/** The commands end, and name the cause, if a user's file or its written tests never do. */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { rm, writeFile } from "node:fs/promises";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { loadModel } from "#coverage/project/load";
import { describeLong } from "#test/support/long";
import { makeProject } from "./project.ts";

const main = join(import.meta.dirname, "../../dist/cli/main.js");
const chart = `import { createMachine } from "xstate";
  export const door = createMachine({ initial: "shut", states: { shut: { on: { open: "ajar" } }, ajar: {} } });`;
let dir: string;

beforeAll(async () => {
  dir = await makeProject();
  await writeFile(join(dir, "package.json"), '{ "type": "module" }');
});
afterAll(() => rm(dir, { recursive: true }));

/** Writes a machine whose module runs `body` and then never ends, but only under a test runner. */
async function start(name: string, body: string, ...flags: readonly string[]) {
  await writeFile(
    join(dir, `${name}.mjs`),
    `${chart.replace("initial:", `id: "${name}", initial:`)}
    if (process.env.VITEST || process.env.NODE_TEST_CONTEXT) { ${body}; await new Promise(() => setInterval(() => {}, 100)); }`,
  );
  const child = spawn(process.execPath, [main, "coverage", `${name}.mjs`, "--out", ...flags], { cwd: dir, env: {} });
  onTestFinished(() => void child.kill());
  return child;
}

it.each(["vitest", "node:test"])("fails if the written tests do not end under %s", async (runner) => {
  const child = await start(runner.replace(":", "-"), "", "--runner", runner, "--timeout", "1");
  const [stderr, [code]] = await Promise.all([text(child.stderr), once(child, "close")]);
  expect(stderr).toContain(`does not pass: ${runner} has not ended after 1 s`);
  expect(stderr).toContain("--timeout");
  expect(code).toBe(1);
});

it("leaves no process of the runner behind when it is stopped", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const body = `(await import("node:net")).connect(${port}, "127.0.0.1")`;
  const child = await start("stopped", body, "--runner", "node:test");
  const [socket] = (await once(server, "connection")) as [Socket];
  child.kill("SIGTERM");
  const [[, signal]] = await Promise.all([once(child, "exit"), once(socket.resume(), "close")]);
  expect(signal).toBe("SIGTERM");
});

it.each(["mjs", "ts"])("gives up on a .%s file that never finishes loading", async (extension) => {
  await writeFile(join(dir, `waits.${extension}`), `${chart}\nawait new Promise(() => {});`);
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  const loading = loadModel(`waits.${extension}`, { cwd: dir }).catch((error: unknown) => error);
  await vi.advanceTimersByTimeAsync(30_000);
  expect(await loading).toMatchObject({
    code: "CONFIG",
    message: expect.stringContaining(`waits.${extension} has not finished loading after 30 s`),
  });
});

const withGuard = (guard: string): string => chart.replace('"ajar" }', `{ guard: ${guard}, target: "ajar" } }`);

/** Runs Node.js after writing `source` to `own.mjs`. The time limit only keeps a failing test from hanging. */
async function run(source: string, args = [main, "coverage", "own.mjs", "--effort", "0.05"]) {
  await writeFile(join(dir, "own.mjs"), source);
  const { status, stderr } = spawnSync(process.execPath, args, { cwd: dir, encoding: "utf8", timeout: 300_000 });
  return { status, stderr };
}

it("ends a guard's loop that is endless only while the tracer inverts one of its conditions", async () => {
  const guard = "() => { let [a, b] = [0, 0]; while (a > 0 || b > 0) [a, b] = [a - 1, b - 1]; return a === 0; }";
  expect(await run(withGuard(guard))).toMatchObject({ status: 0 });
});

it.each([
  ["while it loads", `${chart}\nconsole.error("KEY is not set"); process.exit(1);`],
  ["in a step", withGuard("() => process.exit(3)")],
])("says that a file has ended the process with an error code %s", async (_, source) => {
  expect(await run(source)).toEqual({ status: 1, stderr: expect.stringContaining("has ended this process") });
});

const busyGuard = "() => { for (const end = Date.now() + 5; Date.now() < end; ); }";

it.each([
  ["a step", withGuard(busyGuard), /^a guard, .* after 1 s \(at own.mjs:2/],
  ["a module", `${chart}\nfor (;;);`, /^its code has not returned after 2 s \(at own.mjs:3/],
])("the watchdog interrupts %s that does not return", async (_, source, reason) => {
  const url = (name: string): string => pathToFileURL(join(main, "../../coverage", name)).href;
  const script = `import { watchForStalls } from "${url("project/watchdog.js")}";
    import { defineModel, planTests } from "${url("coverage.js")}";
    watchForStalls((reason) => (console.error(reason), process.exit(7)), { step: 1, other: 2 });
    planTests(defineModel((await import("./own.mjs")).door));`;
  const args = ["--input-type=module", "--eval", script];
  expect(await run(source, args)).toEqual({ status: 7, stderr: expect.stringMatching(reason) });
});

describeLong(() => {
  it("fails with one line if a step does not return", async () => {
    const line = /^error: own.mjs: a guard, .* after 15 s \(at own.mjs:2\).* \(CONFIG\)\n$/;
    expect(await run(withGuard(busyGuard))).toEqual({ status: 1, stderr: expect.stringMatching(line) });
  });
});
