/** Makes a machine from source text, so that a test can edit it as its owner would. */
import { runInThisContext } from "node:vm";
import { expect } from "vitest";
import * as xstate from "xstate";
import { type Compared, compareTests } from "#coverage/compare/compare";
import { withFingerprints } from "#coverage/suite/fingerprints";
import { withHandlers } from "#coverage/suite/handler-list";
import { uncheckedOf, withUnchecked } from "#coverage/suite/unchecked";
import { withUntested } from "#coverage/suite/untested";
import { defineModel } from "#coverage/coverage";
import { emit } from "#coverage/suite/emit";
import type { DeclaredTypes } from "#coverage/infer/declared";
import { findModelIn } from "#coverage/infer/infer-model";
import type { SearchedPlan } from "#coverage/plan/plan";
import { planWithSearch } from "#coverage/check/plan-tests";
import { steadyPlan } from "#coverage/run/steady";
import { readSuite } from "#coverage/suite/suite";

export function machineOf(config: string): xstate.AnyStateMachine {
  const make = runInThisContext(
    `({ assertEvent, assign, cancel, enqueueActions, forwardTo, fromPromise, raise, sendTo, spawnChild }) => (${config})`,
  );
  return xstate.createMachine(make(xstate));
}

export function edited(text: string, ...edits: (readonly [string, string])[]): string {
  return edits.reduce((old, [before, after]) => {
    expect(old).toContain(before);
    return old.replace(before, after);
  }, text);
}

export function planOf(machine: xstate.AnyStateMachine, types: DeclaredTypes = new Map()): SearchedPlan {
  const { model, routes } = findModelIn({ text: "", types: () => types }, machine, { effort: 0.1 });
  return steadyPlan(planWithSearch(model, { routes, maxSteps: 10 })).plan;
}

export const fileOf = (plan: SearchedPlan): string =>
  emit(plan, { runner: "node:test", from: { path: "./m.mjs", name: "machine", isModel: false } });

/** Returns a file with the comments that the command adds. */
export const listedFileOf = (plan: SearchedPlan): string =>
  withHandlers(
    withUnchecked(
      withUntested(withFingerprints(fileOf(plan), plan.model.machine), plan),
      uncheckedOf(plan.model, plan.tests),
    ),
    plan,
  );

export const write = (config: string): string => listedFileOf(planOf(machineOf(config)));

export const compared = (text: string, plan: SearchedPlan): Promise<Compared> =>
  compareTests(readSuite(text), { model: defineModel(plan.model.machine), from: { name: "machine" } }, plan, {
    isInferred: true,
  });

export async function differences(text: string, config: string): Promise<string[]> {
  return (await compared(text, planOf(machineOf(config)))).differences.map(({ kind, message }) => `${kind} ${message}`);
}
