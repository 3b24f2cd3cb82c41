/**
 * The run before a release: 20,000 seeds. Half of them have an operator who changes the cluster, and disks that return to older states. It goes on
 * where it was stopped. Docs: docs/internals/RELIABILITY.md.
 */
import { spawnSync } from "node:child_process";

const main = new URL("../../dist/cli/main.js", import.meta.url).pathname;
/** Simulated minutes of faults: every tenth seed has a whole one. */
const minutes = [...Array(9).fill("0.15"), "1"].join(",");

const parts = [
  ["--from", "7000000", "--nodes", "3,4,3,3,4,3,3,5,3"],
  ["--from", "8000000", "--nodes", "3,3,3,3,3,3,3,3,5", "--fixed"],
];

let isClean = true;
for (const [index, part] of parts.entries()) {
  const results = ["--keep-going", "--no-shrink", "--results", `simulation-${index + 1}.ndjson`];
  const args = [main, "simulate", "--seeds", "10000", "--minutes", minutes, ...part, ...results];
  const { status } = spawnSync(process.execPath, args, { stdio: "inherit" });
  isClean &&= status === 0;
}
// Block coverage slows a run down and cannot be resumed, so it is measured on seeds of its own.
const reach = ["test/mutation/run.mjs", "--by-seeds", "--unreached", "--seeds", "500"];
const { status } = spawnSync(process.execPath, reach, { stdio: "inherit" });
process.exitCode = isClean && status === 0 ? 0 : 1;
