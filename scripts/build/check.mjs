/**
 * `npm run check`: checks lint, types and format side by side, and prints the output of each check in one piece. With
 * `--quick`, as before `npm test`, it leaves out the types, which the build has just checked, and the format, which is
 * the slowest check. It also leaves out the files that git does not track.
 */
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { globOf, untrackedPaths, withConfigExcluding } from "../untracked.mjs";
import { binOf } from "./bins.mjs";

const root = join(import.meta.dirname, "../..");
/** These settings of V8 and of Go, in which the type checkers are written, trade memory for CPU time. */
const nodeFlags =
  "--min-semi-space-size=64 --max-semi-space-size=64 --single-threaded-gc --max-inlined-bytecode-size-cumulative=100";
const env = { GOGC: "300", ...process.env };
const isQuick = process.argv.includes("--quick");
const leftOut = isQuick ? untrackedPaths() : [];

/** @type {(name: string, args: readonly string[]) => Promise<void>} */
function check(name, args) {
  return new Promise((resolve) => {
    execFile(process.execPath, args, { cwd: root, env, maxBuffer: Infinity }, (error, stdout, stderr) => {
      process.stdout.write(`${error === null ? "passed" : "FAILED"}: ${name}\n${stdout}${stderr}`);
      if (error !== null) process.exitCode = 1;
      resolve();
    });
  });
}

/** @type {(name: string, config: string) => Promise<void>} */
const checkTypes = (name, config) =>
  withConfigExcluding(config, leftOut, (path) => check(name, [binOf("typescript", "tsc"), "-p", path, "--noEmit"]));

const { scripts } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
const lintFlags = scripts.lint.replaceAll('"', "").split(" ").slice(1);
const ignored = leftOut.map((path) => `--ignore-pattern=/${globOf(path)}`);
const format = `${nodeFlags} node_modules/prettier/bin/prettier.cjs --check --cache --log-level warn .`;

const checks = [
  check("lint", [binOf("oxlint", "oxlint"), ...ignored, ...lintFlags]),
  checkTypes("types of the page", "visualizer/page/tsconfig.json"),
];
if (!isQuick)
  checks.push(
    check("format", format.split(" ")),
    checkTypes("types", "tsconfig.build.json"),
    checkTypes("types of the scripts", "scripts/tsconfig.json"),
    checkTypes("types of the models", "test/models/tsconfig.json"),
  );
await Promise.all(checks);
