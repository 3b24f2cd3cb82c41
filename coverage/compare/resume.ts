/** Builds the world that a failed step should have led to, so that the steps behind it can still be compared. */
import { activePaths } from "../engine/chart.ts";
import { isPlain } from "../engine/recording-proxy.ts";
import { valueAt } from "../infer/samples.ts";
import { configurationOf } from "../engine/items.ts";
import type { SearchedPlan } from "../plan/plan.ts";
import { repeat } from "../run/run.ts";
import { isEqual, matches } from "../engine/values.ts";
import type { Stepper, World } from "../engine/world.ts";

export type Context = Readonly<Record<string, unknown>>;

const maxCombiningSteps = 5000;

/**
 * Returns an expected value, with the parts of `actual` that match it. Those keep their classes, and fill wildcards.
 */
function concrete(expected: unknown, actual: unknown): unknown {
  if (matches(actual, expected) || typeof expected === "symbol") return actual;
  const inner = (part: unknown, key: PropertyKey): unknown => concrete(part, Reflect.get(Object(actual), key));
  if (Array.isArray(expected)) return expected.map(inner);
  if (!isPlain(expected)) return expected;
  return Object.fromEntries(Object.entries(expected).map(([key, part]) => [key, inner(part, key)]));
}

function withValueAt(owner: unknown, [key, ...rest]: readonly string[], value: unknown): unknown {
  if (key === undefined) return value;
  const inner = withValueAt(Reflect.get(Object(owner), key), rest, value);
  return Array.isArray(owner) ? Object.assign([...owner], { [key]: inner }) : { ...(owner as object), [key]: inner };
}

/** Applies the changes that a step lists to the context before it. */
export function withChanges(before: Context, changes: Context, actual: Context): Context {
  return Object.entries(changes).reduce((context, [path, value]) => {
    const keys = Object.hasOwn(context, path) ? [path] : path.split(".");
    return withValueAt(context, keys, concrete(value, valueAt(actual, path))) as Context;
  }, before);
}

export function isIn(world: World, paths: readonly string[]): boolean {
  const active = activePaths(world.snapshot.value);
  return paths.every((path) => active.includes(path));
}

/** Takes the steps of a plan again, because a snapshot belongs to one copy of the machine. */
export function worldsOf({ tests }: SearchedPlan, stepper: Stepper): World[] {
  const planned = tests.flatMap(({ input, start, steps }) => {
    const first = stepper.start(input, start);
    if (first.error !== null) return [];
    let { world } = first;
    return [world, ...steps.map((step) => (world = repeat(stepper, world, step).world))];
  });
  if (stepper.chart.states.every(({ path }) => stepper.chart.regionOf(path) === "")) return planned;
  // A plan visits each state, but not each combination of the states of parallel regions.
  const moves = new Map(tests.flatMap(({ steps }) => steps.map((step) => [step.label, step] as const)));
  const combined = new Map(planned.map((world) => [configurationOf(world), world]));
  const end = stepper.count + maxCombiningSteps;
  for (const from of combined.values())
    for (const move of stepper.count < end ? moves.values() : []) {
      const { world } = repeat(stepper, from, move);
      if (!combined.has(configurationOf(world))) combined.set(configurationOf(world), world);
    }
  return [...planned, ...combined.values()];
}

/** What a test has done so far, whichever world stands for it. */
export interface Progress extends Pick<World, "nowMs" | "events" | "timers"> {
  readonly context: Context;
}

/** Gives a world in the right states the context, the clock and the older timers of a test. */
export function resumed(world: World, { context, nowMs, events, timers: older }: Progress): World {
  const timers = world.timers.map((timer) => {
    const running = older.find(
      ({ id, event, dueMs }) => id === timer.id && isEqual(event, timer.event) && dueMs > nowMs,
    );
    return running ?? { ...timer, dueMs: timer.dueMs - world.nowMs + nowMs };
  });
  return { ...world, nowMs, events, timers, snapshot: { ...world.snapshot, context } };
}
