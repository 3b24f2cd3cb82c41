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
  {
    file: "test/cli/help-examples.e2e.test.ts",
    test: "the examples of quorate verify run",
    kind: "wording",
    reason: "The help has a further example, and the old test does not make its backup file.",
  },
  {
    file: "test/cli/health.e2e.test.ts",
    test: "answers /live, /ready and /metrics",
    kind: "wording",
    reason: "The old page lacks two added metrics.",
  },
  {
    file: "test/cli/runtimes.e2e.test.ts",
    test: "the built package passes the smoke test > with the binary types of another realm, and without a list of active resources",
    kind: "wording",
    reason: "The old smoke test removes an entry's expiry in a transaction, which prints a warning on stderr.",
  },
  {
    file: "test/cli/flags.test.ts",
    test: "a repeated list adds to the first",
    kind: "internal",
    reason: "The old fake client lacks the internal call of `cluster access`.",
  },
  {
    file: "test/cli/program.test.ts",
    test: "cluster > sets what a user may do, shows all rules, and says what they rely on",
    kind: "internal",
    reason: "The old fake client lacks the internal call of `cluster access`.",
  },
  {
    file: "test/cli/kv-surprises.test.ts",
    test: "put v --ttl=60000 --json warns of milliseconds",
    kind: "wrong result",
    reason: "Under --json a command prints no prose, as in 0.7.0.",
  },
];
