/**
 * Cleanup helpers. A failing step must not prevent the others: a lock that is not released would keep a node out of its
 * own store.
 */

/** Runs all steps in order, even if some fail. @throws the first error, after all steps have run. */
export async function runAll(steps: readonly (() => Promise<unknown>)[]): Promise<void> {
  const errors: unknown[] = [];
  for (const step of steps) {
    try {
      await step();
    } catch (error) {
      errors.push(error);
    }
  }
  if (errors.length > 0) throw errors[0];
}

/** Runs all steps at the same time. @throws the first step's error among those that fail, after all have ended. */
export async function runTogether(steps: readonly (() => Promise<unknown>)[]): Promise<void> {
  // A step may also throw before it returns a promise.
  const results = await Promise.allSettled(steps.map(async (step) => step()));
  for (const result of results) if (result.status === "rejected") throw result.reason;
}

/** Returns the result of `work`. If it fails, runs `undo`, ignores any error of `undo`, and rethrows. */
export async function orUndo<T>(work: () => Promise<T>, undo: () => Promise<unknown>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    await undo().catch(() => undefined);
    throw error;
  }
}
