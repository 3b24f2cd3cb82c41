/** Compares the results of the previous release's tests with the list of accepted differences. */

/**
 * Returns a line for each failure that is not listed, and for each listed one that has not happened.
 * @param results `{ file, test, state, errors }` of each test. An error outside of any test has an empty `test`.
 */
export function complaintsAbout(results, differences) {
  const isSame = (a, b) => a.file === b.file && a.test === b.test;
  const isExcused = (one) => differences.some((known) => isSame(known, one) && known.when?.test(one.errors) !== false);
  const unlisted = results.filter((one) => one.state !== "passed" && !isExcused(one));
  const outdated = differences
    .filter(({ file, when }) => when === undefined && results.some((one) => one.file === file))
    .filter((known) => !results.some((one) => one.state === "failed" && isSame(known, one)));
  return [
    ...(results.length === 0 ? ["no test has run"] : []),
    ...unlisted.map(({ file, test, state }) => `${state}: ${file}: ${test}`),
    ...outdated.map(({ file, test }) => `listed as a difference, but has not failed: ${file}: ${test}`),
  ];
}
