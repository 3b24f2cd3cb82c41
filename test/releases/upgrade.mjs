/** `node test/releases/upgrade.mjs [FILES] [--VITEST_OPTION=VALUE]` runs the tests that need builds of all releases. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { buildOf, buildsFolder } from "./builds.mjs";
import { releases } from "./commits.mjs";

const tests = ["test/procedures/releases", "test/acceptance/upgrade.e2e.test.ts"];

try {
  const args = process.argv.slice(2);
  const paths = args.filter((arg) => !arg.startsWith("-"));
  const files = paths.length > 0 ? [] : tests;
  // A test file that is named after a release needs only that build.
  const named = paths.map((path) => releases.find((release) => path.includes(release)));
  for (const release of named.length > 0 && named.every(Boolean) ? named : releases) buildOf(release);
  execFileSync(process.execPath, ["node_modules/vitest/vitest.mjs", "run", "--project=*e2e", ...files, ...args], {
    cwd: join(import.meta.dirname, "../.."),
    stdio: "inherit",
    env: { ...process.env, QUORATE_RELEASES: buildsFolder },
  });
} catch (error) {
  console.error(`the upgrade tests have failed: ${error.message}`);
  process.exitCode = 1;
}
