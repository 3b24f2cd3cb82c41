/** Extracts the functions of a machine's definition, and analyses their source text. Actors and custom actions are never run. */
import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from "xstate";
import { definitionsOf, guardName, guardNamesIn, isStub, nodesBelow, resolveGuard, type Chart } from "../chart.ts";
import { literal } from "../values.ts";
import { isPlain } from "./recording-proxy.ts";

export type AnyFunction = (...args: unknown[]) => unknown;

/** The properties in which XState's `assign` and `sendTo` store their arguments. */
interface Builtin {
  readonly to?: unknown;
  readonly assignment?: AnyFunction | Readonly<Record<string, unknown>>;
}

/** Returns the parameter functions of an action. XState's built-in actions store them as properties; custom actions have none. */
export function functionsOfAction(action: unknown, machine: AnyStateMachine): AnyFunction[] {
  const stored = Object.entries(builtinOf(action, machine) ?? {})
    .filter(([name]) => !["resolve", "execute", "src", "assignment"].includes(name))
    .map(([, value]) => value as unknown);
  return [isPlain(action) ? action["params"] : undefined, ...stored].flatMap(functionsIn);
}

/** Resolves an action by its name. Returns undefined unless it is a function. */
export function builtinOf(action: unknown, machine: AnyStateMachine): Builtin | undefined {
  if (typeof action === "function") return action as Builtin;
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

export function sourceOfGuard(guard: unknown, machine: AnyStateMachine): string {
  const params = isPlain(guard) ? guard["params"] : undefined;
  const resolved = resolveGuard(guard, machine);
  const parts = resolved?.guards?.map((inner) => sourceOfGuard(inner, machine)) ?? [resolved];
  return [isPlain(params) ? literal(params) : "", ...functionsIn(params), ...parts].join("\n");
}

const builtinNames = new Set(
  (
    "Math Object Array String Number Boolean Date JSON RegExp Error Map Set Symbol BigInt Promise parseInt parseFloat isNaN isFinite console " +
    "if for while switch return typeof function catch new await async void delete in of instanceof super"
  ).split(" "),
);
const outsideValues = /\bthrow\b|\bgetSnapshot\b|\b(this|window|document|navigator|location|process|globalThis)\??\./;
/** Matches methods that guards call on constant lists and regular expressions. Such calls are not external dependencies. */
const constantMethods =
  /\.(includes|has|test|some|every|find|indexOf|match|filter|map|exec|get|at|startsWith|endsWith)$/;

/** Whether a guard's source calls something that is neither a parameter nor a local, such as a service, a store or the browser. */
function callsExternalCode(source: string): boolean {
  // A guard without source text is supplied later by the application.
  if (source.trim() === "") return true;
  const code = source.replaceAll(/"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|\/\/.*|\/\*[^]*?\*\//g, '""');
  if (outsideValues.test(code) || /\binstanceof\s+(?!Error\b|Date\b|Array\b)/.test(code)) return true;
  const parameters = [...code.matchAll(/\(([^()]*)\)\s*(?:=>|\{)|\b(?:const|let|var)\s+([^=;]+)=|([\w$]+)\s*=>/g)];
  const declared = new Set(
    parameters.flatMap(
      (match) =>
        match
          .slice(1)
          .join(" ")
          .match(/[\w$]+/g) ?? [],
    ),
  );
  const calls = [...code.matchAll(/(?<![\w$.?])([A-Za-z_$][\w$]*)((?:\??\.[\w$]+)*)\)?\s*(?:\?\.)?[([]/g)];
  return calls.some(
    ([, root = "", rest = ""]) => !builtinNames.has(root) && !declared.has(root) && !constantMethods.test(rest),
  );
}

/** Finds the fields that the source mutates in the context, or in an actor's input, which can be the context. Such code is not run. */
function writtenInPlace(source: string): string[] {
  const written = [
    /\b(?:context|input)\.([\w$]+)(?:\.[\w$]+)*\s*(?:=(?!=)|\+\+|--|[+-]=)/g,
    /(?:\+\+|--)(?:context|input)\.([\w$]+)/g,
    /\b(?:context|input)\.([\w$]+)\.(?:add|delete|clear|set|push|pop|shift|unshift|splice)\(/g,
  ];
  return written.flatMap((pattern) => [...source.matchAll(pattern)].map(([, name = ""]) => name));
}

/** Returns the source text of a machine's guards, actions and input functions. Its literals become candidate values. */
export function sourcesOf(machine: AnyStateMachine): string {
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
  return [
    ...Object.keys(guards ?? {}).map((name) => sourceOfGuard(name, machine)),
    ...Object.keys(actions ?? {}).flatMap(ofAction),
    ...inline,
  ]
    .map(String)
    .join("\n");
}

/** Lists the named guard functions in a guard, without the names of combinations. */
function namesIn(guard: unknown, machine: AnyStateMachine): string[] {
  return guardNamesIn(guard, machine).filter((name) => resolveGuard(name, machine)?.check === undefined);
}

const constantFunction = /^[\w\s]*(\([^()]*\))?\s*(=>)?\s*(\{\s*return\s+)?(true|false)[\s;}]*$/;

/** Lists the named guards that the application supplies later. They are missing, only throw, or return a constant. */
export function placeholderGuards({ transitions, machine, guardOf }: Chart): string[] {
  return [...new Set(transitions.flatMap(({ id }) => namesIn(guardOf(id), machine)))].filter((name) => {
    const guard = resolveGuard(name, machine);
    return guard === undefined || isStub(guard) || constantFunction.test(String(guard));
  });
}

/**
 * Lists the guards of the transitions `ids` that no payload controls, because they depend on something outside the machine. A guard
 * without a name is identified by its transition's id.
 */
export function outsideGuards({ machine, guardOf, thrown }: Chart, text: string, ids: readonly string[]): string[] {
  const written = writtenInPlace(`${sourcesOf(machine)}\n${text}`);
  const isOutside = (guard: unknown): boolean => {
    const source = sourceOfGuard(guard, machine);
    return callsExternalCode(source) || written.some((name) => source.includes(`.${name}`));
  };
  const names = ids.flatMap((id) => {
    const own = namesIn(guardOf(id), machine).filter((name) => thrown.has(id) || isOutside(name));
    return own.length === 0 && (thrown.has(id) || isOutside(guardOf(id))) ? [id] : own;
  });
  return [...new Set(names)];
}
