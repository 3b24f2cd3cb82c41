/** Repeats a sequence of inputs from a fresh start until it shows a fault, and shrinks it. */
import { type Graph, inputOf } from "../plan/explore.ts";
import type { KeptTest } from "../engine/inputs.ts";
import { type PlanTest, Walk } from "../plan/plan.ts";
import { liveChildren, nextDueMs, type Step, type World } from "../engine/world.ts";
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

/** XState numbers the children without an id anew in each run, so such a label means the first of them. */
export function withCurrentChild(label: string, world: World): string {
  return label.replace(/^x:\d+/, (old) => liveChildren(world).find(({ id }) => /^x:\d+$/.test(id))?.id ?? old);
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
    const next = inputs.named(world, label) ?? inputs.named(world, withCurrentChild(label, world));
    const move = next && all.take(world, next);
    if (move !== undefined && shows(move)) return { start, moves: [...moves, move] };
    if (move?.step.error === null) moves.push(move);
  }
  return undefined;
}

/** Removes ever smaller groups of steps, and then prefers default payloads and real guards. */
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
  const tryChange = (at: number, count: number, ...others: string[]): boolean => {
    if (stepper.count >= limit || isSpent()) return false;
    const labels = best.moves.map(({ input }) => input.label).toSpliced(at, count, ...others);
    const again = trailOf(all, { start: found.start.name, labels }, shows);
    best = again ?? best;
    return again !== undefined;
  };
  for (let length = Infinity; best.moves.length < length;) {
    length = best.moves.length;
    for (let size = length - 1; size > 0; size = size > 8 ? Math.ceil(size / 2) : size - 1)
      for (let at = 0; at + size <= best.moves.length;) if (!tryChange(at, size)) at += size > 8 ? size : 1;
    for (const [at, { input }] of best.moves.entries()) {
      const { base } = inputs.stubsOf(input.label);
      const plain = input.kind === "send" ? input.type : base.replace(/(=(?:done|error)) .*/s, "$1");
      for (const label of new Set([plain, base])) if (label === input.label || tryChange(at, 1, label)) break;
    }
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
