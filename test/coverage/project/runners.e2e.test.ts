/** Written tests under the runner and the configuration that a project has. Source: docs/reference/GENERATED_TESTS.md, "Test runners". */
import { execFile } from "node:child_process";
import { cp, mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { importSource } from "#coverage/coverage";
import { describeLong } from "#test/support/long";

const root = join(import.meta.dirname, "../../..");
const execute = promisify(execFile);
const door = (imports = ""): string => `import { createMachine } from "xstate"; ${imports}
const target: string = "open";
export const door = createMachine({ id: "door", initial: "shut", states: { shut: { on: { PUSH: target } }, open: {} } });`;
let dir: string;

beforeAll(async () => void (dir = await mkdtemp(join(tmpdir(), "quorate-runners-"))));
afterAll(() => rm(dir, { recursive: true, force: true }));

/** Makes a project with the small package. Jest would compile a linked package, so it is a copy. */
async function project(name: string, files: Readonly<Record<string, string>>, links: string[] = []): Promise<string> {
  const cwd = join(dir, name);
  const own = join(cwd, "node_modules/quorate-coverage");
  await cp(join(root, "dist/quorate-coverage"), own, { recursive: true });
  const { dependencies } = JSON.parse(await readFile(join(own, "package.json"), "utf8")) as { dependencies: object };
  for (const link of [...Object.keys(dependencies), ...links]) {
    await mkdir(dirname(join(cwd, "node_modules", link)), { recursive: true });
    await symlink(join(root, "node_modules", link), join(cwd, "node_modules", link));
  }
  for (const [path, text] of Object.entries({ "package.json": "{}", "src/door.ts": door(), ...files })) {
    await mkdir(dirname(join(cwd, path)), { recursive: true });
    await writeFile(join(cwd, path), text);
  }
  return cwd;
}

async function cover(cwd: string, ...flags: string[]): Promise<string> {
  const args = ["node_modules/quorate-coverage/cli/coverage/main.js", "coverage", "src/door.ts", ...flags];
  return (await execute(process.execPath, args, { cwd, env: { ...process.env, NODE_OPTIONS: "" } })).stdout;
}

it("writes for node:test if the project has no runner, also for TypeScript with a replaced import", async () => {
  const cwd = await project("none", { "src/door.ts": door('import "react-native";') });
  const report = await cover(cwd, "--out", "test");
  expect(report).toContain("react-native is replaced by an inert stand-in: it was not found");
  expect(report).toContain("door.coverage.test.mjs: 2 tests passed");
});

it("importSource has the named exports of a CommonJS file, as a Jest without a transform needs", async () => {
  await writeFile(join(dir, "door.cjs"), 'exports.door = "shut";');
  expect(await importSource("./door.cjs", join(dir, "door.test.js"))).toEqual({
    door: "shut",
    default: { door: "shut" },
  });
});

it("finds the folder and the ending that the owner's configuration of vitest includes", async () => {
  const files = {
    "package.json": '{ "scripts": { "test": "vitest run --config unit.config.mjs" } }',
    "unit.config.mjs": 'export default { test: { include: ["tests/unit/*.spec.ts"] } };',
  };
  const cwd = await project("vitest", files, ["vitest"]);
  expect(await cover(cwd, "--out")).toContain("tests/unit/door.coverage.spec.ts: 2 tests passed");
  expect(await readdir(join(cwd, "src"))).toEqual(["door.ts"]);
  expect(await cover(cwd, "--out", "--check")).toContain("2 tests passed");
});

it("blames the owner's configuration if vitest does not start with it, and gives advice that works", async () => {
  const files = {
    "package.json": '{ "scripts": { "test": "vitest run" } }',
    "vitest.config.mjs": 'export default { plugins: [{ name: "p", config() { throw new Error("no workers"); } }] };',
  };
  const cwd = await project("broken", files, ["vitest"]);
  await expect(cover(cwd, "--out")).rejects.toThrow(/vitest does not start .*no workers.* --runner node:test/);
  expect(await cover(cwd, "--out", "--runner", "node:test")).toContain("door.coverage.test.mjs: 2 tests passed");
});

describeLong(() => {
  describe("Jest", () => {
    beforeAll(async () => {
      await mkdir(join(dir, "jest"));
      await writeFile(join(dir, "jest/package.json"), "{}");
      const packages = ["jest@29", "jest-environment-jsdom@29", "ts-jest@29", "typescript@5"];
      await execute("npm", ["install", "--ignore-scripts", "--no-audit", ...packages], { cwd: join(dir, "jest") });
    });

    const tsJest = { preset: "ts-jest", rootDir: "src", testRegex: "\\.spec\\.ts$" };
    it.each([
      ["ts-jest", tsJest, "", "door.coverage.spec.ts", 'import { door } from "./door";'],
      ["jsdom", { ...tsJest, testEnvironment: "jsdom" }, 'import "gone";', "door.coverage.spec.ts", "importSource("],
      ["no-transform", {}, "", "door.coverage.test.ts", 'require("quorate-coverage")'],
    ])("runs the written file: %s", async (name, jest, imports, file, code) => {
      const cwd = await project(`jest/${name}`, {
        "package.json": JSON.stringify({ scripts: { test: "jest" }, jest }),
        "tsconfig.json": '{ "compilerOptions": { "target": "es2022", "module": "commonjs", "skipLibCheck": true } }',
        "src/door.ts": door(imports),
      });
      expect(await cover(cwd, "--out")).toContain(`${file}: 2 tests passed`);
      expect(await readFile(join(cwd, "src", file), "utf8")).toContain(code);
    });
  });
});
