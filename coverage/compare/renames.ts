/** Guesses which states have been renamed since a test file was written, and gives the file's steps the new names. */
import { isWithin, withAncestors } from "../engine/chart.ts";
import { formatStep } from "../engine/step.ts";
import type { SearchedPlan } from "../plan/plan.ts";
import { isNamed } from "../run/difference.ts";
import type { HandlerList } from "../suite/handler-list.ts";
import { Handlers } from "../suite/handlers.ts";
import { type Script, type ScriptStep, stepsIn } from "../suite/script.ts";

export interface Rename {
  readonly from: string;
  readonly to: string;
}

const parentOf = (path: string): string => path.slice(0, Math.max(0, path.lastIndexOf(".")));
const keyOf = (path: string): string => path.slice(path.lastIndexOf(".") + 1);

/** Each rename has the earlier ones applied to its `from`. */
const renamedPath = (path: string, renames: readonly Rename[]): string =>
  renames.reduce((now, { from, to }) => (isWithin(now, from) ? to + now.slice(from.length) : now), path);

/** Pairs each state that is gone with a new sibling: one with the same events if there is one, or else the first. */
export function renamesIn(script: Script, list: HandlerList, today: SearchedPlan): Rename[] {
  const { leaves, all, chart } = new Handlers(today);
  // The list lacks the states in which the machine is done.
  const ends = stepsIn(script).flatMap(({ expected }) => (expected?.status === "done" ? (expected.to ?? []) : []));
  const finals = chart.states.flatMap(({ path, type }) => (type === "final" ? path : []));
  const old = [...new Set([...list.leaves, ...ends].flatMap(withAncestors))];
  const current = [...new Set([...leaves, ...finals].flatMap(withAncestors))];
  const eventsOf = (handlers: readonly { source: string; trigger: string }[], path: string): string =>
    handlers.flatMap(({ source, trigger }) => (source === path ? trigger : [])).join();
  const renames: Rename[] = [];
  for (const path of old) {
    const from = renamedPath(path, renames);
    if (chart.states.some((one) => one.path === from || (ends.includes(path) && isNamed(one.path, from)))) continue;
    const taken = new Set(old.map((one) => renamedPath(one, renames)));
    const siblings = current.filter((one) => !taken.has(one) && parentOf(one) === parentOf(from));
    const to = siblings.find((one) => eventsOf(all, one) === eventsOf(list.handlers, path)) ?? siblings[0];
    if (to !== undefined) renames.push({ from, to });
  }
  return renames;
}

export function renamedList({ leaves, handlers }: HandlerList, renames: readonly Rename[]): HandlerList {
  const each = (paths: readonly string[]): string[] => paths.map((path) => renamedPath(path, renames));
  return {
    leaves: each(leaves),
    handlers: handlers.map((one) => {
      const source = renamedPath(one.source, renames);
      // An inline actor has the name of its state.
      const trigger = one.trigger.replace(`(${keyOf(one.source)})`, () => `(${keyOf(source)})`);
      return { source, trigger, targets: each(one.targets), leaves: each(one.leaves), takers: each(one.takers) };
    }),
  };
}

export function renamedScript(
  script: Script,
  renames: readonly Rename[],
  { leaves }: HandlerList,
  { graph }: SearchedPlan,
): Script {
  const actors = [...graph.chart.actors.values()];
  const actorOf = (name: string): string => {
    const rename = renames.find(({ from, to }) => keyOf(from) === name && actors.includes(keyOf(to)));
    return rename === undefined || actors.includes(name) ? name : keyOf(rename.to);
  };
  const stateOf = (name: string): string => {
    const path = leaves.includes(name) ? name : leaves.find((leaf) => isNamed(leaf, name));
    return renamedPath(path ?? name, renames);
  };
  const actionOf = (action: unknown): unknown => {
    if (Array.isArray(action)) return action.with(0, actionOf(action[0]));
    return typeof action === "string" ? action.replace(/(?<=^(?:start|stop) ).*/s, actorOf) : action;
  };
  const withKeys = <T>(table: Readonly<Record<string, T>>, rename: (key: string) => string): Record<string, T> =>
    Object.fromEntries(Object.entries(table).map(([key, value]) => [rename(key), value]));
  const copyOf = (step: ScriptStep): ScriptStep => {
    const { kind, expected } = step;
    const target = kind === "settle" ? actorOf(step.target) : step.target;
    const { to, does, meta } = expected ?? {};
    return {
      ...step,
      ...(target !== step.target && { target, label: formatStep({ ...step, target }) }),
      next: new Map(),
      ...(expected && {
        expected: {
          ...expected,
          ...(to !== undefined && { to: [to].flat().map(stateOf) }),
          ...(does && { does: does.map(actionOf) }),
          ...(meta && { meta: withKeys(meta, (path) => renamedPath(path, renames)) }),
        },
      }),
    };
  };
  const starts = new Map<string, ScriptStep>();
  // A test can have more steps than the stack has frames.
  const open = [...script.starts.values()].map((step) => ({ step, into: starts }));
  for (const { step, into } of open) {
    const copy = copyOf(step);
    into.set(copy.label, copy);
    for (const next of step.next.values()) open.push({ step: next, into: copy.next });
  }
  const { outcomes } = script.model;
  return { ...script, starts, model: { ...script.model, outcomes: outcomes && withKeys(outcomes, actorOf) } };
}
