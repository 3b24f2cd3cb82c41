/** Starts the simulation of a loaded machine: with proposed payloads, and on the path that shows a fault. */
import { parseStubs } from "#coverage/chart";
import { searchFaults } from "#coverage/invariants/check";
import type { Fault } from "#coverage/check/finding";
import { sequenceOf } from "#coverage/invariants/describe";
import { failureIn, listRules } from "#coverage/invariants/rules";
import { type AnyModel, hasRules } from "#coverage/model";
import { searchMachine } from "#coverage/project/check";
import { idOf } from "#coverage/project/findings";
import { attempt } from "#coverage/infer/recording-proxy";
import type { LoadedModel } from "#coverage/project/load";
import { searchModel } from "#coverage/project/search";
import { timeLimit } from "#coverage/run/waiting";
import { type SavedSimulation, Simulation } from "./simulation.ts";

/** The user waits for the proposals, so the search gets a part of the usual budget. */
const proposalEffort = 0.25;
/** With invariants it gets the command's budget, so that it finds the same violation, but each phase only this time. */
const phaseMs = 15_000;

/** The fault on whose sequence each simulation has opened, with the last move of that sequence. */
const shown = new WeakMap<Simulation, { readonly text: string; readonly end: unknown }>();

/** If the search cannot start the machine, the user supplies the input. */
export function openSimulation(loaded: LoadedModel, saved: SavedSimulation | null, finding?: string): Simulation {
  // After an edit, the user's path is repeated, and shows whether the edit has corrected the fault.
  const isEdited = (saved?.moves.length ?? 0) > 1;
  if (finding !== undefined) {
    const effort = Number(finding.split("@")[1] ?? 1);
    const { model, faults } = searchMachine(loaded, { effort, isOver: timeLimit(3 * phaseMs) });
    const fault = faults.find((one) => idOf(loaded, one, effort) === finding);
    if (fault !== undefined && !isEdited) return playing(model, fault);
    const simulation = new Simulation(model, saved);
    if (fault === undefined) simulation.notice ||= `The search has not found ${finding} in this machine.`;
    return simulation;
  }
  const budget = hasRules(loaded.model) ? { isOver: timeLimit(phaseMs) } : { effort: proposalEffort };
  const found = loaded.from.isModel ? undefined : attempt(() => searchModel(loaded, budget));
  const { model = loaded.model, routes = [] } = found ?? {};
  if (!hasRules(model) || isEdited) return new Simulation(model, saved);
  const { rules, faults = [] } = attempt(() => searchFaults(model, { routes, isOver: timeLimit(phaseMs) })) ?? {};
  const fault = faults.find(
    ({ subject, test }) => test && rules?.violations.some(({ invariant }) => invariant === subject.rule),
  );
  return fault === undefined ? new Simulation(model, saved) : playing(model, fault);
}

/** A step that throws or never ends cannot be taken, so the path stops before it. */
function playing(model: AnyModel, { kind, message, test }: Fault): Simulation {
  const { start = "", first, steps = [] } = test ?? {};
  const failing = kind === "endless-loop" || steps.at(-1)?.expect.status === "error" ? steps.at(-1) : undefined;
  const taken = steps.filter((step) => step !== failing);
  const moves = [start, ...taken.map(({ label }) => label)]
    .map((label) => parseStubs(label, model.outsideGuards))
    .map(({ base, guards = {} }) => ({ label: base, guards }));
  const states = (taken.at(-1)?.expect ?? first)?.states;
  const simulation = new Simulation(model, states ? { start, inputJson: "", answers: {}, moves, states } : null);
  const next =
    test && failing ? `. The next step shows it: ${sequenceOf(test, simulation.moves.chart.actors).steps.at(-1)}` : "";
  // A broken invariant is named wherever a path ends.
  if (failing !== undefined || !kind.endsWith("invariant"))
    shown.set(simulation, { text: message + next, end: simulation.path.at(-1) });
  return simulation;
}

/** Names the faults that show at the end of a simulation's path. */
export function violationsIn(simulation: Simulation): string[] {
  const { model, path } = simulation;
  const last = path.at(-1);
  const fault = shown.get(simulation);
  const broken = listRules(model).flatMap((rule) => {
    const failure = last && failureIn(rule, path.at(-2)?.step.world ?? null, last.step);
    return failure === undefined ? [] : [`this path violates the invariant "${rule.name}": it ${failure.message}`];
  });
  return fault !== undefined && fault.end === last ? [fault.text, ...broken] : broken;
}
