/**
 * `--check` of a test file that an earlier release wrote. Such a file cannot be compared with today's text. It is
 * current if its tests pass, are still possible with its payloads, and reach every state and transition that a new plan
 * reaches with those payloads.
 */
import { runInThisContext } from "node:vm";
import { type Criterion, readKept, repeatTests, usualCriteria } from "../coverage.ts";
import { isStandalone } from "../emit/read-test-file.ts";
import { nameOf, nodesIn, parseFile } from "../infer/syntax.ts";
import { type AnyModel, defineModel } from "../model.ts";
import { criterionOf, item } from "../plan/items.ts";
import { type Plan, planCoverage } from "../plan/plan.ts";

const structural: ReadonlySet<Criterion> = new Set(["states", "transitions"]);

export function isOfEarlierRelease(text: string): boolean {
  return /^\/\/ @ts-nocheck: written by /m.test(text);
}

/** Since 0.3.0, a file asserts each step in its own call, and has a step for every guard of the states that it reaches. */
const triesEveryGuard = (text: string): boolean => !isStandalone(text) && !/^\s*chart\.is\(/m.test(text);

/**
 * @param given the user's model, or the bare machine
 * @param today the plan of today's search. Its model contributes only the abstraction, the limits and the waits.
 */
export function coversChart(
  text: string,
  given: AnyModel,
  today: Plan,
  isInferred: boolean,
  criteria?: readonly Criterion[],
): boolean {
  const { abstract, limits, waits } = today.model;
  const bounds = {
    ...(abstract && { abstract }),
    ...(limits && { limits }),
    ...(waits && triesEveryGuard(text) && { waits }),
  };
  const model =
    isStandalone(text) || !isInferred ? given : defineModel(given.machine, { ...inlineModel(text), ...bounds });
  const kept = readKept(text).filter(({ labels }) => labels.length > 0);
  const repeated = repeatTests(model, kept);
  const stepCount = kept.reduce((sum, { labels }) => sum + labels.length, 0);
  if (repeated.reduce((sum, { steps }) => sum + steps.length, 0) !== stepCount) return false;
  const cover = criteria ?? model.cover ?? usualCriteria;
  const wanted = cover.filter((criterion) => structural.has(criterion));
  const plan = planCoverage(model, { cover });
  const covered = new Set([
    ...repeated.flatMap(({ covers }) => covers),
    ...plan.graph.starts.flatMap(({ items }) => items),
  ]);
  // Tests end before a step that does not repeat, so what lies behind one is missing from today's plan too.
  const possible = new Set(today.tests.flatMap(({ covers }) => covers));
  // A new transition may need a payload that the file lacks. It shows in a guard that the file never evaluates.
  const untried = today.graph.chart.transitions
    .filter(
      ({ id, source }) => (source === "" || covered.has(item.state(source))) && !covered.has(item.guard(id, "", false)),
    )
    .map(({ id }) => item.transition(id));
  const reachable = [
    ...plan.tests.flatMap(({ covers }) => covers),
    ...(triesEveryGuard(text) && cover.includes("guards") ? untried : []),
  ];
  return reachable.every((id) => covered.has(id) || !possible.has(id) || !wanted.includes(criterionOf(id)));
}

/**
 * Evaluates the options of the `defineModel` call in a generated file. They are literals, and the check runs the file
 * anyway.
 */
function inlineModel(text: string): object {
  const [options] = nodesIn(parseFile(text)).flatMap((node) =>
    node.type === "CallExpression" && nameOf(node.callee) === "defineModel" ? node.arguments.slice(1) : [],
  );
  if (options?.type !== "ObjectExpression") return {};
  return runInThisContext(`(${text.slice(options.start, options.end)})`) as object;
}
