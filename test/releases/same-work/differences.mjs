/**
 * The work that the current build does worse than a release. An entry has the `work` and the `release` as the comparison
 * prints them, and a `reason`. It excuses nothing against the other release.
 */
export const differences = { loads: [], tools: [] };
