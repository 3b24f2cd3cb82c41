/** Extracts the functions of a machine's definition, and analyses their syntax. Actors and custom actions are never run. */
import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from "xstate";
import { isBuiltInGuard, argumentsOfBuiltIn, type BuiltInAction } from "#common/xstate-internals";
import { definitionsOf, guardName, guardNamesIn, isStub, nodesBelow, resolveGuard, type Chart } from "./chart.ts";
import { isPlain } from "./recording-proxy.ts";
import { bare, literalsIn, nodesIn, parseFunction, type Syntax } from "./syntax.ts";

export type AnyFunction = (...args: unknown[]) => unknown;

/** Returns the parameter functions of an action. XState's built-in actions store them as properties; custom actions have none. */
export function functionsOfAction(action: unknown, machine: AnyStateMachine): AnyFunction[] {
  const stored = argumentsOfBuiltIn(builtinOf(action, machine) ?? {});
  return [isPlain(action) ? action["params"] : undefined, ...stored].flatMap(functionsIn);
}

/** Returns all functions that XState calls when it resolves an action, including those of an assignment. */
export function computingFunctions(action: unknown, machine: AnyStateMachine): AnyFunction[] {
  return [...functionsOfAction(action, machine), ...functionsIn(builtinOf(action, machine)?.assignment)];
}

/** Resolves an action by its name. Returns undefined unless it is a function. */
export function builtinOf(action: unknown, machine: AnyStateMachine): BuiltInAction | undefined {
  if (typeof action === "function") return action as BuiltInAction;
  const found = (machine.implementations.actions as Readonly<Record<string, unknown>>)[guardName(action)];
  return found === undefined || typeof found === "string" ? undefined : builtinOf(found, machine);
}

function functionsIn(value: unknown): AnyFunction[] {
  if (typeof value === "function") return [value as AnyFunction];
  return isPlain(value) ? Object.values(value).filter((one): one is AnyFunction => typeof one === "function") : [];
}

/** Returns the actions that a transition can run: its own, and the entry and eventless actions of the states that it enters. */
export function actionsAround({ actions, target }: AnyTransitionDefinition): readonly unknown[] {
  return [
    ...actions,
    ...enteredWith(target).flatMap((node) => [...node.entry, ...(node.always ?? []).flatMap((one) => one.actions)]),
  ];
}

/** Returns the `input` functions of the actors that a transition starts. */
export function inputsAround({ target }: AnyTransitionDefinition): AnyFunction[] {
  return enteredWith(target).flatMap((node) => node.invoke.flatMap(({ input }) => functionsIn(input)));
}

function enteredWith(targets: readonly AnyStateNode[] = []): AnyStateNode[] {
  return targets.flatMap((node) => [
    node,
    ...enteredWith(node.type === "compound" ? node.initial.target : Object.values(node.states)),
  ]);
}

const syntaxOf = (run: unknown): Syntax[] => nodesIn(parseFunction(run)?.tree);

/** Lists a guard's functions and parameters, including those of the operands of its `and`, `or` and `not`. */
export function partsOfGuard(guard: unknown, machine: AnyStateMachine): unknown[] {
  const params = isPlain(guard) ? guard["params"] : undefined;
  const resolved = resolveGuard(guard, machine);
  const parts = resolved?.guards?.flatMap((inner) => partsOfGuard(inner, machine)) ?? [resolved];
  return [...(isPlain(params) ? Object.values(params).flat() : [params]), ...parts];
}

/** Lists the parts of the guards of all transitions. */
export function guardPartsOfMachine(machine: AnyStateMachine): unknown[] {
  return nodesBelow(machine.root)
    .flatMap(definitionsOf)
    .flatMap(({ guard }) => partsOfGuard(guard, machine));
}

export function syntaxOfGuard(guard: unknown, machine: AnyStateMachine): Syntax[] {
  return partsOfGuard(guard, machine).flatMap(syntaxOf);
}

/** Lists the strings and numbers in a guard's code and in its parameters. */
export function literalsOfGuard(guard: unknown, machine: AnyStateMachine): unknown[] {
  return partsOfGuard(guard, machine).flatMap((part) =>
    typeof part === "string" || typeof part === "number" ? [part] : literalsIn(syntaxOf(part)),
  );
}

/** Lists the variables and properties that some nodes name. */
export function identifiersIn(nodes: readonly Syntax[]): string[] {
  return nodes.flatMap((node) => (node.type === "Identifier" ? node.name : []));
}

export function syntaxOfMachine(machine: AnyStateMachine): Syntax[] {
  return functionsOfMachine(machine).flatMap(syntaxOf);
}

/** Lists a machine's named guards, the functions of its built-in actions, and its input functions. */
export function functionsOfMachine(machine: AnyStateMachine): unknown[] {
  const { guards, actions } = machine.implementations as unknown as Readonly<
    Record<string, Readonly<Record<string, unknown>>>
  >;
  const ofAction = (action: unknown): AnyFunction[] => computingFunctions(action, machine);
  const inline = nodesBelow(machine.root as AnyStateNode).flatMap((node) => [
    ...[...node.entry, ...node.exit, ...definitionsOf(node).flatMap((one) => one.actions)].flatMap(ofAction),
    ...node.invoke.flatMap(({ input }) => functionsIn(input)),
  ]);
  const all = [
    ...Object.keys(guards ?? {}).flatMap((name) => partsOfGuard(name, machine)),
    ...Object.keys(actions ?? {}).flatMap(ofAction),
    ...inline,
  ];
  return [...new Set(all)];
}

/** Lists the named guard functions in a guard, without the names of combinations. */
export function namesIn(guard: unknown, machine: AnyStateMachine): string[] {
  return guardNamesIn(guard, machine).filter((name) => !isBuiltInGuard(resolveGuard(name, machine)));
}

/** Returns the result of a function that does nothing but return `true` or `false`. */
export function constantOf(run: unknown): boolean | undefined {
  const tree = parseFunction(run)?.tree;
  // XState never calls the body of a built-in guard, and takes a promise or an iterator for true.
  if (tree === undefined || isBuiltInGuard(run as object) || tree.async || tree.generator) return undefined;
  const { body } = tree;
  const [first] = body?.type === "BlockStatement" ? body.body : [];
  const result = first?.type === "ReturnStatement" ? first.argument : body;
  const node = result ? bare(result) : undefined;
  return node?.type === "Literal" && typeof node.value === "boolean" ? node.value : undefined;
}

/** Whether the application supplies a named guard later. It is missing, only throws, or returns a constant. */
export function isPlaceholder(name: string, machine: AnyStateMachine): boolean {
  const guard = resolveGuard(name, machine);
  return guard === undefined || isStub(guard) || constantOf(guard) !== undefined;
}

export function placeholderGuards({ transitions, machine, guardOf }: Chart): string[] {
  const names = new Set(transitions.flatMap(({ id }) => namesIn(guardOf(id), machine)));
  return [...names].filter((name) => isPlaceholder(name, machine));
}
