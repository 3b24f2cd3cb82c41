/** Loading a project's files without its bundler. Source: docs/reference/GENERATED_TESTS.md, "Your project". */
import { once } from "node:events";
import { mkdir, rm, symlink, writeFile } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { loadModel } from "#coverage/project/load";
import { importModule } from "#coverage/project/loader/modules";
import { makeProject } from "./project.ts";

let dir: string;
let count = 0;
beforeAll(async () => void (dir = await makeProject()));
afterAll(() => rm(dir, { recursive: true, force: true }));

async function project(files: Readonly<Record<string, string>>): Promise<string> {
  const root = join(dir, `project ${(count += 1)}`);
  for (const [name, text] of Object.entries({ "package.json": '{"type":"module"}', ...files })) {
    await mkdir(dirname(join(root, name)), { recursive: true });
    await writeFile(join(root, name), text);
  }
  return root;
}

async function load(root: string): Promise<{ value: unknown; replaced: Record<string, string> }> {
  const replaced = new Map<string, string>();
  const { value } = await importModule(join(root, "src/main.ts"), { mode: "test", replaced });
  return { value, replaced: Object.fromEntries(replaced) };
}

it("resolves paths, aliases, extensions and the sources of a workspace", async () => {
  const root = await project({
    "tsconfig.json": '{ "files": [], "references": [{ "path": "./config/app.json" }] }',
    "config/app.json": '{ "extends": "./base.json" }',
    "config/base.json": '{ "compilerOptions": { "baseUrl": "..", "paths": { "rules/*": ["src/a/*"] } } }',
    "vite.config.ts": `import { defineConfig } from "vite"; import plugin from "not-installed";
      export default defineConfig(() => ({ plugins: [plugin()], resolve: { alias: { shared: "/src/b" } } }));`,
    "src/a/one.ts": "export default 1;",
    "src/b/two/index.tsx": "export const two: number = 2;",
    "src/three.ts": "export enum Count { three = 3 }",
    "src/lib/four.native.ts": "export const four = 4;",
    "packages/five/package.json": '{ "exports": { ".": { "import": "./dist/esm/all.mjs" } } }',
    "packages/five/src/all.ts": "export const five = 5;",
    "node_modules/.keep": "",
    "src/main.ts": `import one from "rules/one"; import { two } from "shared/two"; import { Count } from "./three.js";
      import { four } from "$lib/four"; import { five } from "five";
      export const value = [one, two, Count.three, four, five];`,
  });
  await symlink(join(root, "packages/five"), join(root, "node_modules/five"));
  expect(await load(root)).toEqual({ value: [1, 2, 3, 4, 5], replaced: {} });
});

it("loads CommonJS, packages for bundlers, assets, decorators, import.meta and top-level await", async () => {
  const root = await project({
    ".env": "VITE_NAME=shop\nSECRET=hidden",
    "node_modules/old/index.js": "(function (all) { all.old = 1; module.exports = all; })({});",
    "node_modules/bundled/package.json": '{ "module": "main.js", "type": "module" }',
    "node_modules/bundled/main.js": 'import "./look.css"; export { bundled } from "./inner";',
    "node_modules/bundled/inner.js": "export const bundled = 2;",
    "node_modules/bundled/look.css": "a {}",
    "src/look.module.css": ".big {}",
    "src/logo.svg": "<svg/>",
    "src/levels/a.json": '{ "size": 3 }',
    "src/late.ts": "const é = 'é'; export const late = await Promise.resolve(é);",
    "src/service.ts": `const Inject = () => () => {}; const __dirname = "own";
      export class Service { constructor(@Inject() readonly name = __dirname) {} }`,
    "src/main.ts": `import { old } from "old"; import { bundled } from "bundled"; import look from "./look.module.css";
      import url from "./logo.svg"; import raw from "./logo.svg?raw"; import { late } from "./late";
      import { Service } from "./service";
      const { VITE_NAME, SECRET, MODE } = import.meta.env;
      const levels = import.meta.glob("./levels/*.json", { eager: true, import: "size" });
      export const value = [old, bundled, look.big, url, raw, late, new Service().name, VITE_NAME, SECRET, MODE, levels];`,
  });
  const env = ["shop", undefined, "test"];
  expect(await load(root)).toEqual({
    value: [1, 2, "big", "/src/logo.svg", "<svg/>", "é", "own", ...env, { "./levels/a.json": 3 }],
    replaced: {},
  });
});

it("replaces each import that cannot load, and no other", async () => {
  const root = await project({
    "node_modules/flow/index.js": "import typeof X from './x';",
    "node_modules/server-only/index.js": 'throw new Error("only on a server");',
    "src/env.ts": "if (!process.env.NO_SUCH_KEY) process.exit(1); export const key = 1;",
    "src/index.ts": 'export * from "./generated";',
    "src/job.ts": "self.onmessage = () => {};",
    "src/limits.ts": 'import { key } from "./env"; import "server-only"; export const limit = 3, secret = key;',
    "src/main.ts": `import Native, { View } from "flow"; import * as app from "$app/navigation"; import { limit } from "./limits";
      import Job from "./job?worker"; import { Kind, Injectable } from ".";
      @Injectable() class Own extends View { size() { return limit; } }
      new Job().postMessage(Native.create({}).a, app.goto("/"));
      export const value = { [Kind.A]: new Own().size(), [Kind.B]: Kind.A === Kind.A };`,
  });
  expect(await load(root)).toEqual({
    value: { "Kind.A": 3, "Kind.B": true },
    replaced: {
      flow: expect.stringContaining("typeof"),
      "$app/navigation": "it was not found",
      "src/env.ts": "it ends the process",
      "server-only": "only on a server",
      "src/job.ts?worker": "only a bundler loads ?worker",
      "src/generated": "it was not found",
    },
  });
});

it("replaces an import that connects to a service while it loads", async () => {
  const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  await once(server, "listening");
  const cwd = await project({
    "src/database.ts": `import { connect } from "node:net";
      export const socket = connect(${(server.address() as AddressInfo).port}, "127.0.0.1").on("error", () => {});`,
    "src/queries.ts": 'import "./database"; export const id = "shop";',
    "src/main.ts": `import { createMachine } from "xstate"; import { id } from "./queries";
      export const shop = createMachine({ id });`,
  });
  const { model, replacements } = await loadModel("src/main.ts", { cwd }).finally(() => server.close());
  expect(model.name).toBe("shop");
  expect(replacements).toEqual(["src/database.ts is replaced by an inert stand-in: it opens a connection"]);
});

it.each([
  ["a syntax error in an import", "src/other.ts", "type A = 1;\n\nexport const a = ;", /\(at src\/other\.ts:3\)/],
  ["an exception", "src/main.ts", "interface A {\n  a: 1;\n}\n\nthrow new Error('no');", /no \(at src\/main\.ts:5\)/],
  [
    "an invalid chart in an import",
    "src/other.ts",
    'import { createMachine } from "xstate";\ntype A = 1;\n\ncreateMachine({ initial: "a", states: { a: { on: { GO: "b" } } } });',
    /\(at src\/other\.ts:4\)/,
  ],
])("names the file and line of %s", async (_, name, text, message) => {
  const cwd = await project({ "src/main.ts": 'import "./other";', [name]: text });
  await expect(loadModel("src/main.ts", { cwd })).rejects.toThrow(message);
});
