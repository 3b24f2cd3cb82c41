/**
 * The tests of the previous release that rightly fail with the current code. Empty this list at each release.
 *
 * An entry has the test's `file`, its full name as `test`, a `reason`, and one of these as its `kind`:
 * - "wrong result": the test expects a result that was wrong. docs/operations/upgrading/ lists the correction.
 * - "wording": only a message, a page or the version number differs.
 * - "internal": the test reads internal keys, records or modules.
 * - "speed": the test fails only on a slow machine.
 *
 * A test whose entry has `when` may pass, and is excused only if its error matches.
 */
export const differences = [
  {
    file: "test/visualizer/cluster.e2e.test.ts",
    test: "the page beside a real cluster > a chart is exported as SVG, PNG and Mermaid",
    kind: "wording",
    reason: 'The exports are in the menu "Tools".',
  },
  {
    file: "unhandled",
    test: [
      'page.waitForEvent: Timeout 300000ms exceeded while waiting for event "download"',
      `${"=".repeat(27)} logs ${"=".repeat(27)}`,
      'waiting for event "download"',
      "=".repeat(60),
    ].join("\n"),
    kind: "wording",
    reason: "The test of the exports waits for its download in vain.",
  },
  {
    file: "test/cli/program.test.ts",
    test: "cluster status > prints a table for people",
    kind: "wording",
    reason: "The table has the version number.",
  },
  {
    file: "test/cli/program.test.ts",
    test: "kv > carries out all six operations, and read repair",
    kind: "wrong result",
    reason: "kv delete was silent about a key that does not exist. Its warning costs one get.",
  },
  {
    file: "test/acceptance/actors.e2e.test.ts",
    test: "three workers run 210 orders while workers and nodes are killed, paused and cut off",
    kind: "wrong result",
    reason:
      "The test allows no report, and a late result of a worker that had lost its session was dropped in silence.",
    when: /210,\s*(Array )?\[(\s*"error .*has lost its session.*",)+\s*\],\s*(Array )?\[\],/,
  },
  {
    file: "test/docs/coverage.e2e.test.ts",
    test: "docs/guides/COVERAGE.md: the example covers everything once it has payloads",
    kind: "wording",
    reason: "The header of a new test file has a line of fingerprints.",
  },
  {
    file: "test/cli/restore-targets.e2e.test.ts",
    test: "an empty ensemble takes a restore, with every promise > with tombstones, a released lock and an idle session",
    kind: "speed",
    reason:
      "The restore ends the session at its next renewal, as in 0.7.0. The test passes only if it ends before that.",
    when: /expected true to be false/,
  },
  {
    file: "test/cli/backup-gaps.e2e.test.ts",
    test: 'values that are damaged on all of ["n1","n2","n3"] > are named, and cost no other key',
    kind: "speed",
    reason:
      "The backup warns if the root ensemble takes over 3 s after the restart, as in 0.7.0. The current test waits for it.",
    when: /"warning: t"\.\.\. is not valid JSON/,
  },
];
