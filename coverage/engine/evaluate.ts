/** Evaluates the invariants of a model in one snapshot. */
import { inspect, types } from "node:util";
import type { AnyMachineSnapshot } from "xstate";
import { freeze } from "./freeze.ts";
import { Checkpoint } from "./in-place.ts";
import { messageOf, type World } from "./world.ts";
import { withoutSecretData } from "./secrets.ts";

export type Invariant = (snapshot: AnyMachineSnapshot) => unknown;
export type Invariants = Readonly<Record<string, Invariant>>;

/** Runs `work` at a world's virtual time, and undoes what it changes in place, as `context.items.sort()` does. */
export function observing<T>({ snapshot, nowMs, events }: World, work: () => T): T {
  const checkpoint = new Checkpoint(snapshot.context);
  try {
    return freeze(nowMs, events, work);
  } finally {
    checkpoint.restore();
  }
}

const layout = { depth: 0, breakLength: Infinity, compact: true, maxStringLength: 40 };

/** Says how an invariant fails, such as `returned false`. The result is undefined if it holds. */
export function failureOf(invariant: Invariant, world: World): string | undefined {
  try {
    const result = observing(world, () => invariant(world.snapshot));
    if (result === true) return undefined;
    if (result === false) return "returned false";
    if (types.isPromise(result)) {
      // Nobody else waits for the promise, so its rejection would end the process.
      Promise.resolve(result).catch(() => undefined);
      return "returned a promise, but it cannot be async";
    }
    // A secret that `inspect` has shortened would no longer be recognised.
    return `returned ${withoutSecretData(inspect(withoutSecretData(result), layout))}`;
  } catch (thrown) {
    return `threw: ${withoutSecretData(messageOf(thrown))}`;
  }
}
