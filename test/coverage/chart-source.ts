/** Makes a machine from source text, so that a test can edit it as its owner would. */
import { runInThisContext } from "node:vm";
import { expect } from "vitest";
import * as xstate from "xstate";
import { emit, findModel, type Plan, planTests, steadyPlan } from "#coverage/coverage";

export function machineOf(config: string): xstate.AnyStateMachine {
  const make = runInThisContext(`({ assertEvent, assign, enqueueActions, raise }) => (${config})`);
  return xstate.createMachine(make(xstate));
}

export function edited(text: string, ...edits: (readonly [string, string])[]): string {
  return edits.reduce((old, [before, after]) => {
    expect(old).toContain(before);
    return old.replace(before, after);
  }, text);
}

/** @param source the text from which the search reads the declared types */
export function planOf(machine: xstate.AnyStateMachine, source = ""): Plan {
  const { model, routes } = findModel(machine, { effort: 0.1, source });
  return steadyPlan(planTests(model, { routes, maxSteps: 10 })).plan;
}

export const fileOf = (plan: Plan): string =>
  emit(plan, { runner: "node:test", from: { path: "./m.mjs", name: "machine", isModel: false } });
