/** Fewer steps that lead to the same failure: people read them, and do them by hand. */
import { configurationOf } from "../plan/items.ts";
import { timeLimit } from "./waiting.ts";
import { repeatTests, type Plan, type PlanTest } from "../plan/plan.ts";

export interface StepFailure {
  /** -1: after the start. */
  readonly at: number;
  readonly label: string;
  readonly message: string;
  readonly expected: unknown;
  readonly actual: unknown;
  /** The fewest steps that are known to lead to it, from a fresh start. */
  readonly path: readonly string[];
}

/** So many ways are tried, for so long: a real system takes its time, and test runners end a test that takes too long. */
const maxTries = 12;
const maxMs = 10_000;

/** @param run does a test anew, from a fresh start */
export async function shortened(
  plan: Plan,
  test: PlanTest,
  failure: StepFailure,
  run: (test: PlanTest) => Promise<StepFailure | null>,
): Promise<StepFailure> {
  let shortest = failure;
  let labels = test.steps.slice(0, failure.at + 1).map(({ label }) => label);
  let tries = 0;
  const isLate = timeLimit(maxMs);
  const isOver = (): boolean => tries >= maxTries || isLate();
  /** Whether the last of these steps fails too. What they must lead to is asked of the chart. */
  const fails = async (fewer: readonly string[]): Promise<boolean> => {
    const [shorter] = repeatTests(plan.model, [{ start: test.start, labels: fewer }]);
    tries += 1;
    const again = shorter?.steps.length === fewer.length ? await run(shorter) : null;
    if (again === null || again.at !== fewer.length - 1) return false;
    labels = [...fewer];
    shortest = again;
    return true;
  };

  const last = labels.at(-1) ?? "";
  let isFound = false;
  for (const way of shortWays(plan, test, failure.at))
    isFound ||= way.length < failure.at && (await fails([...way, last]));
  for (let length = labels.length - 1; length > 0 && !isFound && !isOver(); length = Math.floor(length / 2)) {
    for (let at = 0; at + length < labels.length && !isOver();)
      if (!(await fails(labels.toSpliced(at, length)))) at += length;
  }
  return { ...failure, message: shortest.message, path: labels };
}

/** The shortest ways that the plan knows to where a step of a test begins: to the same state, and to one with the same context too. */
function shortWays({ graph }: Plan, { start: name, steps }: PlanTest, at: number): (readonly string[])[] {
  const start = graph.starts.find((other) => other.name === name);
  if (start === undefined) return [];
  let { world } = start.step;
  for (const { label } of steps.slice(0, at)) {
    const input = graph.inputs.named(world, label);
    const taken = input === undefined ? undefined : graph.take(world, input);
    if (taken === undefined) return [];
    ({ world } = taken.step);
  }
  const goal = { key: graph.keyOf(world), configuration: configurationOf(world) };
  const found: (readonly string[])[] = [];
  const ways = new Map<string, readonly string[]>([[start.node.key, []]]);
  // Those that are added meanwhile are looked at too.
  for (const [key, way] of ways) {
    const node = graph.nodes.get(key);
    const isThere = key === goal.key;
    if (isThere || (found.length === 0 && node?.configuration === goal.configuration)) found.push(way);
    if (isThere) break;
    for (const { input, toKey } of node?.edges ?? []) if (!ways.has(toKey)) ways.set(toKey, [...way, input.label]);
  }
  return found;
}
