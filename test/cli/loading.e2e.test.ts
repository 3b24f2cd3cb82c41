/** What a command loads: each is to start quickly. Source: docs/reference/PERFORMANCE.md, the time from start to first put. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterEach, beforeEach, expect, it } from "vitest";

const root = fileURLToPath(new URL("../..", import.meta.url));
const main = join(root, "dist/cli/main.js");
const dist = new URL("../../dist/", import.meta.url).href;

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "quorate-loading-"));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

function loadedBy(...args: string[]): string[] {
  return loadedByNode(main, ...args);
}

/** The modules in a built file, each by the URL that a file of its own would have. The bundler names them in comments. */
function modulesIn(url: string): string[] {
  const comments = readFileSync(new URL(url), "utf8").matchAll(/^\/\/(?:#region)? ([\w/-]+)\.ts$/gm);
  return Array.from(comments, ([, name]) => `${dist}${name}.js`);
}

/** The modules of this package, and the files of others, that Node.js has run. */
function loadedByNode(...args: string[]): string[] {
  const loaded = filesRunBy(...args).flatMap((url) => (url.startsWith(dist) ? modulesIn(url) : url));
  expect(loaded).toContain(`${dist}common/errors.js`);
  return loaded;
}

/** Files that Node.js has run, as it counts coverage. */
function filesRunBy(...args: string[]): string[] {
  const counts = mkdtempSync(join(dir, "counts-"));
  const env = { ...process.env, NODE_V8_COVERAGE: counts };
  execFileSync(process.execPath, args, { cwd: root, env, stdio: "ignore" });
  return readdirSync(counts).flatMap((file) => {
    const { result } = JSON.parse(readFileSync(join(counts, file), "utf8")) as { result: { url: string }[] };
    return result.map(({ url }) => url);
  });
}

const tools = /\/(dist\/(visualizer|coverage|simulation)|node_modules\/(elkjs|ws|esbuild))\//;

const ownFilesRunBy = (...args: string[]): string[] => filesRunBy(...args).filter((url) => url.startsWith(dist));

it("a command of a client loads a few files, and no part of a node", () => {
  const loaded = loadedBy("kv", "--help");
  expect(loaded).toContain(`${dist}services/client/client.js`);
  expect(loaded.filter((url) => tools.test(url) || /\/node\/node\.js|\/peer\/machine|xstate\//.test(url))).toEqual([]);
  expect(ownFilesRunBy(main, "kv", "--help").length).toBeLessThan(40);
});

it("a node loads nothing of the tools", () => {
  const loaded = loadedByNode("dist/api/wiring/node-wiring.js");
  expect(loaded).toContain(`${dist}services/node/node.js`);
  expect(loaded.filter((url) => tools.test(url))).toEqual([]);
});

it.each(["simulation", "actors"])("quorate/%s loads no NATS, and no part of the command", (entry) => {
  expect(packagesOf(loadedByNode(`dist/api/${entry}.js`))).toEqual(["acorn", "msgpackr", "quorate-xstate"]);
});

it("a command that is not known, and help, know every command", () => {
  const help = execFileSync(process.execPath, [main, "--help"], { encoding: "utf8" });
  for (const command of ["node", "simulate", "coverage", "inspect"])
    expect(help).toMatch(new RegExp(`^  ${command} `, "m"));
  expect(loadedBy("simulate", "--help").some((url) => url.includes("/dist/simulation/run.js"))).toBe(true);
});

function packagesOf(loaded: readonly string[]): string[] {
  return [...new Set(loaded.flatMap((url) => /\/node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(url)?.[1] ?? []))].sort();
}

it("quorate/coverage loads no package but xstate: no NATS, no LevelDB", () => {
  const loaded = loadedByNode("--input-type=module", "--eval", 'import "quorate/coverage"');
  expect(packagesOf(loaded)).toEqual(["quorate-xstate"]);
  expect(
    loaded.filter((url) => /\/dist\/(?!coverage\/|common\/)/.test(url) && !url.includes("/node_modules/")),
  ).toEqual([]);
});

it("quorate/testing loads neither NATS nor LevelDB, and quorate loads no part of it", () => {
  const loaded = (entry: string) => loadedByNode("--input-type=module", "--eval", `import "${entry}"`);
  const testing = loaded("quorate/testing");
  expect(packagesOf(testing)).toEqual(["msgpackr", "quorate-xstate"]);
  expect(ownFilesRunBy("dist/api/testing.js").length).toBeLessThan(30);
  expect(loaded("quorate").filter((url) => /\/dist\/.*(test-cluster\/|memory-|services\/node\/)/.test(url))).toEqual(
    [],
  );
});

it("quorate/client loads its modules from a few files, and no statechart", () => {
  const args = ["--input-type=module", "--eval", 'import "quorate/client"'];
  expect(filesRunBy(...args).filter((url) => url.includes(`${root}dist/`)).length).toBeLessThan(30);
  const loaded = loadedByNode(...args);
  expect(loaded).toContain(`file://${root}dist/services/client/client.js`);
  expect(packagesOf(loaded).filter((name) => !name.startsWith("@nats-io/"))).toEqual(["msgpackr", "tweetnacl"]);
});

it("a client and a node load neither the loader of source files nor esbuild", () => {
  const loaded = loadedByNode("--input-type=module", "--eval", 'import "quorate"; import "quorate/client"');
  expect([...loaded, ...loadedBy("node", "--help")].filter((url) => /\/(esbuild|project\/loader)\//.test(url))).toEqual(
    [],
  );
});

/** Whether the program has evaluated the code of backups. A bundle has that code in a function, which V8 counts too. */
function evaluatesBackups(program: string): boolean {
  const counts = mkdtempSync(join(dir, "counts-"));
  const env = { ...process.env, NODE_V8_COVERAGE: counts };
  execFileSync(process.execPath, ["--input-type=module", "--eval", program], { cwd: root, env });
  type Script = { url: string; functions: { ranges: { startOffset: number; endOffset: number; count: number }[] }[] };
  const scripts = readdirSync(counts).flatMap(
    (file) => (JSON.parse(readFileSync(join(counts, file), "utf8")) as { result: Script[] }).result,
  );
  return scripts.some(({ url, functions }) => {
    if (!url.includes("/dist/") || url.includes("/node_modules/")) return false;
    const at = readFileSync(new URL(url), "utf8").search(/SortedSpool = class|class SortedSpool/);
    const around = functions
      .flatMap(({ ranges }) => ranges)
      .filter((one) => one.startOffset <= at && at < one.endOffset);
    return around.length > 0 && around.every(({ count }) => count > 0);
  });
}

it.each([
  ["ES modules", (entry: string) => `await import("./dist/api/${entry}.js")`],
  ["CommonJS", (entry: string) => `(await import("./dist/cjs/api/${entry}.js")).default`],
])("a client loads the code of backups only for its first backup or restore: %s", (_, load) => {
  const program = (work: string) => `
    ${load("quorate")};
    ${load("client")};
    const cluster = await (${load("testing")}).startTestCluster({ nodes: 1, ensembles: ["main"] });
    const client = await cluster.connect();
    await client.ensemble("main").put("k", 1);
    ${work}
    await cluster.stop();`;
  expect(evaluatesBackups(program(""))).toBe(false);
  const roundTrip = `
    const { PassThrough } = await import("node:stream");
    const pipe = new PassThrough();
    await Promise.all([client.backup(pipe), client.restore(pipe, { as: { main: "copy" } })]);
    if ((await client.ensemble("copy").get("k")).value !== 1) process.exit(1);`;
  expect(evaluatesBackups(program(roundTrip))).toBe(true);
});

it("the command quorate coverage needs no NATS and no LevelDB either", () => {
  const loaded = loadedBy("coverage", "test/coverage/kinds/session.mjs");
  expect(packagesOf(loaded)).toEqual(["acorn", "commander", "quorate-xstate", "xstate"]);
  expect(loaded.some((url) => /\/dist\/(simulation|transport|services\/(kv|storage|node))\//.test(url))).toBe(false);
});

it("only the entry quorate/gateway loads the gateway", () => {
  const loadsGateway = (...entries: string[]): boolean => {
    const program = entries.map((entry) => `import "${entry}";`).join("");
    const parts = /\/dist\/gateway\/|detached-locks|change-feed/;
    return loadedByNode("--input-type=module", "--eval", program).some((url) => parts.test(url));
  };
  expect([loadsGateway("quorate", "quorate/client"), loadsGateway("quorate/gateway")]).toEqual([false, true]);
});

it("only the entry quorate/actors loads durable actors", () => {
  const loadsActors = (...entries: string[]): boolean => {
    const program = entries.map((entry) => `import "${entry}";`).join("");
    return loadedByNode("--input-type=module", "--eval", program).some((url) => url.includes("/dist/actors/"));
  };
  expect([loadsActors("quorate", "quorate/client", "quorate/testing"), loadsActors("quorate/actors")]).toEqual([
    false,
    true,
  ]);
});
