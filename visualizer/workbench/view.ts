/** Describes a simulation for the page. */
import { activePaths, leafPaths } from "#coverage/engine/chart";
import { declaredFor } from "#coverage/engine/declared";
import { outcomeEvent, type World } from "#coverage/engine/world";
import { describeEffect } from "#coverage/run/test-chart";
import { PlainReader } from "../application/plain-data.ts";
import { type AppliedMove, type Moves, type OfferedMove, outcomeOf } from "./moves.ts";
import type { SimulationView, WorkbenchStep } from "./page-protocol.ts";
import type { Simulation } from "./simulation.ts";
import { code, describeInput, guardText, moveText, none, outcomeText, proposalOf } from "./step-text.ts";

export function viewOf(simulation: Simulation): SimulationView {
  const { moves, path, cursor, world, answers, notice, input, blocked } = simulation;
  const takesInput = input !== undefined || typeof moves.chart.machine.config.context === "function";
  const ofPath = {
    steps: path.map((applied, at) => stepOf(moves, applied, path[at - 1]?.step.world, simulation.inputJson)),
    blocked,
    cursor,
    notice,
    ...((takesInput || world === undefined) && { input: proposalOf(input).payload }),
  };
  if (world === undefined) return { ...ofPath, isDone: false, context: {}, inputs: [], guards: [], enabled: [] };
  const isDone = world.snapshot.status !== "active";
  const active = new Set(isDone ? [] : ["", ...activePaths(world.snapshot.value)]);
  const trials = moves.offered(world).flatMap((offered) => {
    const step = moves.apply(world, { ...offered.move, guards: answers })?.step;
    return step === undefined ? [] : [{ offered, step }];
  });
  const enabled = moves.chart.transitions.filter(({ source }) => active.has(source));
  // Eventless transitions of the next states, and of the start, are decided in the same step.
  const evaluated = [...trials, ...(cursor === 0 ? path.slice(0, 1) : [])].flatMap(({ step }) =>
    step.outcomes.map(({ transition }) => transition),
  );
  const relevant = moves.chart.transitions.filter(
    (one) => one.guarded && (enabled.includes(one) || evaluated.includes(one.id) || moves.guardKey(one.id) in answers),
  );
  // The answer for a named guard holds whatever its params are.
  const guards = new Map(
    relevant.map(({ id }) => [
      moves.guardKey(id),
      moves.guardKey(id) === id ? guardText(moves, id) : moves.guardKey(id),
    ]),
  );
  return {
    ...ofPath,
    isDone,
    context: new PlainReader(() => 0).read(world.snapshot.context),
    contextBefore: new PlainReader(() => 0).read((path[cursor - 1]?.step.world ?? world).snapshot.context),
    inputs: trials.map(({ offered, step }) => ({
      ...describeInput(moves, world, offered),
      label: moves.labelOf(world, offered.move),
      transitions: transitionsFor(moves, world, offered),
      isTaken: step.error === null && step.taken.length > 0,
      preview: outcomeText(moves, world, step),
      ...(simulation.mustWait(world, offered) && { ...none, preview: "", isWaiting: true }),
    })),
    guards: [...guards].map(([key, text]) => ({
      key,
      text,
      answer: answers[key] === undefined ? "auto" : `${answers[key]}`,
    })),
    enabled: enabled.map(({ id }) => id),
  };
}

function transitionsFor({ chart, inputs }: Moves, world: World, { input, move }: OfferedMove): string[] {
  const types = input === undefined ? [outcomeEvent(move.target, outcomeOf(move)).type] : inputs.typesOf(world, input);
  return types.flatMap((type) => declaredFor(chart, world, type)).map(({ id }) => id);
}

function stepOf(moves: Moves, applied: AppliedMove, before: World | undefined, inputJson: string): WorkbenchStep {
  const { step } = applied;
  return {
    label: moveText(moves, applied, before, inputJson),
    states: leafPaths(step.world.snapshot.value),
    taken: step.taken,
    outcome: outcomeText(moves, before, step),
    effects: step.effects.map((effect) => {
      const described = describeEffect(effect, moves.chart.actors);
      return Array.isArray(described) ? `${String(described[0])} ${code(described[1])}` : String(described);
    }),
  };
}
