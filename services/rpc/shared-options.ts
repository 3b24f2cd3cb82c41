/**
 * An application may pass the same options object to different calls. These lists name the options that a call ignores although they belong to other
 * calls, because ignoring them cannot surprise the caller. Any other unknown option fails with INVALID_ARGUMENT.
 */

/** A read repair changes no result, so every call accepts its option. */
export const ignoredByAll: readonly string[] = ["readRepair"];

/** These options set a condition or a lifetime for a write. Only reads may ignore them: a write that did so would not do what its caller expects. */
const changeOptions = ["guard", "ttlMs", "keepTtl", "session", "mode", "ifAvailable", "weight", "value", "once"];

/**
 * These options narrow what a call returns. Calls on a single key ignore them. A range write such as `clear` must not, because ignoring `limit` would
 * delete too much.
 */
const rangeOptions = ["limit", "reverse", "cursor", "values", "from", "changes"];

export const ignoredByRangeReads: readonly string[] = [...ignoredByAll, ...changeOptions];
export const ignoredByKeyWrites: readonly string[] = [...ignoredByAll, ...rangeOptions];
export const ignoredByKeyReads: readonly string[] = [...ignoredByAll, ...changeOptions, ...rangeOptions];

/** The names of the fields that have a value. A field that is `undefined` counts as left out. */
export function givenNames(options: object): string[] {
  return Object.keys(options).filter((name) => Reflect.get(options, name) !== undefined);
}
