/**
 * Varies a route so that only some elements of a list pass a test. With any other list that has elements, `every` and
 * `some` give the same result.
 */
import type { Reached } from "./executor.ts";
import type { Action } from "./inferred-cases.ts";
import type { Sample, Samples } from "./samples.ts";

const withSamples = (action: Action, samples: Samples): Action => ({ ...action, one: { ...action.one, samples } });

/** Gives each list of a payload a second element, which has the default values. */
function withSecondElements(action: Action): Action[] {
  const { template, samples } = action.one;
  return template.places
    .filter(({ kind }) => kind === "list")
    .map(({ path: list }) => {
      const changed = [...samples].map(([path, sample]): [string, Sample] => [
        path,
        path.startsWith(`${list}.`) ? { ...sample, isForFirst: true } : sample,
      ]);
      return withSamples(action, new Map(changed).set(list, { value: 2 }));
    });
}

/** Yields the variations of a route. Each begins with the start, and changes, adds or omits one step. */
export function* mixedRoutes(route: readonly Reached[]): Generator<Action[]> {
  const actions = route.map(({ action }) => action);
  for (const [at, action] of actions.entries()) {
    for (const longer of withSecondElements(action)) yield actions.with(at, longer);
    if (at === 0) continue;
    const { template } = action.one;
    for (const samples of template.isEmpty ? [new Map()] : [new Map(), template.otherSamples()])
      yield actions.toSpliced(at + 1, 0, withSamples(action, samples));
    yield actions.toSpliced(at, 1);
  }
}
