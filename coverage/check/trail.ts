/** Repeats a sequence of inputs from a fresh start until it shows a fault, and shrinks it. */
import { type Graph, inputOf } from "../plan/explore.ts";
import type { Input, Inputs, KeptTest } from "../engine/inputs.ts";
import { type PlanTest, Walk } from "../plan/plan.ts";
import { isAnonymousId, liveChildren, nextDueMs, type Step, type World } from "../engine/world.ts";
import { baseOf, formatStep, type StepSpec } from "../engine/step.ts";
import { shrink } from "../engine/shrink.ts";
import type { Visit } from "./frontier.ts";
import type { Move, Moves, Start } from "./moves.ts";

export interface Trail {
  readonly start: Start;
  readonly moves: readonly Move[];
}

/** A move, or the start of the machine, which has no earlier world and no input. */
export type Arrival = Partial<Move> & { readonly step: Step };

export const lastOf = ({ start, moves }: Trail): Arrival => moves.at(-1) ?? { step: start.step };

export function routeTo(visit: Visit): KeptTest {
  const route: string[] = [];
  for (let at: Visit | null = visit; at !== null; at = at.parent) route.push(at.label);
  const [start = "", ...labels] = route.reverse();
  return { start, labels };
}

/** XState numbers the children without an id anew in each run, so such an id means the first of them. */
export function withCurrentChild(child: string, world: World): string {
  return isAnonymousId(child) ? (liveChildren(world).find(({ id }) => isAnonymousId(id))?.id ?? child) : child;
}

function inputNamed(inputs: Inputs, world: World, label: string): Input | undefined {
  const step = inputs.parse(label);
  const target = step.kind === "settle" ? withCurrentChild(step.target, world) : step.target;
  return (
    inputs.named(world, label) ??
    (target === step.target ? undefined : inputs.named(world, formatStep({ ...step, target })))
  );
}

/** Takes the steps of a route that are possible, until `shows` is true. The result is undefined if it never is. */
export function trailOf(all: Moves, route: KeptTest, shows: (arrival: Arrival) => boolean): Trail | undefined {
  const { model, stepper, inputs } = all.graph;
  const input = inputOf(model, route.start);
  const start = { name: route.start, input, step: stepper.start(input, route.start) };
  const moves: Move[] = [];
  if (shows({ step: start.step })) return { start, moves };
  for (const label of start.step.error === null ? route.labels : []) {
    const { world } = (moves.at(-1) ?? start).step;
    const next = inputNamed(inputs, world, label);
    const move = next && all.take(world, next);
    if (move !== undefined && shows(move)) return { start, moves: [...moves, move] };
    if (move?.step.error === null) moves.push(move);
  }
  return undefined;
}

/** Lists the forms of a step with the default payload and with real guards. */
function simplerForms(label: string, step: StepSpec): string[] {
  const name = step.kind === "send" ? "" : step.case.replace(/^(done|error) .*/s, "$1");
  return [...new Set([baseOf({ ...step, case: name }), baseOf(step)])].filter((other) => other !== label);
}

export function shrunk(
  all: Moves,
  found: Trail,
  shows: (arrival: Arrival) => boolean,
  maxSteps: number,
  maxSize: number,
): Trail {
  const { stepper, inputs } = all.graph;
  const limit = stepper.count + maxSteps;
  const isSpent = all.budget(maxSize);
  let best = found;
  const labelsOf = ({ moves }: Trail): string[] => moves.map(({ input }) => input.label);
  let labels = labelsOf(best);
  const simpler = (label: string): string[] => simplerForms(label, inputs.parse(label));
  for (const fewer of shrink(() => labels, { thoroughUpTo: 8, simpler })) {
    if (stepper.count >= limit || isSpent()) break;
    const again = trailOf(all, { start: found.start.name, labels: fewer }, shows);
    if (again !== undefined) [best, labels] = [again, labelsOf(again)];
  }
  return best;
}

/** Converts a trail to a test whose last step ends in the world `end`. */
export function testOf(graph: Graph, trail: Trail, end: World): PlanTest {
  const shown = (step: Step): Step => (step === lastOf(trail).step ? { ...step, error: null, world: end } : step);
  const step = shown(trail.start.step);
  const walk = new Walk(graph, { ...trail.start, step, node: graph.nodeOf(step.world), items: [] });
  for (const move of trail.moves) walk.take(move.input, { event: move.event, step: shown(move.step) });
  const test = walk.test();
  const last = trail.moves.at(-1);
  // A step that throws leaves the clock where it was.
  const steps = test.steps.map((one) =>
    last && one === test.steps.at(-1) && one.kind === "advance" ? { ...one, ms: durationOf(last) } : one,
  );
  return { ...test, steps };
}

export function durationOf({ before, input }: Move): number {
  return input.kind === "advance" ? (input.ms ?? (nextDueMs(before) ?? before.nowMs) - before.nowMs) : 0;
}
