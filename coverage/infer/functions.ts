/** Extracts the functions of a machine's definition, and analyses their syntax. Actors and custom actions are never run. */
import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from "xstate";
import { isBuiltInGuard, argumentsOfBuiltIn, type BuiltInAction } from "#common/xstate-internals";
import { definitionsOf, guardName, guardNamesIn, isStub, nodesBelow, resolveGuard, type Chart } from "../chart.ts";
import { isPlain } from "./recording-proxy.ts";
import { bare, literalsIn, namesAlong, nodesIn, parseFunction, type Syntax } from "./syntax.ts";

export type AnyFunction = (...args: unknown[]) => unknown;

/** Returns the parameter functions of an action. XState's built-in actions store them as properties; custom actions have none. */
export function functionsOfAction(action: unknown, machine: AnyStateMachine): AnyFunction[] {
  const stored = argumentsOfBuiltIn(builtinOf(action, machine) ?? {});
  return [isPlain(action) ? action["params"] : undefined, ...stored].flatMap(functionsIn);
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
function partsOfGuard(guard: unknown, machine: AnyStateMachine): unknown[] {
  const params = isPlain(guard) ? guard["params"] : undefined;
  const resolved = resolveGuard(guard, machine);
  const parts = resolved?.guards?.flatMap((inner) => partsOfGuard(inner, machine)) ?? [resolved];
  return [...(isPlain(params) ? Object.values(params).flat() : [params]), ...parts];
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

const words = (text: string): ReadonlySet<string> => new Set(text.split(" "));
const builtinNames = words(
  "Math Object Array String Number Boolean Date JSON RegExp Error Map Set Symbol BigInt Promise parseInt parseFloat isNaN isFinite console",
);
const outsideNames = words("this window document navigator location process globalThis");
/** The methods that guards call on constant lists and regular expressions. Such calls are not external dependencies. */
const constantMethods = words(
  "includes has test some every find indexOf match filter map exec get at startsWith endsWith",
);
const changingMethods = words("add delete clear set push pop shift unshift splice");

/** Whether a guard calls something that is neither a parameter nor a local, such as a service, a store or the browser. */
function callsExternalCode(nodes: readonly Syntax[]): boolean {
  // A guard without source text is supplied later by the application.
  if (nodes.length === 0) return true;
  const patterns = nodes.flatMap((node): Syntax[] =>
    node.type === "VariableDeclarator" ? [node.id] : "params" in node ? node.params : [],
  );
  const declared = new Set(["", ...builtinNames, ...identifiersIn(patterns.flatMap((one) => nodesIn(one)))]);
  const isForeign = (node: Syntax): boolean => {
    const [root = "", ...rest] = namesAlong(node);
    return !declared.has(root) && !constantMethods.has(rest.at(-1) ?? "");
  };
  return nodes.some((node) => {
    if (node.type === "CallExpression" || node.type === "NewExpression") return isForeign(node.callee);
    if (node.type === "BinaryExpression" && node.operator === "instanceof")
      return !builtinNames.has(namesAlong(node.right).join());
    if (node.type !== "MemberExpression") return node.type === "ThrowStatement";
    const names = namesAlong(node);
    const isOutside = outsideNames.has(names[0] ?? "") && !declared.has(names[0] ?? "");
    return isOutside || names.includes("getSnapshot") || (node.computed && isForeign(node.object));
  });
}

/** Finds the fields that the source mutates in the context, or in an actor's input, which can be the context. Such code is not run. */
function writtenInPlace(nodes: readonly Syntax[]): string[] {
  const changedBy = (node: Syntax): string[] => {
    if (node.type === "AssignmentExpression") return namesAlong(node.left);
    if (node.type === "UpdateExpression") return namesAlong(node.argument);
    const names = node.type === "CallExpression" ? namesAlong(node.callee) : [];
    return changingMethods.has(names.pop() ?? "") ? names : [];
  };
  return nodes
    .map(changedBy)
    .flatMap((names) => names.filter((_, at) => names[at - 1] === "context" || names[at - 1] === "input"));
}

/** Lists the nodes of a machine's named guards, actions and input functions. */
export function syntaxOfMachine(machine: AnyStateMachine): Syntax[] {
  const { guards, actions } = machine.implementations as unknown as Readonly<
    Record<string, Readonly<Record<string, unknown>>>
  >;
  const ofAction = (action: unknown): AnyFunction[] => [
    ...functionsOfAction(action, machine),
    ...functionsIn(builtinOf(action, machine)?.assignment),
  ];
  const inline = nodesBelow(machine.root as AnyStateNode).flatMap((node) => [
    ...[...node.entry, ...node.exit, ...definitionsOf(node).flatMap((one) => one.actions)].flatMap(ofAction),
    ...node.invoke.flatMap(({ input }) => functionsIn(input)),
  ]);
  const all = [
    ...Object.keys(guards ?? {}).flatMap((name) => partsOfGuard(name, machine)),
    ...Object.keys(actions ?? {}).flatMap(ofAction),
    ...inline,
  ];
  return [...new Set(all)].flatMap(syntaxOf);
}

/** Lists the named guard functions in a guard, without the names of combinations. */
function namesIn(guard: unknown, machine: AnyStateMachine): string[] {
  return guardNamesIn(guard, machine).filter((name) => !isBuiltInGuard(resolveGuard(name, machine)));
}

/** Returns the result of a function that does nothing but return `true` or `false`. */
export function constantOf(run: unknown): boolean | undefined {
  const body = parseFunction(run)?.tree.body;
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

/** Returns a function that says whether a guard depends on something outside the machine. `files` are the nodes of its source files. */
export function outsideTest(machine: AnyStateMachine, files: readonly Syntax[]): (guard: unknown) => boolean {
  const written = new Set(writtenInPlace([...syntaxOfMachine(machine), ...files]));
  return (guard) => {
    const nodes = syntaxOfGuard(guard, machine);
    return callsExternalCode(nodes) || identifiersIn(nodes).some((name) => written.has(name));
  };
}

/**
 * Lists the guards of the transitions `ids` that no payload controls, because they depend on something outside the machine. A guard
 * without a name is identified by its transition's id.
 */
export function outsideGuards(
  { machine, guardOf, thrown }: Chart,
  isOutside: (guard: unknown) => boolean,
  ids: readonly string[],
): string[] {
  const names = ids.flatMap((id) => {
    const own = namesIn(guardOf(id), machine).filter((name) => thrown.has(id) || isOutside(name));
    return own.length === 0 && (thrown.has(id) || isOutside(guardOf(id))) ? [id] : own;
  });
  return [...new Set(names)];
}
