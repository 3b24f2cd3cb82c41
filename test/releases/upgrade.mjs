/**
 * `npm run test:upgrade [-- FILES AND OPTIONS OF VITEST]`: runs the tests that need earlier releases. Those are built once from the git history, into
 * the user's cache folder, or into the folder that `QUORATE_RELEASES` names. A subfolder that has a release's name counts as its build.
 */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { cacheDirOf } from "#cli/up/debian-packages";
import { commitOf, releases } from "./commits.mjs";

const tests = ["test/procedures/releases", "test/acceptance/upgrade.e2e.test.ts"];
const root = join(import.meta.dirname, "../..");
const folder = resolve(process.env.QUORATE_RELEASES || join(cacheDirOf(process.env), "releases"));
const run = (command, args, options) => execFileSync(command, args, { cwd: root, stdio: "inherit", ...options });

/** A build gets its name only when it is complete, so an interrupted one is never used. */
function build(release) {
  const npm = process.env.npm_execpath;
  if (npm === undefined) throw new Error('start this script with "npm run test:upgrade"');
  const commit = commitOf(release);
  mkdirSync(folder, { recursive: true });
  const checkout = mkdtempSync(join(folder, `${release}.building-`));
  try {
    run("git", ["clone", "--quiet", "--no-checkout", ".", checkout]);
    run("git", ["checkout", "--quiet", "--detach", commit], { cwd: checkout });
    for (const args of [
      ["ci", "--no-audit", "--no-fund"],
      ["run", "build"],
    ])
      run(process.execPath, [npm, ...args], { cwd: checkout });
    // Another run may have finished the same build meanwhile.
    if (!existsSync(join(folder, release))) renameSync(checkout, join(folder, release));
  } finally {
    rmSync(checkout, { recursive: true, force: true });
  }
}

try {
  for (const release of releases) if (!existsSync(join(folder, release))) build(release);
  const args = process.argv.slice(2);
  const files = args.some((arg) => arg.startsWith("test/")) ? [] : tests;
  const env = { ...process.env, QUORATE_RELEASES: folder };
  run(process.execPath, ["test/acceptance/run.mjs", ...files, ...args], { env });
} catch (error) {
  console.error(`the upgrade tests have failed: ${error.message}`);
  process.exitCode = 1;
}
