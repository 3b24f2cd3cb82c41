/** `npm run test:upgrade [-- COMMIT]`: builds the last release from the git history in a temporary folder, and runs the rolling upgrade against it. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const lastRelease = "f145fb24";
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

function build(commit, checkout) {
  const npm = process.env.npm_execpath;
  if (npm === undefined) throw new Error('start this script with "npm run test:upgrade"');
  run("git", ["clone", "--quiet", "--no-checkout", ".", checkout]);
  run("git", ["checkout", "--quiet", "--detach", commit], { cwd: checkout });
  for (const args of [
    ["ci", "--no-audit", "--no-fund"],
    ["run", "build"],
  ])
    run(process.execPath, [npm, ...args], { cwd: checkout });
}

const checkout = mkdtempSync(join(tmpdir(), "quorate-last-release-"));
try {
  build(commitOf(process.argv[2] ?? lastRelease), checkout);
  const env = { ...process.env, QUORATE_OTHER_BUILD: checkout };
  run(process.execPath, ["test/acceptance/run.mjs", "test/acceptance/upgrade.test.ts"], { env });
} catch (error) {
  console.error(`the upgrade test has failed: ${error.message}`);
  process.exitCode = 1;
} finally {
  rmSync(checkout, { recursive: true, force: true });
}
