/** The built package as its consumers load it: by `require`, by a loader without ES modules such as Jest's, by TypeScript, and in a bundle. */
import { execFile } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join, sep } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, it } from "vitest";
import { startTestNats, type TestNats } from "#test/support/nats-server";

const root = join(import.meta.dirname, "../..");
const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
const entries = Object.keys(manifest.exports)
  .filter((entry) => !entry.endsWith(".json"))
  .map((entry) => `quorate${entry.slice(1)}`);
/** Node.js then resolves and loads as Jest does. */
const withoutModules = "--no-experimental-require-module";

let project: string;
let nats: TestNats;

beforeAll(async () => {
  project = mkdtempSync(join(tmpdir(), "quorate-consumer-"));
  mkdirSync(join(project, "node_modules"));
  symlinkSync(root, join(project, "node_modules/quorate"), "junction");
  for (const name of ["level", "@types", "xstate"])
    symlinkSync(join(root, "node_modules", name), join(project, "node_modules", name), "junction");
  nats = await startTestNats();
});

afterAll(async () => {
  await nats.stop();
  rmSync(project, { recursive: true, force: true });
});

async function node(...args: string[]): Promise<string> {
  const env = { ...process.env, NATS_URL: nats.url };
  return (await promisify(execFile)(process.execPath, args, { cwd: project, env })).stdout.trim();
}

/** Starts a node, and prints a value that it has stored. */
const roundTrip = (cluster: string, more = "") => `(async () => {
  const common = { cluster: "${cluster}" };
  const ensembles = { e: { members: ["n1"] } };
  const node = await startNode({ ...common, name: "n1", dataDir: "${cluster}", ensembles, ${more} });
  await node.ready("e", { timeoutMs: 60000 });
  const client = await connect({ ...common, timeoutMs: 60000 });
  await client.ensemble("e").put("k", "stored");
  console.log((await client.ensemble("e").get("k")).value);
  await client.close();
  await node.stop();
})();`;

it.each([[[]], [[withoutModules]]])("require gives what import gives, for every entry %j", async (flags) => {
  const compare = `(async () => {
    const names = (module) => Object.keys(module).sort().join();
    for (const entry of ${JSON.stringify(entries)})
      if (names(require(entry)) !== names(await import(entry))) console.log(entry);
    const [required, imported] = [require("quorate"), await import("quorate")];
    const [ring, plain] = [new required.RingError("TIMEOUT", ""), new imported.QuorateError("TIMEOUT", "")];
    class Own extends imported.QuorateError {}
    console.log(required.connect === imported.connect, ring instanceof imported.QuorateError, ring instanceof imported.RingError,
      plain instanceof required.QuorateError, plain instanceof required.RingError, plain instanceof Own, new Error() instanceof required.QuorateError);
    process.exit();
  })()`;
  expect(await node(...flags, "--eval", compare)).toBe(`${flags.length === 0} true true true false false false`);
});

it("the CommonJS build finds the files beside the modules: a node runs in a thread", async () => {
  const program = `const { connect, startNode } = require("quorate"); ${roundTrip("commonjs", "thread: true")}`;
  expect(await node(withoutModules, "--eval", program)).toBe("stored");
});

it("the CommonJS build runs a test cluster, also after jest.resetModules(), and leaves no handle", async () => {
  const program = `const { startTestCluster } = require("quorate/testing");
    const resetModules = () => Object.keys(require.cache).forEach((path) => delete require.cache[path]);
    (async () => {
      const cluster = await startTestCluster();
      resetModules();
      const client = await require("quorate/client").connect({ ...cluster.clientOptions, timeoutMs: 300000 });
      const store = client.ensemble("test");
      await store.put("k", "stored", { guard: await store.acquire("held") });
      await store.mirror();
      await cluster.kill("n1");
      await cluster.restart("n1");
      const { value } = await store.get("k");
      await cluster.stop();
      console.log(value, process.getActiveResourcesInfo());
    })();`;
  expect(await node(withoutModules, "--eval", program)).toBe("stored []");
});

it("a file opens after the end of a Jest test that has loaded quorate/coverage", async () => {
  // Jest shares the module fs between test files, and a finished file's require returns nothing.
  const program = `const fs = require("node:fs");
    require("quorate/coverage");
    require("node:module").prototype.require = () => undefined;
    fs.closeSync(fs.openSync("cache", "w"));`;
  await node(withoutModules, "--eval", program);
  expect(existsSync(join(project, "cache"))).toBe(true);
});

