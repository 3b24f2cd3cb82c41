/** `node test/releases/upgrade.mjs [FILES] [--VITEST_OPTION=VALUE]` runs the tests that need builds of releases. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { buildOf, buildsFolder } from "./builds.mjs";
import { previousRelease, releases } from "./commits.mjs";

const args = process.argv.slice(2);
const flags = args.filter((arg) => arg.startsWith("-"));
const paths = args.filter((arg) => !flags.includes(arg));
if (paths.length === 0) paths.push("test/system/procedures/releases", "test/system/acceptance/upgrade.e2e.test.ts");

try {
  for (const release of paths.every((path) => path.includes("rolling")) ? [previousRelease] : releases)
    buildOf(release);
  execFileSync(process.execPath, ["node_modules/vitest/vitest.mjs", "run", ...paths, ...flags], {
    cwd: join(import.meta.dirname, "../.."),
    stdio: "inherit",
    env: { ...process.env, QUORATE_RELEASES: buildsFolder },
  });
} catch (error) {
  console.error(`the upgrade tests have failed: ${error.message}`);
  process.exitCode = 1;
}
