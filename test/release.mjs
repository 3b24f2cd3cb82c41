/**
 * `npm run test:release`: all tests with every sweep at its full length, the previous release's tests, and the upgrades
 * from all releases. A second run on the same commit continues the first. `--left` prints the steps that are left, and
 * `--fresh` starts over. Any other arguments go to vitest, which then runs once, at full length.
 */
import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { runSteps } from "./releases/resumable.mjs";

const root = join(import.meta.dirname, "..");
/** An interruption loses one step, but the end of each step leaves workers idle. */
const filesPerStep = 20;

const node = (args, env) =>
  spawnSync(process.execPath, args, { cwd: root, stdio: "inherit", env: { ...process.env, ...env } }).status === 0;
const vitest = (args) => node(["node_modules/vitest/vitest.mjs", "run", ...args], { QUORATE_FULL: "1" });

function stepsOfTests() {
  const files = readdirSync(import.meta.dirname, { recursive: true, encoding: "utf8" })
    .map((name) => `test/${name.replaceAll("\\", "/")}`)
    .filter((file) => file.endsWith(".test.ts") && !/^test\/(fixtures|procedures\/releases)\//.test(file))
    .toSorted();
  const folderOf = (file) => file.split("/", 2).join("/");
  return [...new Set(files.map(folderOf))].flatMap((folder) => {
    const inFolder = files.filter((file) => folderOf(file) === folder);
    const count = Math.ceil(inFolder.length / filesPerStep);
    return Array.from({ length: count }, (_, part) => ({
      name: count === 1 ? folder : `${folder} ${part + 1}/${count}`,
      run: () => vitest(inFolder.filter((_file, at) => at % count === part)),
    }));
  });
}

const args = process.argv.slice(2);
const steps = [
  { name: "check", run: () => node(["cli/build/check.mjs"]) },
  ...stepsOfTests(),
  { name: "test:previous", run: () => node(["test/releases/previous/run.mjs"]) },
  { name: "test:upgrade", run: () => node(["test/releases/upgrade.mjs"]) },
];
const options = { root, isFresh: args.includes("--fresh"), isListOnly: args.includes("--left"), print: console.log };
const isWholeRun = args.every((arg) => arg === "--fresh" || arg === "--left");
if (!(isWholeRun ? runSteps(steps, options) : vitest(args))) process.exitCode = 1;
