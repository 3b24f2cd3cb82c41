/** Collects the faults of one machine: those of the search, and those that its source proves. */
import { guardNamesIn, readChart } from "../engine/chart.ts";
import { describeTransition, withNames } from "../engine/transition-names.ts";
import { type CheckOptions, searchFaults, type SearchResult } from "./search.ts";
import type { AnyModel } from "../engine/model.ts";
import { MachineFailure, startsOf } from "../plan/explore.ts";
import { defectsOf } from "../plan/lint.ts";
import { Proofs } from "../engine/proofs.ts";
import { withoutSecretData } from "../engine/secrets.ts";
import { Stepper } from "../engine/world.ts";
import { parseStep } from "../engine/step.ts";
import { discardedActions } from "./discarded.ts";
import type { Fault } from "./finding.ts";
import { Judge } from "./judge.ts";
import { mistypedGuards } from "./missing-guards.ts";
import { failedStep } from "./symptoms.ts";
import { mistakesOf } from "./mistakes/mistakes.ts";

/** @throws MachineFailure when the machine does not start. */
export function findFaults(model: AnyModel, options: CheckOptions): SearchResult {
  const { faults, ...rest } = searchFaults(model, options);
  return { ...rest, faults: withProved(model, faults) };
}

/**
 * A stub excuses an `input` function that throws, which could hide that a machine never starts. So if all starts have
 * stubs, they are repeated with provided guards that give the same results.
 * @throws MachineFailure if none of them succeeds, nor one without stubs.
 */
export function checkStubbedStarts(model: AnyModel): void {
  const { transitions, guardOf, machine } = readChart(model.machine);
  const named = transitions.flatMap(({ id }) => guardNamesIn(guardOf(id), machine));
  let error: string | null = null;
  for (const [name, input] of startsOf(model)) {
    const stubs = Object.entries(parseStep(name, model, "start").guards ?? {});
    if (stubs.length === 0 || stubs.some(([guard]) => !named.includes(guard))) return;
    for (const guards of [{}, Object.fromEntries(stubs.map(([guard, value]) => [guard, () => value]))]) {
      ({ error } = new Stepper(readChart(model.machine.provide({ guards })), model).start(input));
      if (error === null) return;
    }
  }
  if (error !== null)
    throw new MachineFailure(
      `the machine "${model.name}" does not start with any result of its guards: ${withoutSecretData(error)}.`,
    );
}

/** Returns the faults of a machine that does not start with any input. */
export function faultsOfStart(model: AnyModel, { file = { text: "" } }: CheckOptions, isInferred: boolean): Fault[] {
  const chart = readChart(model.machine);
  const stepper = new Stepper(chart, model);
  const [name, input] = startsOf(model)[0] ?? [""];
  const step = stepper.start(input, name);
  const symptom = failedStep(chart, { step });
  const judge = new Judge({ chart, stepper, model }, file, isInferred);
  const verdict =
    symptom && judge.verdictOn({ start: { name, input, step }, moves: [] }, symptom, (one) => failedStep(chart, one));
  return withProved(model, symptom && verdict ? [{ ...symptom, ...verdict }] : []);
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
  return [...found, ...discardedActions(machine), ...mistypedGuards(chart), ...defects, ...mistakesOf(machine)].map(
    (one) => ({
      ...one,
      message: named(one.message),
      doubts: one.doubts.map(named),
    }),
  );
}
