/**
 * The smoke test in test/fixtures/runtimes/, where users run their tests. Source: docs/guides/TESTING.md, "Runtimes".
 * The short run imitates the globals of jsdom and Bun. The release run installs the packed package beside the real runners and runtimes.
 */
import { execFile } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { MachineProcess } from "#visualizer/workbench/machine-process";
import { describeLong } from "#test/support/long";
import { startTestNats } from "#test/support/nats-server";

const root = join(import.meta.dirname, "../..");
const scratch = mkdtempSync(join(tmpdir(), "quorate-runtimes-"));
/** Node.js then resolves and loads as Jest does. */
const withoutModules = "--no-experimental-require-module";
/** Vitest's jsdom replaces these globals, while Buffer and TextEncoder keep those of Node.js. */
const useForeignBytes = `Object.assign(globalThis, require("node:vm").runInNewContext("({ Uint8Array, ArrayBuffer })"));`;

afterAll(() => rmSync(scratch, { recursive: true, force: true }));

/** Creates a project that holds the smoke test, and returns its directory. */
function createProject(name: string): string {
  const project = join(scratch, name);
  cpSync(join(root, "test/fixtures/runtimes"), project, { recursive: true });
  writeFileSync(join(project, "package.json"), JSON.stringify({ private: true }));
  return project;
}

/** Returns all that the program has printed. @throws if it is not installed, or if it fails. */
async function run(cwd: string, program: string, ...args: string[]): Promise<string> {
  // DO_NOT_TRACK keeps Bun from uploading crash reports.
  const env = { ...process.env, NO_COLOR: "1", DO_NOT_TRACK: "1" };
  try {
    const { stdout, stderr } = await promisify(execFile)(program, args, { cwd, env, timeout: 550_000 });
    return (stdout + stderr).trim();
  } catch (cause) {
    const { code, message, stdout } = cause as NodeJS.ErrnoException & { readonly stdout: string };
    const missing = `${program} is not installed, or not in PATH: see "Tests" in CONTRIBUTING.md`;
    throw new Error(code === "ENOENT" ? missing : `${message}\n${stdout}`, { cause });
  }
}

describe("the built package passes the smoke test", () => {
  let project: string;

  beforeAll(() => {
    project = createProject("linked");
    mkdirSync(join(project, "node_modules"));
    symlinkSync(root, join(project, "node_modules/quorate"), "junction");
  });

  it("with the binary types of another realm, and without a list of active resources", async () => {
    const program = `${useForeignBytes}
      process.getActiveResourcesInfo = () => [];
      import("./plain.mjs");`;
    expect(await run(project, process.execPath, "--eval", program)).toBe("passed");
  });

  it("and a node and a client talk over NATS with the binary types of another realm", async () => {
    const nats = await startTestNats();
    onTestFinished(() => nats.stop());
    const program = `${useForeignBytes}
      import("quorate").then(async ({ connect, startNode }) => {
        const common = { cluster: "realms", servers: "${nats.url}" };
        const node = await startNode({ ...common, name: "n1", dataDir: "data", ensembles: { e: { members: ["n1"] } } });
        await node.ready("e", { timeoutMs: 60000 });
        const client = await connect({ ...common, timeoutMs: 60000 });
        await client.ensemble("e").put("k", Buffer.from("stored"));
        console.log(String((await client.ensemble("e").get("k")).value));
        await client.close();
        await node.stop();
      });`;
    expect(await run(project, process.execPath, "--eval", program)).toMatch(/^stored$/m);
  });

  it("and each CommonJS entry loads without a global TextEncoder", async () => {
    const program = `for (const entry of ["", "/client", "/testing", "/keyv", "/express-session", "/node-cron", "/inspector", "/simulation"]) {
      for (const name of ["TextEncoder", "TextDecoder"]) delete globalThis[name];
      for (const path of Object.keys(require.cache)) delete require.cache[path];
      require("quorate" + entry);
    }
    console.log("loaded");`;
    expect(await run(project, process.execPath, withoutModules, "--eval", program)).toBe("loaded");
  });

  it("as CommonJS under fake timers, and without the globals that Jest's jsdom lacks", async () => {
    const program = `for (const name of ["TextEncoder", "TextDecoder", "structuredClone"]) delete globalThis[name];
      const quorate = require("./load.cjs");
      require("node:test").mock.timers.enable();
      for (const name of ["setImmediate", "clearImmediate"]) delete globalThis[name];
      require("./smoke.cjs")(quorate).then(() => console.log("passed"));`;
    expect(await run(project, process.execPath, withoutModules, "--no-warnings", "--eval", program)).toBe("passed");
  });
});

describeLong(() => {
  describe("the packed package passes the smoke test", () => {
    const packages = ["vitest@4", "jsdom@26", "jest@30", "jest-environment-jsdom@30", "bun@1", "express-session@1"];
    let project: string;

    beforeAll(async () => {
      project = createProject("packed");
      await run(root, "npm", "pack", "--ignore-scripts", "--silent", "--pack-destination", project);
      const tarball = readdirSync(project).find((name) => name.endsWith(".tgz")) as string;
      await run(project, "npm", "install", "--no-audit", "--no-fund", `./${tarball}`, ...packages);
    });

    it("under Vitest with jsdom", async () => {
      const output = await run(project, process.execPath, "node_modules/vitest/vitest.mjs", "run", "in-vitest");
      expect(output).toMatch(/Tests +2 passed \(2\)/);
    });

    it("under Jest with jsdom", async () => {
      const output = await run(project, process.execPath, "node_modules/jest/bin/jest.js", "in-jest");
      expect(output).toMatch(/Tests: +2 passed, 2 total/);
    });

    it("and a path that the workbench has saved passes under Jest", async () => {
      writeFileSync(
        join(project, "door.js"),
        `const { createMachine } = require("xstate");
        exports.door = createMachine({ id: "door", initial: "shut", states: { shut: { on: { push: "open" } }, open: {} } });`,
      );
      const target = join(project, "door.js");
      const workbench = new MachineProcess(target);
      onTestFinished(() => workbench.end());
      await workbench.call({ type: "load", machine: "", options: { target, runner: "jest", conditions: [] } });
      await workbench.call({ type: "start", saved: null });
      await workbench.call({ type: "input", label: "push", json: "" });
      expect(await workbench.call({ type: "save" })).toMatchObject({ written: expect.stringContaining("door.path-1") });
      const output = await run(project, process.execPath, "node_modules/jest/bin/jest.js", "door.path-1");
      expect(output).toMatch(/Tests: +(\d+) passed, \1 total/);
    });

    it.each([22, 24])("on Node.js %i", async (major) => {
      const prefix = join(scratch, `node-${major}`);
      await run(scratch, "micromamba", "create", "-y", "-q", "-p", prefix, "-c", "conda-forge", `nodejs=${major}`);
      const node = join(prefix, "bin/node");
      expect(await run(project, node, "--version")).toMatch(new RegExp(`^v${major}\\.`));
      expect(await run(project, node, "plain.mjs")).toBe("passed");
    });

    it("on Bun", async () => {
      const bun = join(project, "node_modules/.bin/bun");
      expect(await run(project, bun, "plain.mjs")).toBe("passed");
      expect(await run(project, bun, "test", "./in-bun.test.mjs")).toMatch(/2 pass\s+0 fail/);
    });
  });
});
