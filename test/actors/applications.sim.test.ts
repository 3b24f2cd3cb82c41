/**
 * The machines of applications behave as in `createActor` (see comparison.ts). QUORATE_MACHINES names their modules, which
 * docs/internals/ACTORS.md describes. The machines' own promises and named actions never run.
 */
import { delimiter, join } from "node:path";
import { describe, expect, it } from "vitest";
import { type AnyEventObject, type AnyStateMachine, type AnyStateNode, fromPromise } from "xstate";
import { isMachine } from "#actors/step/logic";
import { statePaths, type StateValue } from "#actors/storage/actor-record";
import { sized } from "#test/support/short-run";
import { useTestCluster } from "#test/support/test-cluster";
import { compareWithXstate, type Subject } from "./comparison.ts";
import type { World } from "./generated-machine.ts";
import { ensemble } from "./support.ts";

interface Application {
  readonly machine: AnyStateMachine;
  readonly input?: unknown;
  readonly events: readonly AnyEventObject[];
  /** The values with which each promise may resolve, by its name. */
  readonly results?: Readonly<Record<string, readonly unknown[]>>;
  readonly jumpsMs: readonly number[];
}

const paths = (process.env["QUORATE_MACHINES"] ?? join(import.meta.dirname, "subscription.ts")).split(delimiter);
const seeds = Array.from({ length: sized(3, 50) }, (_, index) => index);

function heldIn(world: World, machine: AnyStateMachine): AnyStateMachine {
  const actors = Object.entries(machine.implementations.actors).map(([name, logic]) => [
    name,
    isMachine(logic)
      ? heldIn(world, logic)
      : fromPromise(({ input, signal }) => world.promise(JSON.stringify([name, input]), signal)),
  ]);
  // A built-in action has the field `resolve`.
  const actions = Object.entries(machine.implementations.actions)
    .filter(([, action]) => !("resolve" in (action as object)))
    .map(([name]) => [
      name,
      ({ context }: { context: unknown }, params: unknown) => world.action(JSON.stringify([name, context, params])),
    ]);
  return machine.provide({ actors: Object.fromEntries(actors), actions: Object.fromEntries(actions) });
}

function subjectOf({ machine, input, events, results = {}, jumpsMs }: Application): Subject {
  return {
    ...{ input, mayThrow: true },
    machineIn: (world) => heldIn(world, machine),
    eventFor: (snapshot, below) => {
      const taken = below(5) === 0 ? [] : events.filter((event) => snapshot.can(event));
      const choice = taken.length > 0 ? taken : events;
      return choice[below(choice.length)] as AnyEventObject;
    },
    resultFor: (token, below) => {
      const values = results[(JSON.parse(token) as [string])[0]] ?? [];
      return values[below(values.length)];
    },
    jumpMs: (below) => jumpsMs[below(jumpsMs.length)] ?? 0,
  };
}

const countStates = ({ states }: AnyStateNode): number =>
  Object.values(states).reduce((sum, state) => sum + 1 + countStates(state), 0);

describe.each(paths)("%s", async (path) => {
  const cluster = useTestCluster(ensemble);
  const application = (await import(path)) as Application;
  const [reached, thrown] = [new Set<string>(), new Set<string>()];
  let compared = 0;

  it.each(seeds)("seed %i", async (seed) => {
    const run = await compareWithXstate(cluster(), subjectOf(application), seed);
    for (const { value } of run.snapshots) for (const state of statePaths(value as StateValue)) reached.add(state);
    if (run.thrown !== undefined) thrown.add(run.thrown);
    compared += run.snapshots.length;
  });

  it("has rested in more than half of its states", () => {
    const states = countStates(application.machine.root);
    if (process.env["QUORATE_PRINT"] !== undefined) console.log({ compared, reached: reached.size, states, thrown });
    expect(reached.size).toBeGreaterThan(states / 2);
  });
});
