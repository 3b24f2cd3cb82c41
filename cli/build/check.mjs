/**
 * `npm run check`: checks lint, types and format side by side, and prints the output of each check in one piece. With
 * `--built`, it leaves out the types that the build has just checked. npm puts the tools on the PATH.
 */
import { exec } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";

const root = join(import.meta.dirname, "../..");
const checks = [
  JSON.parse(readFileSync(join(root, "package.json"), "utf8")).scripts.lint,
  "prettier --check --cache --log-level warn .",
  "tsc -p visualizer/page/tsconfig.json",
  ...(process.argv.includes("--built") ? [] : ["tsc -p tsconfig.build.json --noEmit"]),
];

for (const command of checks)
  exec(command, { cwd: root, maxBuffer: Infinity }, (error, stdout, stderr) => {
    process.stdout.write(`${error === null ? "passed" : "FAILED"}: ${command}\n${stdout}${stderr}`);
    if (error !== null) process.exitCode = 1;
  });
