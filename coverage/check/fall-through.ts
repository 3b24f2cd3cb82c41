/** Finds a made-up value that no guard of a choice takes. The guards may well cover every real value. */
import { type Chart, operandsOf, type TransitionInfo } from "../engine/chart.ts";
import { attempt, spy } from "../engine/recording-proxy.ts";
import { observing } from "../engine/evaluate.ts";
import type { Move } from "./moves.ts";
import type { Trail } from "./trail.ts";
import { outcomeEvent, type Step, type World } from "../engine/world.ts";
import type { Read } from "./payloads.ts";

export const isTextOrNumber = (value: unknown): boolean => typeof value === "string" || typeof value === "number";

export function fallenThrough(chart: Chart, { start, moves }: Trail, reads: readonly Read[]): Read | undefined {
  const guesses = reads.filter(({ form }) => form === "plausible");
  if (guesses.length === 0) return undefined;
  for (const move of [undefined, ...moves]) {
    const { paths, stored } = refusedIn(chart, (move ?? start).step, move);
    // A field that was copied into the context is recognised by its value.
    const found = guesses.findLast(
      (read) =>
        (read.move === move && paths.has(read.path)) || (isTextOrNumber(read.value) && stored.values.has(read.value)),
    );
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Collects what guards read of a context: the values at any depth, and the names of the top-level fields. */
export class ContextReads {
  readonly values = new Set<unknown>();
  readonly fields = new Set<string>();

  watch({ snapshot }: World): unknown {
    return spy(snapshot.context, (path, value) => {
      this.values.add(value);
      this.fields.add(path.replace(/\..*/s, ""));
    });
  }
}

/** Lists the fields of the context that the guards of a trail's failed choices read. */
export function refusedFields(chart: Chart, { start, moves }: Trail): string[] {
  return [undefined, ...moves].flatMap((move) => [...refusedIn(chart, (move ?? start).step, move).stored.fields]);
}

/** Returns the paths of the event and the parts of the context that the guards of a step's failed choices read. */
function refusedIn(chart: Chart, step: Step, move: Move | undefined): { paths: Set<unknown>; stored: ContextReads } {
  const paths = new Set<unknown>();
  const stored = new ContextReads();
  const sent = move?.input.kind === "settle" ? outcomeEvent(move.input.child, move.input.outcome) : move?.event;
  const event = spy(sent ?? { type: "" }, (path) => void paths.add(path));
  const guards = failedChoices(chart, step).flatMap(({ id }) => operandsOf(chart.guardOf(id), chart.machine));
  // The guard of an `always` transition sees what the step has assigned.
  for (const world of move === undefined ? [step.world] : [move.before, step.world]) {
    const context = stored.watch(world);
    for (const run of guards) attempt(() => observing(world, () => run({ context, event } as never)));
  }
  return { paths, stored };
}

/** Lists the transitions whose guard failed in a step, as did all other guards of their state for that event. */
function failedChoices({ transitions }: Chart, { outcomes, taken }: Step): TransitionInfo[] {
  const asked = transitions.filter(({ id }) => outcomes.some(({ transition }) => transition === id));
  const passed = asked.filter(({ id }) => taken.includes(id));
  return asked.filter(({ source, event }) => !passed.some((one) => one.source === source && one.event === event));
}