it("quorate/testing refuses to start on timers that were fake when it was loaded", async () => {
  const program = `require("node:test").mock.timers.enable();
    require("quorate/testing").startTestCluster().catch(({ code }) => console.log(code));`;
  expect(await node(withoutModules, "--no-warnings", "--eval", program)).toBe("CONFIG");
});

it("a CommonJS project has the types of every entry", async () => {
  const imports = entries.map((entry, n) => `export * as entry${n} from "${entry}";`);
  const wrong = 'import { connect } from "quorate";\n// @ts-expect-error\nvoid connect({ cluster: 1 });';
  const withoutValues = `export async function read(store: import("quorate").Keyspace<{ n: number }>, values: boolean) {
    for await (const { value } of store.list({}, { limit: 1 })) value.n;
    for await (const event of store.watch({}, { values: true })) if (event.type === "put") event.entry.value.n;
    for await (const { value } of store.list({}, { values: undefined })) value.n;
    const listing = store.list();
    const mocked: Pick<typeof store, "list"> = { list: () => listing };
    const wrapped: typeof store = { ...store, list: (selector, options) => store.list(selector, options) };
    // @ts-expect-error
    for await (const { value } of wrapped.list({}, { values: false })) value.n;
    // @ts-expect-error
    for await (const { value } of store.list({}, { values })) value.n;
    // @ts-expect-error
    for await (const event of store.watch({}, { values: false })) if (event.type === "put") event.entry.value.n;
  }`;
  writeFileSync(join(project, "types.cts"), [...imports, wrong, withoutValues].join("\n"));
  const tsc = join(root, "node_modules/typescript/bin/tsc");
  expect(await node(tsc, "--noEmit", "--module", "node16", "--types", "node", "types.cts")).toBe("");
  // The resolution `node10` of TypeScript 5 does not read "exports".
  const { types, typesVersions } = manifest;
  const paths = entries.map((entry) => (entry === "quorate" ? types : typesVersions["*"][entry.slice(8)]?.[0]));
  expect(paths.filter((path) => path === undefined || !existsSync(join(root, path)))).toEqual([]);
});

it("the address of a test cluster fits into the environment, as docs/guides/TESTING.md shows", async () => {
  const program = `import { startTestCluster } from "quorate/testing";
    process.env.NATS_URL = (await startTestCluster()).clientOptions.servers;`;
  writeFileSync(join(project, "address.mts"), program);
  const tsc = join(root, "node_modules/typescript/bin/tsc");
  const flags = ["--noEmit", "--strict", "--skipLibCheck", "--module", "node16", "--types", "node"];
  expect(await node(tsc, ...flags, "address.mts").catch(({ stdout }) => stdout as string)).toBe("");
});

it("a wrong event or input of a durable actor does not compile", async () => {
  const program = `import type { EnsembleClient } from "quorate";
    import { at, durable } from "quorate/actors";
    import { setup } from "xstate";
    declare const store: EnsembleClient;
    type Total = { total: number };
    const types = { input: {} as Total, context: {} as Total, events: {} as { type: "PAY"; amount: number } };
    const orders = durable(setup({ types }).createMachine({ context: ({ input }) => input }), { store });
    export const total: number = (await orders.send("a", { type: "PAY", amount: 1 })).context.total;
    await orders.send("a", { type: "PAX", amount: 1 });
    await orders.send("a", { type: "PAY" });
    await orders.start("a", { input: { total: "3" } });
    setup({ types: { context: {} as Total }, delays: { end: at(({ context }) => context.total) } });
    setup({ types, delays: { end: at(({ context, event }) => context.total + event.amount) } });
    export const delay: (args: Total) => number = at<Total>(({ total }) => total);`;
  writeFileSync(join(project, "actors.mts"), program);
  const tsc = join(root, "node_modules/typescript/bin/tsc");
  const flags = ["--noEmit", "--strict", "--skipLibCheck", "--module", "node16", "--target", "es2022"];
  const output = await node(tsc, ...flags, "actors.mts").catch(({ stdout }) => stdout as string);
  expect(output.match(/(?<=^actors\.mts\()\d+/gm)).toEqual(["9", "10", "11"]);
});

it.each(["esm", "cjs"])("a bundle by esbuild runs a client and a node: %s", async (format) => {
  const contents = `import { connect, startNode } from "quorate"; ${roundTrip(format)}`;
  const outfile = join(project, format === "esm" ? "bundle.mjs" : "bundle.cjs");
  await createRequire(import.meta.url)("esbuild").build({
    ...{ stdin: { contents, resolveDir: project }, outfile, format, bundle: true, platform: "node" },
    ...{ external: format === "esm" ? [] : ["level"], logLevel: "silent" },
  });
  expect(await node(outfile)).toBe("stored");
});

it("an installation from git builds the package, and the README's commands do not build it again", async () => {
  const { prepare, start, pretest } = manifest.scripts;
  expect([start, pretest].map((script: string) => script.split(" && ")[0])).toEqual([prepare, prepare]);
  expect(prepare).toMatch(/build\.mjs --if-changed$/);
});

it("the command of a package that was installed without its build says so", async () => {
  for (const file of ["package.json", manifest.bin.quorate]) cpSync(join(root, file), join(project, "unbuilt", file));
  await expect(node(join("unbuilt", manifest.bin.quorate), "up")).rejects.toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/^error: .*without its build.*npm pack.*\(CONFIG\)\n$/),
  });
  expect(await node(join(root, manifest.bin.quorate), "--version")).toBe(manifest.version);
});

