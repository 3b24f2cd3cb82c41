/** Finds a step that moves the date of a pending `at`. The timer keeps its deadline, so it fires at the old date. */
import { isDated, stepTime } from "#common/time-marks";
import { activePaths, type Chart, nodesBelow, pathOf } from "../engine/chart.ts";
import { epochMs, freeze } from "../engine/freeze.ts";
import { Checkpoint } from "../engine/in-place.ts";
import { attempt } from "../engine/recording-proxy.ts";
import type { Arrival } from "./trail.ts";
import type { PendingTimer } from "../engine/world.ts";
import { causeOf, type Symptom } from "./symptoms.ts";

interface DatedTimer {
  readonly state: string;
  readonly name: string;
  readonly delay: (args: object) => number;
  /** Whether a guard can refuse the timer's event, and so may notice that it has come too early. */
  readonly isGuarded: boolean;
}

const known = new WeakMap<Chart, ReadonlyMap<string, DatedTimer>>();

/** Returns the timers of `after` whose delay `at` has made, by their ids. */
function datedTimers(chart: Chart): ReadonlyMap<string, DatedTimer> {
  const { root, implementations } = chart.machine;
  const timers =
    known.get(chart) ??
    new Map(
      nodesBelow(root).flatMap((node) =>
        node.after.flatMap(({ eventType, delay: name }) => {
          const delay: unknown = typeof name === "string" ? implementations.delays[name] : name;
          const isGuarded = chart.transitions.some(({ event, guarded }) => event === eventType && guarded);
          const timer = { state: pathOf(node), name: String(name), delay, isGuarded } as DatedTimer;
          return isDated(delay) ? [[eventType, timer] as const] : [];
        }),
      ),
    );
  known.set(chart, timers);
  return timers;
}

/**
 * Returns the delay that a timer would have got with this context, or NaN for an invalid date. The result is undefined
 * if the date depends on the event or on chance.
 */
function delayWith(context: unknown, { delay }: DatedTimer, { dueMs, delayMs = 0 }: PendingTimer): number | undefined {
  const setMs = dueMs - Math.max(0, delayMs);
  let readsEvent = false;
  const event = new Proxy({}, { get: () => void (readsEvent = true), has: () => !(readsEvent = true) });
  const checkpoint = new Checkpoint(context);
  const args = { context, event, system: { [stepTime]: epochMs + setMs } };
  const [first, second] = [0, 1].map((seed) => attempt(() => freeze(setMs, seed, () => delay(args))) ?? Number.NaN);
  checkpoint.restore();
  return readsEvent || !Object.is(first, second) ? undefined : first;
}

export function movedDate(chart: Chart, arrival: Arrival): Symptom | undefined {
  const { before, step } = arrival;
  const { world, error } = step;
  for (const timer of error === null ? world.timers : []) {
    const dated = datedTimers(chart).get(timer.id);
    if (dated === undefined || !["", ...activePaths(world.snapshot.value)].includes(dated.state)) continue;
    const isKept = (ms = Number.NaN): boolean => Math.max(0, ms) === timer.delayMs;
    const now = delayWith(world.snapshot.context, dated, timer);
    if (now === undefined) continue;
    // The step that starts a timer can move its date too, as in the entry action of a substate.
    if (before === undefined || timer.order > before.order) {
      if (isKept(now)) continue;
    } else {
      const old = delayWith(before.snapshot.context, dated, timer);
      if (!isKept(old) || old === now) continue;
    }
    const { state, name, isGuarded } = dated;
    return {
      kind: "moved-date",
      key: `moved date ${timer.id} ${step.taken[0]}`,
      message:
        `${causeOf(chart, arrival)} moves the date "${name}" of "${state || "(root)"}", but its timer still fires at ` +
        "the old date: enter the state again with reenter: true",
      subject: { transition: step.taken[0], state },
      doubts: isGuarded ? ["a guard of the timer may notice that it has fired early"] : [],
      world,
    };
  }
  return undefined;
}
