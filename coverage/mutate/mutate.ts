/** Mutation testing: measures the share of mutants that a suite distinguishes from the original chart. */
import { activePaths, readChart, type Chart } from "../engine/chart.ts";
import type { GraphEdge } from "../plan/explore.ts";
import type { Input } from "../engine/inputs.ts";
import { item } from "../engine/items.ts";
import type { AnyModel } from "../engine/model.ts";
import { mutantsOf, operators, type Mutant, type Operator } from "./mutants.ts";
import { expectationOf, type SearchedPlan, type PlanTest } from "../plan/plan.ts";
import { firstDifference } from "../run/run.ts";
import { isEqual } from "../engine/values.ts";
import { Stepper, type World } from "../engine/world.ts";

export interface Survivor {
  readonly operator: Operator;
  readonly text: string;
  /** Whether the mutant matches the original in every explored step. Such a mutant is probably equivalent. */
  readonly isLike: boolean;
}

export interface Equivalent {
  readonly operator: Operator;
  readonly text: string;
  readonly why: string;
}

export interface OperatorScore {
  readonly operator: Operator;
  readonly mutants: number;
  readonly killed: number;
  readonly equivalent: number;
}

export interface MutationReport {
  readonly mutants: number;
  readonly killed: number;
  /** The mutants that provably behave like the original chart. No test can kill them. */
  readonly equivalent: readonly Equivalent[];
  /** The killed share of the non-equivalent mutants, from 0 to 1. */
  readonly score: number;
  readonly operators: readonly OperatorScore[];
  readonly survivors: readonly Survivor[];
}

export function mutate(model: AnyModel, plan: SearchedPlan): MutationReport {
  const events = [...new Set(plan.graph.inputs.sends.map(({ type }) => type))];
  const mutants = mutantsOf(model.machine, events);
  const tests = plan.tests.map((test) => ({ test, covers: new Set(test.covers) }));
  const killed = new Set(mutants.filter((one) => isKilled(model, one, readChart(model.machine, one.edit), tests)));
  const isLeft = (mutant: Mutant): boolean => !killed.has(mutant);
  // A mutant that a test has killed is not equivalent, even if it has a proof.
  const equivalent = mutants.filter((mutant) => mutant.equivalent !== "" && isLeft(mutant));
  const faults = mutants.length - equivalent.length;
  return {
    mutants: mutants.length,
    killed: killed.size,
    equivalent: equivalent.map(({ operator, text, equivalent: why }) => ({ operator, text, why })),
    score: ratio(killed.size, faults),
    operators: operators
      .map((operator) => ({
        operator,
        mutants: mutants.filter((mutant) => mutant.operator === operator).length,
        killed: [...killed].filter((mutant) => mutant.operator === operator).length,
        equivalent: equivalent.filter((mutant) => mutant.operator === operator).length,
      }))
      .filter((line) => line.mutants > 0),
    survivors: mutants
      .filter((mutant) => isLeft(mutant) && mutant.equivalent === "")
      .map((mutant) => ({ operator: mutant.operator, text: mutant.text, isLike: isLikeOriginal(plan, mutant) })),
  };
}

function ratio(part: number, all: number): number {
  return all === 0 ? 1 : part / all;
}

interface Killer {
  readonly test: PlanTest;
  readonly covers: ReadonlySet<string>;
}

/** Whether any test kills a mutant. Only tests that reach the mutated element are run, because the others cannot differ. */
function isKilled(model: AnyModel, mutant: Mutant, chart: Chart, tests: readonly Killer[]): boolean {
  const touching = tests.filter(({ covers }) => mutant.touches.some((touch) => touch === "*" || covers.has(touch)));
  const shortestFirst = touching.map(({ test }) => test).sort((a, b) => a.steps.length - b.steps.length);
  return firstDifference(model, chart, shortestFirst) !== null;
}

/** Whether the mutant behaves like the original in every explored step that reaches the mutated element. */
export function isLikeOriginal(plan: SearchedPlan, mutant: Mutant): boolean {
  const { graph, model } = plan;
  const chart = readChart(model.machine, mutant.edit);
  const stepper = new Stepper(chart, model);
  for (const start of graph.starts) {
    const step = stepper.start(start.input, start.name);
    const wanted = expectationOf(model, null, start.step);
    if (step.error !== null || !isEqual(expectationOf(model, null, step), wanted)) return false;
  }
  for (const node of graph.nodes.values()) {
    if (node.edges === undefined || node.world.snapshot.status !== "active") continue;
    const around = new Set(activePaths(node.world.snapshot.value).map((path) => item.state(path)));
    const isMet = (edge: GraphEdge): boolean =>
      mutant.touches.some((touch) => touch === "*" || around.has(touch) || edge.items.includes(touch));
    const edges = node.edges.filter(isMet);
    if (edges.length === 0) continue;
    const world = transplanted(node.world, chart.machine);
    if (edges.some(({ input }) => behavesDifferently(plan, stepper, node.world, world, input))) return false;
  }
  return true;
}

function behavesDifferently(
  plan: SearchedPlan,
  stepper: Stepper,
  rightWorld: World,
  world: World,
  input: Input,
): boolean {
  const right = plan.graph.take(rightWorld, input);
  if (right === undefined) return false;
  const same = input.kind === "advance" ? { ...input, ms: right.step.world.nowMs - world.nowMs } : input;
  const step = plan.graph.inputs.take(stepper, world, same)?.step;
  if (step?.error !== null) return true;
  const wanted = expectationOf(plan.model, rightWorld, right.step);
  if (!isEqual(expectationOf(plan.model, rightWorld, step), wanted)) return true;
  const timers = (of: World): unknown => of.timers.map(({ id, dueMs }) => [id, dueMs]);
  return !isEqual(timers(step.world), timers(right.step.world));
}

/** Converts a world of the original chart to the same state of the mutant's machine. */
function transplanted(world: World, machine: ReturnType<typeof readChart>["machine"]): World {
  const { value, context, historyValue, children } = world.snapshot;
  const snapshot = machine.resolveState({ value, context, historyValue } as never);
  return { ...world, snapshot: Object.assign(snapshot, { children }) as never };
}
