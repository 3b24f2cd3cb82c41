/** Extracts the functions of a machine's definition, and analyses their source text. Actors and custom actions are never run. */
import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from "xstate";
import { definitionsOf, nodesBelow, type Chart } from "../chart.ts";
import { isPlain } from "./recording-proxy.ts";

export type AnyFunction = (...args: unknown[]) => unknown;

interface Assigning {
  readonly assignment?: AnyFunction | Readonly<Record<string, unknown>>;
}

/**
 * Returns the parameter functions of an action. XState's built-in actions store their arguments as properties; custom actions have
 * none.
 */
export function functionsOfAction(action: unknown, machine: AnyStateMachine): AnyFunction[] {
  if (typeof action === "string") return functionsOfAction(named(machine, action), machine);
  if (typeof action === "object" && action !== null) {
    const { type, params } = action as { readonly type?: unknown; readonly params?: unknown };
    return [...functionsIn(params), ...functionsOfAction(named(machine, String(type)), machine)];
  }
  if (typeof action !== "function") return [];
  return Object.entries(action)
    .filter(([name]) => !["resolve", "execute", "src", "assignment"].includes(name))
    .flatMap(([, value]) => functionsIn(value));
}

function named(machine: AnyStateMachine, name: string): unknown {
  const found = (machine.implementations.actions as Readonly<Record<string, unknown>>)[name];
  return typeof found === "string" ? undefined : found;
}

/** Returns the argument of an `assign` action: a function that returns fields, or an object with a function or value per field. */
export function assignmentOf(action: unknown, machine: AnyStateMachine): Assigning["assignment"] {
  if (typeof action === "string") return assignmentOf(named(machine, action), machine);
  if (typeof action === "object" && action !== null)
    return assignmentOf(named(machine, String((action as { type?: unknown }).type)), machine);
  return typeof action === "function" ? (action as Assigning).assignment : undefined;
}

function functionsIn(value: unknown): AnyFunction[] {
  if (typeof value === "function") return [value as AnyFunction];
  return isPlain(value) ? Object.values(value).filter((one): one is AnyFunction => typeof one === "function") : [];
}

/** Returns the actions that a transition can run: its own, and the entry and eventless actions of the states that it enters. */
export function actionsAround({ actions, target }: AnyTransitionDefinition): readonly unknown[] {
  const entered = (target ?? []).flatMap((node) => enteredWith(node as AnyStateNode));
  return [
    ...actions,
    ...entered.flatMap((node) => [...node.entry, ...(node.always ?? []).flatMap((one) => one.actions)]),
  ];
}

/** Returns the `input` functions of the actors that a transition starts. */
export function inputsAround({ target }: AnyTransitionDefinition): AnyFunction[] {
  const entered = (target ?? []).flatMap((node) => enteredWith(node as AnyStateNode));
  return entered.flatMap((node) => node.invoke.flatMap(({ input }) => functionsIn(input)));
}

function enteredWith(node: AnyStateNode): AnyStateNode[] {
  const first =
    node.type === "compound" ? (node.initial.target ?? []) : node.type === "parallel" ? Object.values(node.states) : [];
  return [node, ...(first as AnyStateNode[]).flatMap(enteredWith)];
}

export function sourceOfGuard(guard: unknown, machine: AnyStateMachine): string {
  if (typeof guard === "function") {
    const { guards } = guard as { readonly guards?: readonly unknown[] };
    return guards === undefined ? String(guard) : guards.map((inner) => sourceOfGuard(inner, machine)).join("\n");
  }
  if (typeof guard === "object" && guard !== null && "type" in guard)
    return `${textOfParams((guard as { readonly params?: unknown }).params)} ${sourceOfGuard(guard.type, machine)}`;
  const found = (machine.implementations.guards as Readonly<Record<string, unknown>>)[String(guard)];
  return found === undefined || found === guard ? "" : sourceOfGuard(found, machine);
}

function textOfParams(params: unknown): string {
  if (typeof params === "function") return String(params);
  return isPlain(params)
    ? Object.values(params)
        .map((value) => (typeof value === "string" ? JSON.stringify(value) : String(value)))
        .join(" ")
    : "";
}

const builtinNames = new Set(
  (
    "Math Object Array String Number Boolean Date JSON RegExp Error Map Set Symbol BigInt Promise parseInt parseFloat isNaN isFinite console " +
    "if for while switch return typeof function catch new await async void delete in of instanceof super"
  ).split(" "),
);
const outsideValues = /\bthrow\b|\b(this|window|document|navigator|location|process|globalThis)\??\./;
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

/** Finds the context fields that the source mutates in place. Custom actions are not run, so the values that they write are unknown. */
function writtenInPlace(source: string): string[] {
  const written = [
    /\bcontext\.([\w$]+)(?:\.[\w$]+)*\s*(?:=(?!=)|\+\+|--|[+-]=)/g,
    /\bcontext\.([\w$]+)\.(?:add|delete|clear|set|push|pop|shift|unshift|splice)\(/g,
  ];
  return written.flatMap((pattern) => [...source.matchAll(pattern)].map(([, name = ""]) => name));
}

/** Whether source text reads the current time. */
export function readsClock(source: string): boolean {
  return /\bDate\.now\b|\bnew Date\(\)|\bperformance\.now\b/.test(source);
}

/** Returns the source text of a machine's guards, actions and input functions. Its literals become candidate values. */
export function sourcesOf(machine: AnyStateMachine): string {
  const { guards, actions } = machine.implementations as unknown as Readonly<
    Record<string, Readonly<Record<string, unknown>>>
  >;
  const ofAction = (action: unknown): AnyFunction[] => [
    ...functionsOfAction(action, machine),
    ...functionsIn(assignmentOf(action, machine)),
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

/** Lists the uncovered guards that no payload controls. A guard without a name is identified by its transition's id. */
export function outsideGuards(chart: Chart, text: string, isOpen: (id: string) => boolean): string[] {
  const { transitions, machine, guardOf, thrown } = chart;
  const written = writtenInPlace(`${sourcesOf(machine)}\n${text}`);
  const isOutside = (id: string): boolean => {
    if (!isOpen(id)) return false;
    if (thrown.has(id)) return true;
    const source = sourceOfGuard(guardOf(id), machine);
    return callsExternalCode(source) || written.some((name) => source.includes(`.${name}`));
  };
  const names = transitions
    .filter(({ id, guarded }) => guarded && isOutside(id))
    .map(({ id, guardText, conditions }) =>
      conditions.length === 0 && typeof guardOf(id) !== "function" ? guardText : id,
    );
  return [...new Set(names)];
}
