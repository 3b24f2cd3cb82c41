/** Shrinks a failing test to fewer steps, so that the failure is easier to read and to reproduce by hand. */
import { configurationOf } from "../engine/items.ts";
import { shrink } from "../engine/shrink.ts";
import { timeLimit } from "./waiting.ts";
import { repeatTests, Walk, type SearchedPlan, type PlanTest } from "../plan/plan.ts";

export interface StepFailure {
  /** The index of the failing step, or -1 if the initial state is wrong. */
  readonly at: number;
  readonly label: string;
  readonly message: string;
  readonly expected: unknown;
  readonly actual: unknown;
  /** The shortest known sequence of steps that reproduces the failure from a fresh start. */
  readonly path: readonly string[];
}

/** Shrinking is limited in tries and in time, because a real system is slow and test runners have timeouts. */
const maxTries = 12;
const maxMs = 10_000;

/** @param run runs a test from a fresh start */
export async function shortened(
  plan: SearchedPlan,
  test: PlanTest,
  failure: StepFailure,
  run: (test: PlanTest) => Promise<StepFailure | null>,
): Promise<StepFailure> {
  let shortest = failure;
  const last = test.steps[failure.at]?.label ?? "";
  let labels = test.steps.slice(0, failure.at + 1).map(({ label }) => label);
  let tries = 0;
  const isLate = timeLimit(maxMs);
  /** Whether a shorter sequence also fails at its last step. Its expectations are recomputed from the chart. */
  const fails = async (fewer: readonly string[]): Promise<boolean> => {
    const [shorter] = repeatTests(plan.model, [{ start: test.start, labels: fewer }]);
    tries += 1;
    const again = shorter?.steps.length === fewer.length ? await run(shorter) : null;
    if (again === null || again.at !== fewer.length - 1) return false;
    labels = [...fewer];
    shortest = again;
    return true;
  };

  let isFound = false;
  for (const way of shortPaths(plan, test, failure.at))
    isFound ||= way.length < failure.at && (await fails([...way, last]));
  for (const fewer of isFound ? [] : shrink(() => labels)) {
    if (tries >= maxTries || isLate()) break;
    if (fewer.at(-1) === last) await fails(fewer);
  }
  return { ...failure, message: shortest.message, path: labels };
}

/** Returns the shortest explored paths to the state before step `at`: one to the same configuration, and one to the same abstract state. */
function shortPaths({ graph }: SearchedPlan, { start: name, steps }: PlanTest, at: number): (readonly string[])[] {
  const start = graph.starts.find((other) => other.name === name);
  if (start === undefined) return [];
  const walk = new Walk(graph, start);
  if (!steps.slice(0, at).every(({ label }) => walk.takeNamed(label))) return [];
  const goal = { key: graph.keyOf(walk.world), configuration: configurationOf(walk.world) };
  const found: (readonly string[])[] = [];
  const paths = new Map<string, readonly string[]>([[start.node.key, []]]);
  // A Map iterator also visits the entries that are added during the loop, which makes this a breadth-first search.
  for (const [key, way] of paths) {
    const node = graph.nodes.get(key);
    const isThere = key === goal.key;
    if (isThere || (found.length === 0 && node?.configuration === goal.configuration)) found.push(way);
    if (isThere) break;
    for (const { input, toKey } of node?.edges ?? []) if (!paths.has(toKey)) paths.set(toKey, [...way, input.label]);
  }
  return found;
}
