/**
 * `npm run test:upgrade [-- COMMIT]`: runs the rolling upgrade against the last release. That release is built from the git history, once, into
 * node_modules/.cache.
 */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const lastRelease = "b3d3653";
const root = join(import.meta.dirname, "../..");
const run = (command, args, options) => execFileSync(command, args, { cwd: root, stdio: "inherit", ...options });

function commitOf(name) {
  try {
    return run("git", ["rev-parse", "--verify", "--quiet", `${name}^{commit}`], {
      stdio: "pipe",
      encoding: "utf8",
    }).trim();
  } catch {
    throw new Error(`this clone has no commit ${name}; if it is shallow, run "git fetch --unshallow"`);
  }
}

function built(commit) {
  const checkout = join(root, "node_modules/.cache/quorate-releases", commit);
  const stamp = join(checkout, ".built");
  if (existsSync(stamp)) return checkout;
  const npm = process.env.npm_execpath;
  if (npm === undefined) throw new Error('start this script with "npm run test:upgrade"');
  rmSync(checkout, { recursive: true, force: true });
  mkdirSync(checkout, { recursive: true });
  run("git", ["clone", "--quiet", "--no-checkout", ".", checkout]);
  run("git", ["checkout", "--quiet", "--detach", commit], { cwd: checkout });
  for (const args of [
    ["ci", "--no-audit", "--no-fund"],
    ["run", "build"],
  ])
    run(process.execPath, [npm, ...args], { cwd: checkout });
  writeFileSync(stamp, "");
  return checkout;
}

try {
  const env = { ...process.env, QUORATE_OTHER_BUILD: built(commitOf(process.argv[2] ?? lastRelease)) };
  run(process.execPath, ["test/acceptance/run.mjs", "test/acceptance/upgrade.test.ts"], { env });
} catch (error) {
  console.error(`the upgrade test has failed: ${error.message}`);
  process.exitCode = 1;
}
