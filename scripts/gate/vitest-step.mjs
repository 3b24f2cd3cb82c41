/** Judges a run of vitest by its JSON report too, because vitest exits with 0 when it has skipped a test. */
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { root } from "./commands.mjs";

/**
 * @param {(reportArgs: string[]) => void} start runs vitest with these further arguments, and throws if it fails.
 * @param {string} [tag] The run is filtered by this tag, so only the tests that have it must run.
 * @returns {import("./runner.mjs").Step}
 */
export function vitestStep(start, tag) {
  return (durations) => {
    const directory = mkdtempSync(join(tmpdir(), "quorate-gate-"));
    const path = join(directory, "report.json");
    /** @type {string[]} */
    const problems = [];
    try {
      start(["--reporter=default", "--reporter=json", `--outputFile.json=${path}`]);
    } catch (error) {
      problems.push(/** @type {Error} */ (error).message);
    }
    /** @type {import("vitest/node").JsonTestResult[]} */
    const files = existsSync(path) ? JSON.parse(readFileSync(path, "utf8")).testResults : [];
    rmSync(directory, { recursive: true });
    if (files.length === 0) problems.push("no test has run");
    for (const { name, startTime, endTime, assertionResults } of files) {
      const file = relative(root, name);
      durations.push({ file, ms: endTime - startTime });
      const tests = assertionResults.filter(({ tags }) => tag === undefined || tags.includes(tag));
      if (tests.length === 0) problems.push(`no test has run: ${file}`);
      for (const { status, fullName, failureMessages } of tests) {
        if (status !== "passed") problems.push(`${status}: ${file}: ${fullName}`);
        // The summary is often all that a reader sees of a long log.
        for (const message of failureMessages ?? []) problems.push(`  ${message.split("\n", 1)[0]?.slice(0, 900)}`);
      }
    }
    if (problems.length > 0) throw new Error(problems.join("\n"));
  };
}
