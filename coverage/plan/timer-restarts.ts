/**
 * Tests the steps that start a pending timer again, as for an idle timeout or a debounce. The other tests take them
 * before any time has passed, when the old timer and the new one would fire together.
 */
import { isNoise } from "../engine/known-behaviour.ts";
import { isEqual } from "../engine/values.ts";
import type { PendingTimer, World } from "../engine/world.ts";
import type { Graph } from "./explore.ts";
import { briefPause, canPause } from "../engine/inputs.ts";
import { type SearchedPlan, type PlanOptions, type PlanTest, Walk } from "./plan.ts";

/** A test lets at most this many timers fire while it waits for the restarted one. */
const maxAdvances = 10;

function restartedBetween(before: World, after: World): PendingTimer | undefined {
  const cancelled = before.timers.filter((old) => !after.timers.some(({ order }) => order === old.order));
  return after.timers.find(
    ({ id, order, isReaction }) => !isReaction && order > before.order && cancelled.some((old) => old.id === id),
  );
}

/** Calls `visit` before and after each step of a plan's tests, with that step's label. */
function alongTests({ graph, tests }: SearchedPlan, visit: (walk: Walk, label: string) => void): void {
  for (const start of graph.starts) {
    for (const { steps } of tests.filter((test) => test.start === start.name)) {
      const walk = new Walk(graph, start);
      for (const { kind, label, taken } of steps) {
        const mayRestart = kind !== "advance" && taken.length > 0;
        if (mayRestart) visit(walk, label);
        walk.takeNamed(label);
        // The step that starts a debounce restarts it only when it is repeated.
        if (mayRestart) visit(walk, label);
      }
    }
  }
}

/** Finds one test for each transition that restarts a timer. */
class Restarts {
  /** The tests by the id of the restarting transition. */
  readonly tests = new Map<string, PlanTest>();
  /** The events of the transitions whose timer has had no visible result yet, by the transition's id. */
  readonly open = new Map<string, string>();
  readonly #graph: Graph;
  readonly #options: Pick<PlanOptions, "maxSteps" | "canDo">;

  constructor(graph: Graph, options: Pick<PlanOptions, "maxSteps" | "canDo">) {
    this.#graph = graph;
    this.#options = options;
  }

  /** Tries the step `label` as a restart at the end of a walk. */
  try(walk: Walk, label: string): void {
    const graph = this.#graph;
    const input = canPause(walk.world) ? graph.inputs.named(walk.world, label) : undefined;
    const step = input && graph.take(walk.world, input)?.step;
    const [id] = step !== undefined && restartedBetween(walk.world, step.world) ? step.taken : [];
    if (id === undefined || (this.tests.has(id) && !this.open.has(id))) return;
    this.open.set(id, input?.kind === "send" ? input.type : "");
    const test = this.#untilTimer(walk.copy(), label);
    const [before, last] = test?.steps.slice(-2) ?? [];
    // A timer whose event a guard refuses does nothing, early or on time.
    if (!test || !last?.taken.length || test.steps.length > (this.#options.maxSteps ?? Infinity)) return;
    const { states, changes, effects } = last.expect;
    const isVisible =
      !isEqual(states, before?.expect.states) ||
      Object.keys(changes).length > 0 ||
      effects.some((effect) => !isNoise(effect, graph.chart.machine));
    if (isVisible || !this.tests.has(id)) this.tests.set(id, test);
    if (isVisible) this.open.delete(id);
  }

  /** Continues a walk with a pause, the step `label`, and the time until the restarted timer fires. */
  #untilTimer(walk: Walk, label: string): PlanTest | undefined {
    const { canDo = () => true } = this.#options;
    if (!canDo(briefPause) || !walk.take(briefPause)) return undefined;
    const before = walk.world;
    const timer = walk.takeNamed(label) ? restartedBetween(before, walk.world) : undefined;
    for (let count = 0; timer !== undefined && count < maxAdvances; count += 1) {
      const advance = this.#graph.inputs.plainAt(walk.world).find((one) => one.kind === "advance" && canDo(one));
      if (!walk.world.timers.some(({ order }) => order === timer.order) || !advance || !walk.take(advance)) break;
      if (walk.world.nowMs >= timer.dueMs) return walk.test();
    }
    return undefined;
  }
}

/** Adds one test for each transition of the plan that restarts a timer. */
export function withTimerRestarts(
  plan: SearchedPlan,
  options: Pick<PlanOptions, "maxSteps" | "canDo"> = {},
): SearchedPlan {
  const { graph } = plan;
  if (![...graph.nodes.values()].some(({ world }) => world.timers.length > 0)) return plan;
  const restarts = new Restarts(graph, options);
  alongTests(plan, (walk, label) => restarts.try(walk, label));
  // The guard of a timer's event may need another payload, or what a later step of a test has assigned.
  const tryOthers = (walk: Walk): void => {
    for (const { type, label } of graph.inputs.sends) {
      if (![...restarts.open.values()].includes(type)) continue;
      restarts.try(walk, label);
      const started = walk.copy();
      if (started.takeNamed(label)) restarts.try(started, label);
    }
  };
  if (restarts.open.size > 0) alongTests(plan, tryOthers);
  const tests = [...plan.tests, ...restarts.tests.values()];
  return { ...plan, tests, steps: tests.reduce((sum, { steps }) => sum + steps.length, 0) };
}

/** Returns the position of the pause in a test of a restart, and the length of any other test. */
export function pauseIn({ steps }: PlanTest): number {
  const at = steps.findIndex(({ label }) => label === briefPause.label);
  return at === -1 ? steps.length : at;
}

/** Lists the ids of the transitions whose restart these tests check. */
export const restartsIn = (tests: readonly PlanTest[]): string[] =>
  tests.flatMap((test) => test.steps[pauseIn(test) + 1]?.taken[0] ?? []);
