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
  ...[
    "a command of a client loads a few files, and no part of a node",
    "the bundle has all parts of a node, and nothing of the tools",
    "a command that is not known, and help, know every command",
    "quorate/testing loads neither NATS nor LevelDB, and quorate loads no part of it",
    "quorate/client loads its modules from a few files, and no statechart",
  ].map((test) => ({
    file: "test/cli/loading.e2e.test.ts",
    test,
    kind: "internal",
    reason: "The test names or counts internal files of the build.",
  })),
  {
    file: "test/cli/package.e2e.test.ts",
    test: "the build removes comment lines, but changes no template, shebang or hint for bundlers",
    kind: "internal",
    reason: "The test runs a script of the build, which the bundler has replaced.",
  },
  {
    file: "test/api/event-loop.e2e.test.ts",
    test: "is told once, with its cause",
    kind: "internal",
    reason: "The watch of the event loop has no timer of its own, and gets the lateness of the node's.",
  },
  ...[
    "under a limit of 384 MiB, the young generation grows to 32 MiB",
    "under a limit of 512 MiB, the young generation grows to 32 MiB",
    "under a limit of 1024 MiB, the young generation grows to 64 MiB",
    "under a limit of 4096 MiB, the young generation grows to 128 MiB",
    "dead buffers take little of 256 MiB if V8 has the flag, and no V8 prints an error",
    "dead buffers take little of 512 MiB if V8 has the flag, and no V8 prints an error",
  ].map((test) => ({
    file: "test/cli/heap-growth.e2e.test.ts",
    test,
    kind: "internal",
    reason: "The test replaces setInterval, but the heap is tuned after each collection.",
  })),
  ...["a promise", "a child", "a timer without a delay", "a flag that it resets", "raise"].map((way) => ({
    file: "test/actors/date-loops.test.ts",
    test: `a loop through ${way} is reported and slowed down, and takes events`,
    kind: "wrong result",
    reason: "The delay also stalled correct loops, so a loop is only reported.",
  })),
  ...[
    "leaves the invoking state > on another event drops the end",
    "stops its spawned child > on another event drops the end",
    "finishes with an invoked child > on another event drops the end",
    "finishes with a spawned child > on another event drops the end",
    "has left a state on a child's message of an earlier step, and stops the child later",
  ].map((rest) => ({
    file: "test/actors/ends.test.ts",
    test: `a parent that ${rest}`,
    kind: "wrong result",
    reason: "Without a worker, the second event overtook the child's answer to the first.",
  })),
  ...[
    ["'CANCEL'", "cancelled"],
    ["'CHANGE'", "paying"],
    ["'CHANGE', 'WAIT'", "waiting"],
  ].map(([inputs, state]) => ({
    file: "test/actors/drop-list.test.ts",
    test: `a child's late event after [ ${inputs} ] and its own undefined leads to '${state}'`,
    kind: "wrong result",
    reason: "Without a worker, the event overtook an older message of the child.",
  })),
  {
    file: "test/actors/family/family-order.test.ts",
    test: "only a timer of an actor with a family waits",
    kind: "internal",
    reason: "An event waits for its family too.",
  },
  {
    file: "test/limits/actors.test.ts",
    test: "the limit of: family whose overdue timers",
    kind: "wrong result",
    reason: "In a family of over 32 actors, a parent's timer overtook an earlier one of its child.",
  },
  {
    file: "test/actors/deadlines.test.ts",
    test: "an actor without an overdue timer is read once for each step",
    kind: "internal",
    reason: "A send to a parent reads its children, whose deadlines it overtook.",
  },
  {
    file: "test/cli/program.test.ts",
    test: "cluster status > prints a table for people",
    kind: "wording",
    reason: "The table has the version number.",
  },
  {
    file: "test/coverage/kept-tests.e2e.test.ts",
    test: "the tests of a chart > explain a failure under node:test",
    kind: "wording",
    reason: "A failing test begins with a sentence about the change.",
  },
  {
    file: "test/coverage/kept-tests.e2e.test.ts",
    test: "the tests of a chart > explain a failure under vitest",
    kind: "wording",
    reason: "A failing test begins with a sentence about the change.",
  },
  {
    file: "test/coverage/check-projects.e2e.test.ts",
    test: "passes --strict with a finding that is only listed, and says what it has reached",
    kind: "wording",
    reason: "The report also lists the transition that is never taken.",
  },
  {
    file: "test/docs/coverage.e2e.test.ts",
    test: "docs/guides/COVERAGE.md: the example covers everything once it has payloads",
    kind: "wording",
    reason: "The file has further comments, which list the transitions without a test and the events of each state.",
  },
  {
    file: "test/coverage/own-charts.e2e.test.ts",
    test: "confirms no fault in any chart of the catalogue",
    kind: "wording",
    reason: "The report also lists the transitions that its search never took. The exit code is the same.",
  },
  ...[
    "with its store in memory: every case in every state",
    "with its store on disk: every state and transition",
    "and one that does not is found out",
    "over a NATS server: every state",
  ].map((rest) => ({
    file: "test/coverage/real-peer.e2e.test.ts",
    test: `a real peer does what its chart says > ${rest}`,
    kind: "internal",
    reason: "The test builds the internal PeerHost, which takes its node's services as an argument of their own.",
  })),
];