it("leaves out the development tools, and no published module imports one", () => {
  const excluded: string[] = manifest.files.flatMap((entry: string) => /^!(dist\/.*)/.exec(entry)?.[1] ?? []);
  const isPublished = (path: string) => !excluded.some((folder) => path.startsWith(join(root, folder) + sep));
  const modules = readdirSync(join(root, "dist"), { recursive: true, encoding: "utf8" })
    .filter((name) => /\.(js|d\.ts)$/.test(name))
    .map((name) => join(root, "dist", name));
  expect(modules.filter((path) => !isPublished(path))).toContain(join(root, "dist/bench/main.js"));

  const imported = modules
    .filter(isPublished)
    .flatMap((path) =>
      Array.from(
        readFileSync(path, "utf8").matchAll(/(?:from |import ?\(?|new URL\()"([#.][^"]+)"/g),
        ([, specifier = ""]) =>
          specifier.startsWith("#") ? join(root, "dist", specifier.slice(1)) : join(dirname(path), specifier),
      ),
    );
  expect(imported).toContain(join(root, "dist/simulation/run"));
  expect(imported.filter((path) => !isPublished(path))).toEqual([]);
});

it("unpacks to at most 13.2 MB", async () => {
  const args = ["pack", "--dry-run", "--json", "--ignore-scripts"];
  const [packed] = JSON.parse((await promisify(execFile)("npm", args, { cwd: root })).stdout);
  expect(packed.files).toContainEqual(expect.objectContaining({ path: "dist/cjs/api/client.js" }));
  expect(packed.unpackedSize).toBeLessThanOrEqual(13_200_000);
});

it.each([[[]], [[withoutModules]]])("a stack trace has the names of the functions %j", async (flags) => {
  const stack = await node(...flags, "--eval", 'require("quorate").connect().catch(({ stack }) => console.log(stack))');
  expect(stack).toMatch(/at (\w+\.)?checkClientOptions .*at (\w+\.)?connect \(/s);
});

it.each(["quorate", "quorate/client"])("%s loads without a TextEncoder, and defines no require", async (entry) => {
  const program = `delete globalThis.TextEncoder; delete globalThis.TextDecoder;
    await import("${entry}");
    console.log(typeof require);`;
  expect(await node("--input-type=module", "--eval", program)).toBe("undefined");
});

it("the entries share one class QuorateError, and one connect", async () => {
  const program = `import * as main from "quorate"; import * as client from "quorate/client";
    import { durable } from "quorate/actors";
    const errors = await Promise.all([client.connect, main.startNode, async () => durable({}, {})].map((call) => call().catch((error) => error)));
    console.log(main.connect === client.connect, ...errors.map((error) => error.constructor === main.QuorateError));`;
  expect(await node("--input-type=module", "--eval", program)).toBe("true true true true");
});

it("CONTRIBUTING.md explains each script, and names no other", () => {
  const page = readFileSync(join(root, "CONTRIBUTING.md"), "utf8");
  const named = page.match(/(?<=npm run )[\w:-]+|(?<=npm )(?:test|start)/g);
  expect(new Set([...(named ?? []), "prepare", "pretest"])).toEqual(new Set(Object.keys(manifest.scripts)));
});

it("no script needs a POSIX shell", () => {
  const scripts = Object.entries<string>(manifest.scripts);
  expect(scripts.filter(([, script]) => /[$;'(]|(?<!&)&(?!&)/.test(script))).toEqual([]);
});
