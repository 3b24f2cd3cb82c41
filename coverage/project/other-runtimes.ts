/** Bun and Deno run a file of `node:test` with a command of their own, and report its tests in a form of their own. */

export interface ReportedTest {
  readonly title: string;
  /** What the runtime has printed about the test's error. Absent if the test has passed. */
  readonly failure?: string;
}

export interface OtherRuntime {
  /** The arguments of the runtime that come before the test file. */
  readonly testArgs: readonly string[];
  testsIn(output: string): ReportedTest[];
}

/** Bun prints a test's error above its line. */
const bun: OtherRuntime = {
  testArgs: ["test", "--timeout=0"],
  testsIn(output) {
    // A long report ends with a second list of the failures.
    const [report = ""] = output.split(/^\d+ tests? failed:$/m);
    const tests = report.matchAll(/([^]*?)^\((pass|fail)\) (?:.*? > )?(.*?)(?: \[[\d.]+m?s\])?$/gmy);
    return Array.from(tests, ([, failure = "", result, title = ""]) =>
      result === "pass" ? { title } : { title, failure },
    );
  },
};

/** Deno prints TAP, in which the tests of a suite are indented, and an error is one line of JSON. */
const deno: OtherRuntime = {
  testArgs: ["test", "--allow-all", "--no-check", "--reporter=tap"],
  testsIn(output) {
    const tests = output.matchAll(/^ {4}(not )?ok \d+ - (?!.* # SKIP$)(.*)(?:\n +---\n +(\{.*\})$)?/gm);
    return Array.from(tests, ([, not, title = "", error = "{}"]) =>
      not === undefined ? { title } : { title, failure: (JSON.parse(error) as { message?: string }).message ?? "" },
    );
  },
};

/** The runtime of this process, unless that is Node.js. */
export const otherRuntime: OtherRuntime | undefined =
  "bun" in process.versions ? bun : "deno" in process.versions ? deno : undefined;
