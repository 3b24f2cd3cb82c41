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
const groups = [];

export const differences = groups.flatMap(({ tests, ...group }) =>
  Object.entries(tests).flatMap(([file, names]) => names.map((test) => ({ file, test, ...group }))),
);
