/** Collects the faults of one machine: those of the search, and those that its source proves. */
import { readChart } from "../chart.ts";
import { describeTransition, withNames } from "../emit/transition-names.ts";
import { type CheckOptions, searchFaults, type SearchResult } from "../invariants/check.ts";
import type { AnyModel } from "../model.ts";
import { startsOf } from "../plan/explore.ts";
import { defectsOf } from "../plan/lint.ts";
import { Proofs } from "../plan/proofs.ts";
import { Stepper } from "../world.ts";
import { discardedActions } from "./discarded.ts";
import type { Fault } from "./finding.ts";
import { Judge } from "./judge.ts";
import { mistypedGuards } from "./missing-guards.ts";
import { failedStep } from "./symptoms.ts";

/** @throws MachineFailure when the machine does not start. */
export function findFaults(model: AnyModel, options: CheckOptions): SearchResult {
  const { rules, faults } = searchFaults(model, options);
  return { rules, faults: withProved(model, faults) };
}

/** Returns the faults of a machine that does not start with any input. */
export function faultsOfStart(model: AnyModel, { file = { text: "" } }: CheckOptions, isInferred: boolean): Fault[] {
  const chart = readChart(model.machine);
  const stepper = new Stepper(chart, model);
  const [name, input] = startsOf(model)[0] ?? [""];
  const step = stepper.start(input, name);
  const symptom = failedStep(chart, { step });
  const judge = new Judge({ chart, stepper, model }, file, isInferred);
  const doubts =
    symptom && judge.doubtsOn({ start: { name, input, step }, moves: [] }, symptom, (one) => failedStep(chart, one));
  return withProved(model, symptom && doubts ? [{ ...symptom, doubts }] : []);
}

/** Adds the faults that need no search, and replaces the ids of transitions by their names. */
function withProved({ machine }: AnyModel, found: readonly Fault[]): Fault[] {
  const chart = readChart(machine);
  const named = withNames(Object.fromEntries(chart.transitions.map((one) => [one.id, describeTransition(chart, one)])));
  const defects = defectsOf(chart, new Proofs(chart)).map((one) => ({
    ...one,
    key: one.message,
    doubts: one.kind === "no-effect" ? ["it may be meant to ignore the event"] : [],
  }));
  return [...found, ...discardedActions(machine), ...mistypedGuards(chart), ...defects].map((one) => ({
    ...one,
    message: named(one.message),
    doubts: one.doubts.map(named),
  }));
}
