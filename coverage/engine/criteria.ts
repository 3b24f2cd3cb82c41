/** The names of the coverage criteria. */
export const criteria = [
  "states",
  "transitions",
  "guards",
  "cases",
  "forbidden",
  "effects",
  "pairs",
  "conditions",
] as const;
/**
 * A coverage criterion:
 * - `states`: every state was active.
 * - `transitions`: every transition was taken.
 * - `guards`: every guard was true once and false once, and so was each operand of `and`, `or` and `not`.
 * - `cases`: every payload case, timer and actor outcome was applied in every configuration that handles it, and led to every
 *   configuration that it can lead to.
 * - `forbidden`: every event was sent in every configuration that has no transition for it, and changed nothing.
 * - `effects`: every transition was taken with each distinct set of effects, and with each change that it can make to a context field.
 * - `pairs`: every transition was taken after every transition that can precede it.
 * - `conditions`: every arm of `&&`, `||`, `and` and `or` decided its guard, once as true and once as false. So did every
 *   branch inside `assign` and `enqueueActions` for its action's result.
 */
export type Criterion = (typeof criteria)[number];

/** The default criteria. They exclude `effects` and `pairs`, which have many items, and `conditions`, which traces the guards. */
export const usualCriteria: readonly Criterion[] = ["states", "transitions", "guards", "cases", "forbidden"];
