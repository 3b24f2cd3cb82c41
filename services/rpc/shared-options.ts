/**
 * One object of options can serve several calls. These lists name the options of other calls that a call ignores, because ignoring them cannot
 * mislead. Any other option that a call does not take is refused.
 */

/** These options choose how an ensemble or the ring reaches its replicas. Every call accepts them. */
export const ignoredByAll: readonly string[] = ["readRepair", "n", "r", "w", "pr", "pw", "resolve"];

/** These options put a condition or a lifetime on a change. A call that changes something and ignored one would break the caller's expectation. */
const changeOptions = ["guard", "ttlMs", "session", "mode", "ifAvailable", "weight", "value", "once"];

/** These options narrow what a call returns. They mean nothing for a single key, but `clear` must not ignore a `limit`. */
const rangeOptions = ["limit", "reverse", "cursor", "values", "from", "changes"];

export const ignoredByRangeReads: readonly string[] = [...ignoredByAll, ...changeOptions];
export const ignoredByKeyWrites: readonly string[] = [...ignoredByAll, ...rangeOptions];
export const ignoredByKeyReads: readonly string[] = [...ignoredByAll, ...changeOptions, ...rangeOptions];

/** The names of the fields that have a value. A field that is `undefined` counts as left out. */
export function givenNames(options: object): string[] {
  return Object.keys(options).filter((name) => Reflect.get(options, name) !== undefined);
}
