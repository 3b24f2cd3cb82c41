/**
 * `node test/releases/upgrade.mjs [FILES | COUNT] [--VITEST_OPTION=VALUE]` runs the tests that need builds of releases.
 * A count, such as 2, stands for the upgrades from that many of the last releases.
 */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { buildOf, buildsFolder } from "./builds.mjs";
import { releases, sameFormat } from "./commits.mjs";

const folder = "test/system/procedures/releases";
const args = process.argv.slice(2);
const flags = args.filter((arg) => arg.startsWith("-"));
const count = args.find((arg) => /^[1-9]\d?$/.test(arg));
const last = count === undefined ? [] : releases.slice(-Number(count));
const paths = args.filter((arg) => !flags.includes(arg) && arg !== count);
if (last.length + paths.length === 0) paths.push(folder, "test/system/acceptance/upgrade.e2e.test.ts");

try {
  // A test file that is named after a release needs only that build.
  const named = paths.flatMap((path) => releases.find((release) => path.includes(release)) ?? releases);
  for (const release of [...last, ...named]) buildOf(release);
  const files = [...paths, ...last.map((one) => `${folder}/${sameFormat.includes(one) ? "same-format" : one}`)];
  execFileSync(process.execPath, ["node_modules/vitest/vitest.mjs", "run", ...files, ...flags], {
    cwd: join(import.meta.dirname, "../.."),
    stdio: "inherit",
    env: { ...process.env, QUORATE_RELEASES: buildsFolder, QUORATE_LAST_RELEASES: count },
  });
} catch (error) {
  console.error(`the upgrade tests have failed: ${error.message}`);
  process.exitCode = 1;
}
