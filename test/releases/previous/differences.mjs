/**
 * The tests of the previous release that rightly fail with the current code. Empty this list at each release.
 *
 * An entry has the test's `file`, its full name as `test`, a `reason`, and one of these as its `kind`:
 * - "wrong result": the test expects a result that was wrong. CHANGELOG.md lists the correction.
 * - "wording": only a message, a page or the version number differs.
 * - "internal": the test reads internal keys, records or modules.
 * - "speed": the test fails only on a slow machine.
 *
 * A test whose entry has `when` may pass, and is excused only if its error matches.
 */
export const differences = [
  {
    file: "test/cli/restore-targets.e2e.test.ts",
    test: "an empty ensemble takes a restore, with every promise > and an idle session lives on",
    kind: "wrong result",
    reason: "The test is marked as failing, because a restore ended an idle session.",
  },
  {
    file: "test/cli/program.test.ts",
    test: "cluster status > prints a table for people",
    kind: "wording",
    reason: "The table has the version number.",
  },
];
