/**
 * The tests of the previous release that rightly fail with the current code. Empty this list at each release.
 *
 * An entry has the test's `file`, its full name as `test`, a `reason`, and one of these as its `kind`:
 * - "wrong result": the test expects a result that was wrong. docs/operations/upgrading/ lists the correction.
 * - "wording": only a message, a page or the version number differs.
 * - "internal": the test reads internal keys, records or modules.
 */
export const differences = [];
