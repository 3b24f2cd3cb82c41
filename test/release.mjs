/** `npm run test:release [-- FILES]`: all tests with every sweep at its full length, then the upgrades from all earlier releases. */
import { spawnSync } from "node:child_process";

const passes = (args, env) => spawnSync(process.execPath, args, { stdio: "inherit", env }).status === 0;

const args = process.argv.slice(2);
const results = [passes(["node_modules/vitest/vitest.mjs", "run", ...args], { ...process.env, QUORATE_FULL: "1" })];
if (args.length === 0) results.push(passes(["test/releases/upgrade.mjs"], process.env));
if (results.includes(false)) {
  console.error(`the release run has failed: ${results[0] ? "see the upgrade tests" : "see the first summary"} above`);
  process.exitCode = 1;
}
