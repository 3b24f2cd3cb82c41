/** Replaces the actions in a chart's copy of a machine, and lets tests stub the guards that `enqueueActions` checks. */
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { type Resolve, withResolve } from "#common/xstate-internals";
import { definitionsOf, guardName, nameTransition, nodesBelow, pathOf, type Chart } from "./chart.ts";

export interface CollectArgs {
  readonly check: (guard: unknown) => boolean;
}

export interface Check {
  readonly name: string;
  readonly value: boolean | undefined;
}

/** The name under which a test stubs a guard that an action checks. Transitions with the same guard are stubbed separately. */
export const checkName = (guard: unknown): string => `check(${guardName(guard)})`;

export const isCheckName = (name: string): boolean => name.startsWith("check(");

/** Passes each action through `replace`. `owner` names it: a named action by its name, and any other by its place. */
export function replaceActions(machine: AnyStateMachine, replace: (action: unknown, owner: string) => unknown): void {
  const named = machine.implementations.actions as Record<string, unknown>;
  for (const [name, action] of Object.entries(named)) named[name] = replace(action, `action ${name}`);
  const replaced = <T>(actions: readonly T[], owner: string): T[] => actions.map((one) => replace(one, owner) as T);
  for (const node of nodesBelow(machine.root as AnyStateNode)) {
    node.entry = replaced(node.entry, `action on entry of ${pathOf(node) || "(root)"}`);
    node.exit = replaced(node.exit, `action on exit of ${pathOf(node) || "(root)"}`);
    for (const definition of definitionsOf(node))
      Object.assign(definition, { actions: replaced(definition.actions, `action of ${nameTransition(definition)}`) });
  }
}

/** Makes `check` return the chart's stubbed results, and report each named guard that it is asked for. */
export function stubChecks(chart: Chart, onCheck?: (check: Check) => void): void {
  replaceActions(chart.machine, (action) => {
    const { collect, resolve } = (action ?? {}) as { collect?: (...args: unknown[]) => void; resolve: Resolve };
    if (typeof action !== "function" || collect === undefined) return action;
    return withResolve(action, (scope, snapshot, args, params, own, ...rest) => {
      const stubbed = (given: CollectArgs, ...more: unknown[]): void => {
        const check = (guard: unknown): boolean => {
          let value: boolean | undefined;
          try {
            value = chart.decisions[checkName(guard)] ?? given.check(guard);
            return value;
          } finally {
            if (guardName(guard) !== "") onCheck?.({ name: guardName(guard), value });
          }
        };
        (own as { collect: typeof collect }).collect({ ...given, check }, ...more);
      };
      return resolve(scope, snapshot, args, params, { ...own, collect: stubbed }, ...rest);
    });
  });
}
