/** Starts the simulation of a loaded machine: with proposed payloads, and on the path that violates an invariant. */
import { parseStubs } from "#coverage/chart";
import { checkInvariants } from "#coverage/invariants/check";
import { failureOf } from "#coverage/invariants/evaluate";
import { attempt } from "#coverage/infer/recording-proxy";
import type { LoadedModel } from "#coverage/project/load";
import { searchModel } from "#coverage/project/search";
import { timeLimit } from "#coverage/run/waiting";
import { type SavedSimulation, Simulation } from "./simulation.ts";

/** The user waits for the proposals, so the search gets a part of the usual budget. */
const proposalEffort = 0.25;
/** With invariants it gets the command's budget, so that it finds the same violation, but each phase only this time. */
const phaseMs = 15_000;

/** If the search cannot start the machine, the user supplies the input. */
export function openSimulation(loaded: LoadedModel, saved: SavedSimulation | null): Simulation {
  const { invariants } = loaded.model;
  const budget = invariants === undefined ? { effort: proposalEffort } : { isOver: timeLimit(phaseMs) };
  const found = loaded.from.isModel ? undefined : attempt(() => searchModel(loaded, budget));
  const { model = loaded.model, routes = [] } = found ?? {};
  // After an edit, the user's path is repeated, and shows whether the edit has corrected the fault.
  if (invariants === undefined || (saved?.moves.length ?? 0) > 1) return new Simulation(model, saved);
  const test = attempt(() => checkInvariants(model, { routes, isOver: timeLimit(phaseMs) }))?.violations[0]?.test;
  if (test === undefined) return new Simulation(model, saved);
  const { start, first, steps } = test;
  const moves = [start, ...steps.map(({ label }) => label)]
    .map((label) => parseStubs(label, model.outsideGuards))
    .map(({ base, guards = {} }) => ({ label: base, guards }));
  const { states } = steps.at(-1)?.expect ?? first;
  return new Simulation(model, { start, inputJson: "", answers: {}, moves, states });
}

/** Names the invariants that fail at the end of a simulation's path. */
export function violationsIn({ model, world }: Simulation): string[] {
  return Object.entries(model.invariants ?? {}).flatMap(([name, invariant]) => {
    const failure = world && failureOf(invariant, world);
    return failure === undefined ? [] : [`this path violates the invariant "${name}": it ${failure}`];
  });
}
