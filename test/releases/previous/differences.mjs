/**
 * The tests of the previous release that rightly fail with the current code. Empty this list at each release.
 *
 * An entry has the test's `file`, its full name as `test`, a `reason`, and one of these as its `kind`:
 * - "wrong result": the test expects a result that was wrong. docs/operations/upgrading/ lists the correction.
 * - "wording": only a message, a page or the version number differs.
 * - "internal": the test reads internal keys, records or modules.
 */
export const differences = [
  {
    file: "test/cli/program.test.ts",
    test: "cluster status > prints a table for people",
    kind: "wording",
    reason: "The table has the version number.",
  },
  {
    file: "test/cli/help-examples.e2e.test.ts",
    test: "the examples of quorate actors acknowledge run",
    kind: "wording",
    reason: "The test runs the examples of the current help, and does not know this new command's placeholder.",
  },
  {
    file: "test/actors/steps.test.ts",
    test: "A10: space is bounded > keepMs starts after the last job, and receipts outlast it",
    kind: "internal",
    reason: "A further key lets the receipts of an expired actor count for the next one with its id.",
  },
];
