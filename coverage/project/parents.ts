/** Judges a machine as its parents use it: with what they provide, and without what they handle. */
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { logicNamed } from "#common/xstate-internals";
import { definitionsOf, nodesBelow } from "../engine/chart.ts";
import type { Fault } from "../check/finding.ts";
import { lineOf } from "../check/mistakes/parts.ts";
import { childMachines } from "../engine/children.ts";
import { placeOfCreation } from "../infer/machine-factories.ts";
import { valueAt } from "../infer/samples.ts";
import { readable } from "../engine/syntax.ts";
import { isMachine } from "../engine/model.ts";
import { matches } from "../engine/declared.ts";
import { isEqual } from "../engine/values.ts";
import { shapeOf, withChildren } from "./child-models.ts";
import { hasOwnModel, type LoadedModel } from "./load.ts";

/** One place in which a parent invokes or spawns a machine. */
export interface Use {
  /** The child, with the implementations that the parent has provided. */
  readonly machine: AnyStateMachine;
  readonly handlesErrors: boolean;
  /** Whether an event or a timer of the parent can end the child. */
  readonly canStop: boolean;
  /** The child's input, unless a function computes it. */
  readonly given?: { readonly input: unknown };
}

export type UsedModel = LoadedModel & { readonly parent?: LoadedModel; readonly uses?: readonly Use[] };

/** Each file is loaded separately, so two copies of one machine are not the same object. */
function isSameChart(a: AnyStateMachine, b: AnyStateMachine): boolean {
  if (a.config === b.config) return true;
  const [first, second] = [a, b].map(placeOfCreation);
  // Two machines of one load are two machines, however alike they are.
  return first !== undefined && first.file === second?.file && first.load !== second.load && shapeOf(a) === shapeOf(b);
}

function usesBelow(parent: AnyStateMachine, isHandledAbove: boolean, above: readonly unknown[]): Use[] {
  const nodes = nodesBelow(parent.root);
  const handles = (states: readonly AnyStateNode[], id?: string): boolean =>
    isHandledAbove ||
    states
      .flatMap(definitionsOf)
      .some(
        ({ eventType, source }) =>
          matches(eventType, `xstate.error.actor.${id}`) ||
          (id === undefined && eventType.startsWith("xstate.error.") && eventType in (source.config.on ?? {})),
      );
  const invoked = nodes.flatMap((node) =>
    node.invoke.flatMap(({ id, src, input }): Use | [] => {
      const machine = typeof src === "string" ? logicNamed(parent, src) : src;
      if (!isMachine(machine)) return [];
      const canStop = lineOf(node)
        .flatMap(definitionsOf)
        .some(({ eventType, target }) => target !== undefined && !/^xstate\.(done|error)\./.test(eventType));
      return {
        machine,
        handlesErrors: handles(lineOf(node), id),
        canStop,
        ...(typeof input !== "function" && { given: { input } }),
      };
    }),
  );
  const children = [...childMachines(parent).values()].filter(({ config }) => !above.includes(config));
  return children.flatMap((machine) => {
    const own = invoked.filter((one) => one.machine === machine);
    const uses = own.length > 0 ? own : [{ machine, handlesErrors: handles(nodes), canStop: false }];
    return [
      ...uses,
      ...usesBelow(
        machine,
        uses.every(({ handlesErrors }) => handlesErrors),
        [...above, parent.config],
      ),
    ];
  });
}

/** Returns a function that lists the uses of a machine by some others and by their descendants. */
export function usesAmong(all: readonly LoadedModel[]): (machine: AnyStateMachine) => Use[] {
  const below = new Map(all.map(({ model }) => [model.machine, usesBelow(model.machine, false, [])]));
  const children = [...below.values()].flat();
  const uses = [...below].flatMap(([top, own]) => (children.some((one) => isSameChart(one.machine, top)) ? [] : own));
  return (machine) => uses.filter((one) => isSameChart(one.machine, machine));
}

/** Returns a text that differs if `provide` has changed the implementations. */
function codeOf({ implementations }: AnyStateMachine): string {
  const textOf = (value: unknown, depth: number): string => {
    if (isMachine(value)) return value.id;
    if (Object(value) !== value) return String(value);
    if (depth === 0) return "";
    const own = typeof value === "function" ? readable(Function.prototype.toString.call(value)) : "";
    return (
      own +
      Object.entries(value as object)
        .map(([key, part]) => `${key}:${textOf(part, depth - 1)}`)
        .join()
    );
  };
  return textOf(implementations, 5);
}

/** Adds the child machines. One that all parents complete with `provide` is listed only in that form. */
export function asUsed(loaded: readonly LoadedModel[]): UsedModel[] {
  const usesOf = usesAmong(loaded);
  const tops = loaded.flatMap((one) => {
    const uses = usesOf(one.model.machine);
    if (uses[0] === undefined || uses.some(({ machine }) => codeOf(machine) === codeOf(one.model.machine))) return one;
    // A model whose machine has its own `provide` is checked as its owner wrote it.
    if (placeOfCreation(one.model.machine)?.first !== one.model.machine) return one;
    return hasOwnModel(one) ? { ...one, model: { ...one.model, machine: uses[0].machine } } : [];
  });
  return withChildren(tops).map((one) => ({ ...one, uses: usesOf(one.model.machine) }));
}

/** Drops the faults that every parent handles, and doubts those that a parent may prevent. */
export function judgedAsUsed(faults: readonly Fault[], uses: readonly Use[]): readonly Fault[] {
  if (uses.length === 0) return faults;
  const isHandled = uses.every(({ handlesErrors }) => handlesErrors);
  return faults.flatMap((fault): Fault | [] => {
    const { kind, test, choices = [] } = fault;
    const excused = (doubt: string): Fault => ({ ...fault, doubts: [...fault.doubts, doubt], isAdvisory: true });
    if (kind === "rejection" && isHandled) return [];
    if (kind === "crash" && isHandled && test !== undefined) return excused("its parent handles the error");
    if (kind === "dead-end" && uses.every(({ canStop }) => canStop)) return excused("its parent can stop it");
    const other = choices.find(
      ({ path, value }) => !uses.some(({ given }) => given && isEqual(valueAt(given.input, path), value)),
    );
    return other === undefined
      ? fault
      : { ...fault, doubts: [...fault.doubts, `its parent may give it another ${other.path}`] };
  });
}
