/** What the plain actions of a step call and write. They run only when somebody asks. */
import { type DryResult, dryRun } from "./dry-run.ts";
import { freeze } from "./freeze.ts";
import { isData } from "./recorders.ts";
import { declares, type Script } from "./scripts.ts";
import { anything } from "./values.ts";
import type { Step } from "./world.ts";

/** The calls of a step are `anything` if the actions cannot be run. */
export type Calls = readonly unknown[] | typeof anything;

const results = new WeakMap<object, DryResult>();

function dryRunsOf({ plain = [] }: Pick<Step, "plain">): DryResult[] {
  return plain.flatMap((action) => {
    if (action === null) return [];
    const result = results.get(action) ?? freeze(action.nowMs, action.seed, () => dryRun(action));
    results.set(action, result);
    return result;
  });
}

export function callsOf(...steps: readonly Pick<Step, "plain" | "delays">[]): Calls {
  const calls = steps.flatMap((step) => [
    ...dryRunsOf(step).flatMap((one) => one.calls),
    ...(step.delays ?? []).map((name) => ["after", name]),
  ]);
  return calls.includes(anything) || steps.some(({ plain }) => plain?.includes(null)) ? anything : calls;
}

/** Gives a variable of an action's file the name that `expected` has in its place, if the file has lost that name. */
export function withFormerNames(steps: readonly Step[], actual: unknown, expected: unknown): unknown {
  const scripts = new Map<string, Script>(steps.flatMap(dryRunsOf).flatMap(({ ownNames }) => [...ownNames]));
  const isRenamed = (now: string, old: string): boolean => {
    const script = scripts.get(now);
    return (
      script !== undefined && /^[\w$]+$/.test(old) && !declares(script, old, "const|let|var|class|function|import")
    );
  };
  const renamed = (one: unknown, other: unknown): unknown => {
    if (typeof one === "string" && typeof other === "string") {
      // A variable stands at the start of a name, which is in angle brackets or at the start of a text.
      const [now, old] = [one, other].map((text) => text.split(/(?<=^|^await |^new |[<(]|, )([\w$]+)/));
      return now?.map((word, at) => (isRenamed(word, old?.[at] ?? "") ? old?.[at] : word)).join("");
    }
    if (!isData(one) || !isData(other)) return one;
    const entries = Object.entries(one).map(([key, part]) => [key, renamed(part, other[key])] as const);
    return Array.isArray(one) ? entries.map(([, part]) => part) : Object.fromEntries(entries);
  };
  return renamed(actual, expected);
}
