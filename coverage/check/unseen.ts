/** Names what a search for violations cannot vary, although a real run can. With any of it, no search is exhaustive. */
import { type Chart, resolveGuard } from "../engine/chart.ts";
import { describeTransition } from "../engine/transition-names.ts";
import { parseFunction } from "../engine/syntax.ts";
import { Proofs } from "../engine/proofs.ts";
import { functionsOfMachine, partsOfGuard } from "../engine/functions.ts";
import { outsideGuards } from "../infer/outside.ts";
import { listRules } from "./rules.ts";
import type { AnyModel } from "../engine/model.ts";
import type { World } from "../engine/world.ts";

const readsOutside = "reads what an action, an actor or other code may change, and none of them runs here";

/** Whether a gap comes from `outsideReads`. Such a gap also puts a violation in doubt. */
export const isOutsideRead = (gap: string): boolean => gap.endsWith(readsOutside);

export function outsideReads(model: AnyModel, chart: Chart, isOutside: (run: unknown) => boolean): string[] {
  const { machine, outsideGuards: stubbed = [] } = model;
  const ids = chart.transitions.map(({ id }) => id).filter((id) => !stubbed.includes(id));
  const named = Object.keys(machine.implementations.guards).flatMap((name) => partsOfGuard(name, machine));
  const ofActions = functionsOfMachine(machine).filter((run) => typeof run === "function" && !named.includes(run));
  const readers = [
    ...listRules(model).flatMap(({ name, holds }) => (isOutside(holds) ? `the invariant "${name}"` : [])),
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

/** Whether an inferred model has any payload, input or outcome that the machine reads. */
export function hasGuesses({ machine, events = {}, outcomes = {}, input, inputs }: AnyModel, chart: Chart): boolean {
  const guards = chart.transitions.flatMap(({ id }) => partsOfGuard(chart.guardOf(id), machine));
  const readsEvents = [...functionsOfMachine(machine), ...guards].some((run) =>
    /\bevent\b/.test(parseFunction(run)?.text ?? ""),
  );
  return (
    (input ?? inputs) !== undefined ||
    Object.keys(events).length > 0 ||
    (readsEvents && Object.keys(outcomes).length > 0)
  );
}

const maxNamed = 3;

/** Names the transitions that a search has not taken, although neither a proof nor the model rules them out. */
export function untaken({ unreachable = {} }: AnyModel, chart: Chart, taken: ReadonlySet<string>): string[] {
  const proofs = new Proofs(chart);
  const left = chart.transitions.filter(
    (one) => !taken.has(one.id) && proofs.neverTaken(one) === undefined && !(`transition ${one.id}` in unreachable),
  );
  const names = left.slice(0, maxNamed).map((one) => describeTransition(chart, one));
  const more = left.length > maxNamed ? ` and ${left.length - maxNamed} more` : "";
  return left.length === 0 ? [] : [`no step has taken ${names.join(", ")}${more}`];
}

/** Names the stubs that stand for several questions, because their guards take parameters. */
export function sharedStubs({ outsideGuards: names = [], machine }: AnyModel): string[] {
  return names
    .filter((name) => (parseFunction(resolveGuard(name, machine))?.tree.params.length ?? 0) > 1)
    .map((name) => `the stub of ${name} has one result in a step, whatever its parameters`);
}
