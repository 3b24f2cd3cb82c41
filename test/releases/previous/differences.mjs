/**
 * The tests of the previous release that rightly fail with the current code. Empty this list at each release.
 *
 * An entry has the test's `file`, its full name as `test`, a `reason`, and one of these as its `kind`:
 * - "wrong result": the test expects a result that was wrong. docs/operations/upgrading/ lists the correction.
 * - "wording": only a message, a page or the version number differs.
 * - "internal": the test reads internal keys, records or modules.
 * - "speed": the test fails only on a slow machine. It may pass, and is excused only if its error matches `when`.
 */
export const differences = [
  ...["ring command", "actors list"].map((command) => ({
    file: "test/cli/help-examples.e2e.test.ts",
    test: `the examples of quorate ${command} run`,
    kind: "wording",
    reason: "The help has a new example, whose vnode command or index the old test does not set up.",
  })),
  ...["GATEWAY.md", "gateway.asyncapi.json"].map((page) => ({
    file: "test/gateway/reference.test.ts",
    test: `docs/reference/${page} is up to date`,
    kind: "wording",
    reason: "The old page lacks the new call actor-list.",
  })),
  {
    file: "test/limits/cluster.sim.test.ts",
    test: "the limit of: open requests at the leader of an ensemble",
    kind: "internal",
    reason: "The test calls the leader's class directly, and the node's quota now enforces the limit.",
  },
  {
    file: "test/coverage/check.e2e.test.ts",
    test: "prints the reports that the README and the guide show",
    kind: "wording",
    reason: "The report counts the states of the chart that it has reached, and not the snapshots.",
  },
  {
    file: "test/coverage/check.e2e.test.ts",
    test: "names the guards without an implementation, and takes a near miss for a possible crash",
    kind: "wording",
    reason: "The list of what was not searched needs --verbose.",
  },
  {
    file: "test/cli/program.test.ts",
    test: "cluster status > prints a table for people",
    kind: "wording",
    reason: "The table has the version number.",
  },
  {
    file: "test/cli/health.e2e.test.ts",
    test: "answers /live, /ready and /metrics",
    kind: "wording",
    reason: "The old page lacks the new metrics, such as quorate_cluster_nodes.",
  },
  {
    file: "test/cli/package.e2e.test.ts",
    test: "unpacks to at most 15 MB",
    kind: "internal",
    reason: "The size is the project's own budget, which is 16 MB.",
  },
  ...[
    "leaves out the development tools, and no published module imports one",
    "the build removes comment lines, but changes no template, shebang or hint for bundlers",
  ].map((test) => ({
    file: "test/cli/package.e2e.test.ts",
    test,
    kind: "internal",
    reason: "The test names an unpublished file of the models or the build, which are in test/ and scripts/.",
  })),
  ...[
    ["reproduction", "skips a test that fails in a new vitest process, and does not count it"],
    ["reproduction", "skips a test that fails in a new node:test process, and does not count it"],
    [
      "command",
      "a machine alone, and with a model > is covered by payloads that are found or given, and what is not has a reason",
    ],
  ].map(([name, test]) => ({
    file: `test/coverage/${name}.e2e.test.ts`,
    test,
    kind: "speed",
    when: /: (exploring|searching for \w+): .* steps/,
    reason: "The test does not expect the line of progress that both versions print after five seconds.",
  })),
];
