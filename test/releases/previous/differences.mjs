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
    kind: "wrong result",
    reason: "An adapter's key that can mean only one state was refused.",
    tests: { "test/coverage/adapters.test.ts": ["a key that is no state is an error"] },
  },
];

export const differences = groups.flatMap(({ tests, ...group }) =>
  Object.entries(tests).flatMap(([file, names]) => names.map((test) => ({ file, test, ...group }))),
);
