/** Names what a search for violations cannot vary, although a real run can. With any of it, no search is exhaustive. */
import type { Chart } from "../chart.ts";
import { functionsOfMachine, partsOfGuard } from "../infer/functions.ts";
import { outsideGuards, outsideTest } from "../infer/outside.ts";
import type { Syntax } from "../infer/syntax.ts";
import type { AnyModel } from "../model.ts";
import type { World } from "../world.ts";

const readsOutside = "reads what an action, an actor or other code may change, and none of them runs here";

/** Whether a gap comes from `outsideReads`. Such a gap also puts a violation in doubt. */
export const isOutsideRead = (gap: string): boolean => gap.endsWith(readsOutside);

/** @param files the nodes of the machine's source files, which show the variables that other code changes */
export function outsideReads(model: AnyModel, chart: Chart, files: readonly Syntax[]): string[] {
  const { machine, invariants = {}, outsideGuards: stubbed = [] } = model;
  const isOutside = outsideTest(machine, files);
  const ids = chart.transitions.map(({ id }) => id).filter((id) => !stubbed.includes(id));
  const named = Object.keys(machine.implementations.guards).flatMap((name) => partsOfGuard(name, machine));
  const ofActions = functionsOfMachine(machine).filter((run) => typeof run === "function" && !named.includes(run));
  const readers = [
    ...Object.entries(invariants).flatMap(([name, holds]) => (isOutside(holds) ? `the invariant "${name}"` : [])),
    ...outsideGuards(chart, isOutside, ids).flatMap((name) => (stubbed.includes(name) ? [] : `the guard ${name}`)),
    ...(ofActions.some(isOutside) ? ["an assignment or a built-in action"] : []),
  ];
  return readers.map((one) => `${one} ${readsOutside}`);
}

/**
 * Whether a step has started a timer beside an older one. The search sends an event as early as possible, and a later
 * one could make the timers fire in another order.
 */
export function startsRace(before: World, { timers }: World): boolean {
  return timers.some(({ order }) => order > before.order) && timers.some(({ order }) => order <= before.order);
}
