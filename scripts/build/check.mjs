/**
 * `npm run check`: checks lint, types and format side by side, and prints the output of each check in one piece. With
 * `--quick`, as before `npm test`, it leaves out the types, which the build has just checked, and the format, which is
 * the slowest check. npm puts the tools on the PATH.
 */
import { exec } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";

const root = join(import.meta.dirname, "../..");
/** These settings of V8 and of Go, in which the type checkers are written, trade memory for CPU time. */
const nodeFlags =
  "--min-semi-space-size=64 --max-semi-space-size=64 --single-threaded-gc --max-inlined-bytecode-size-cumulative=100";
const env = { GOGC: "300", ...process.env };
const quick = {
  lint: JSON.parse(readFileSync(join(root, "package.json"), "utf8")).scripts.lint,
  "types of the page": "tsc -p visualizer/page/tsconfig.json",
};
const others = {
  format: `node ${nodeFlags} node_modules/prettier/bin/prettier.cjs --check --cache --log-level warn .`,
  types: "tsc -p tsconfig.build.json --noEmit",
  "types of the scripts": "tsc -p scripts/tsconfig.json",
  "types of the models": "tsc -p test/models/tsconfig.json",
};
const checks = process.argv.includes("--quick") ? quick : { ...quick, ...others };

for (const [name, command] of Object.entries(checks))
  exec(command, { cwd: root, env, maxBuffer: Infinity }, (error, stdout, stderr) => {
    process.stdout.write(`${error === null ? "passed" : "FAILED"}: ${name}\n${stdout}${stderr}`);
    if (error !== null) process.exitCode = 1;
  });
