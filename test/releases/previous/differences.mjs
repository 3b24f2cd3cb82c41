/**
 * The tests of the previous release that rightly fail with the current code. Empty this list at each release.
 *
 * A group has the full names of its `tests` by file, a `reason`, and one of these as its `kind`:
 * - "wrong result": the test expects a result that was wrong. CHANGELOG.md lists the correction.
 * - "break": the test uses something that has a row under the changelog's breaking changes.
 * - "wording": only a message, a page or the version number differs.
 * - "internal": the test reads internal keys, records or modules.
 * - "speed": the test fails only on a slow machine.
 *
 * A test whose group has `when` may pass, and is excused only if its error matches.
 */
const groups = [
  {
    kind: "break",
    reason: "`ttlMs: undefined` no longer makes an entry permanent.",
    tests: {
      "test/system/procedures/ledger.e2e.test.ts": ["notices a lost TTL"],
      "test/system/docs/tickets.e2e.test.ts": [
        "no seat is sold twice, and each purchase has one charge, although a node and a copy are killed",
      ],
      "test/system/docs/tickets.test.ts": [
        "a hold expires although it was renamed, and a sold seat does not",
        "a charge that outlasts the hold is refunded",
      ],
    },
  },
  {
    kind: "break",
    reason: "A bare `--timeout` below 100 is refused.",
    tests: { "test/cli/program.test.ts": ["which cluster > is the one of NATS_URL when there is no up.json"] },
  },
  {
    kind: "break",
    reason: "A restore writes only into what is closed, and 0.1.0 has closed nothing.",
    tests: { "test/cli/commands/backup.e2e.test.ts": ["a restore that 0.1.0 has left unfinished goes on"] },
  },
  {
    kind: "break",
    reason: "`context` is not called, so only `actors check` finds a field that comes from a helper.",
    tests: {
      "test/actors/step/context-fields.test.ts": [
        "with a record of release 0.9: false > refuses an actor that lacks a field of the input until migrate supplies it",
        "with a record of release 0.9: false > refuses an actor that lacks a computed field until migrate supplies it",
        "with a record of release 0.9: false > refuses an actor that lacks a field beside a validated input until migrate supplies it",
        "with a record of release 0.9: true > refuses an actor that lacks a field of the input until migrate supplies it",
        "with a record of release 0.9: true > refuses an actor that lacks a computed field until migrate supplies it",
        "with a record of release 0.9: true > refuses an actor that lacks a field beside a validated input until migrate supplies it",
      ],
    },
  },
  {
    kind: "break",
    reason: "`version` names the terms of an index, and each search reads the seal.",
    tests: {
      "test/actors/calls/list.test.ts": [
        "after migrateAll, a search takes one list and one read for each hit",
        "a version that keeps the terms needs no migrateAll, and lets the former one start actors",
      ],
    },
  },
  {
    kind: "break",
    reason: "A history that names a state which is gone refuses its actor.",
    tests: {
      "test/actors/step/restore.test.ts": [
        "states > a history with a state that is gone needs a migration, unless the history is gone too",
      ],
    },
  },
  {
    kind: "wrong result",
    reason: "An export beside a counter was refused.",
    tests: {
      "test/cli/moved-ensemble.test.ts": [
        "an export of demo is refused if a counter has its prefix",
        "an export of spread is refused if a counter has its prefix",
      ],
    },
  },
  {
    kind: "wording",
    reason: "A message, a report, a reference page or the version differs.",
    tests: {
      "test/coverage/check.e2e.test.ts": [
        "gives each finding its line, writes nothing, and plays a sequence in the inspector",
      ],
      "test/coverage/command.e2e.test.ts": [
        "a machine alone, and with a model > prints the mutation score beside baselines, and fails below a wanted one",
      ],
      "test/system/docs/coverage.e2e.test.ts": [
        "docs/guides/COVERAGE.md: the example covers everything once it has payloads",
      ],
      "test/gateway/reference.test.ts": [
        "docs/reference/GATEWAY.md is up to date",
        "docs/reference/gateway.asyncapi.json is up to date",
      ],
      "test/actors/step/context-fields.test.ts": ["refuses a child until migrateChildren supplies its field"],
      "test/actors/children.test.ts": [
        "A7: a child machine > is spawned, stored as a reference, passed to a sibling, and forgotten after its stop",
      ],
      "test/cli/program.test.ts": ["cluster status > prints a table for people"],
    },
  },
  {
    kind: "internal",
    reason: "The test writes a record or a receipt itself, or weighs the package.",
    tests: {
      "test/cli/package.e2e.test.ts": ["unpacks to at most 12.7 MB"],
      "test/actors/runtime.test.ts": [
        "a message from a child that is delivered twice (A7) > is dropped if a successor runs",
        "a message from a child that is delivered twice (A7) > is taken if the child has started its successor",
      ],
      "test/actors/step/context-fields.test.ts": [
        "a context function that throws for made-up inputs and for its own result > has an actor refused exactly if each of its results has gained a field",
      ],
      "test/actors/storage/records.test.ts": ['reads a record with {"format":5}: ACTOR_MISMATCH'],
      "test/services/features/transactions/client/once.test.ts": [
        "refuses a bad id, and a key that holds something else",
      ],
    },
  },
  {
    kind: "break",
    reason: "A Keyv with a namespace no longer reads and deletes keys outside it, which can be the application's.",
    tests: {
      "test/api/keyv.test.ts": [
        "without key prefixes, an entry of version 0.1.0 is found, and does not return after it was replaced",
      ],
    },
  },
  {
    kind: "wording",
    reason: "The error for a repeated once says that the first event was applied.",
    tests: {
      "test/actors/storage/event-print.test.ts": [
        "send and a stored event refuse another event, also with the longest names",
      ],
    },
  },
  {
    kind: "internal",
    reason: "The test takes format 3 for that of a later release, or lists the charts without that of a watch.",
    tests: {
      "test/cli/commands/backup.e2e.test.ts": ["damage of the file is found before anything is written"],
      "test/coverage/own-charts.e2e.test.ts": ["confirms no fault in any chart of the catalogue"],
    },
  },
  {
    kind: "wrong result",
    reason: "An adapter's key that can mean only one state was refused.",
    tests: { "test/coverage/adapters.test.ts": ["a key that is no state is an error"] },
  },
];

export const differences = groups.flatMap(({ tests, ...group }) =>
  Object.entries(tests).flatMap(([file, names]) => names.map((test) => ({ file, test, ...group }))),
);
