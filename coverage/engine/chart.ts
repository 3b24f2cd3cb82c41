/**
 * An instrumented copy of the user's machine: each transition has an id, and each guard records its results. XState builds the copy
 * from the same configuration (`provide`), so the user's machine is never modified.
 */
import { fromPromise } from "quorate-xstate";
import type { AnyMachineSnapshot, AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from "xstate";
import {
  evaluateBuiltInGuard,
  type GuardArgs,
  type GuardFunction,
  isComposite,
  snapshotGuard,
} from "#common/xstate-internals";
import { checkMajorVersion } from "#common/xstate-versions";
import type { PlainAction } from "./dry-run.ts";
import { Checkpoint } from "./in-place.ts";
import { attempt, join } from "./recording-proxy.ts";
import { isActorRef } from "./values.ts";

export interface TransitionInfo {
  /** The id `<source path>|<event>|<index>`, which traces and diagrams use too. */
  readonly id: string;
  /** The path of the state that declares the transition. The root's path is empty. */
  readonly source: string;
  readonly event: string;
  readonly index: number;
  readonly targets: readonly string[];
  readonly guarded: boolean;
  /** The operands of `and`, `or` and `not`, each named by its position in the guard. A simple guard has none. */
  readonly conditions: readonly string[];
  /** The guard's name or expression, for reports. */
  readonly guardText: string;
  readonly definition: AnyTransitionDefinition;
}

export interface StateInfo {
  readonly path: string;
  readonly type: AnyStateNode["type"];
  readonly node: AnyStateNode;
}

/** The result of one evaluation of a transition's guard. */
export interface GuardOutcome {
  readonly transition: string;
  /** The operand of `and`, `or` or `not` that was evaluated, or an empty string for the whole guard. */
  readonly condition: string;
  readonly value: boolean;
  /** If true, `condition` is an arm whose result decided the guard, or a comparison at its limit. */
  readonly isDecisive?: true;
}

/** Hooks into the evaluation of a guard. */
export interface Evaluation {
  /** Receives the result of each operand of `and`, `or` and `not`, and returns the result to use. */
  readonly note?: ((condition: string, value: boolean) => boolean) | undefined;
  /** Calls a guard function in place of a direct call. */
  readonly call?: ((guard: (...args: unknown[]) => unknown, args: GuardArgs, params: unknown) => unknown) | undefined;
  readonly decisions?: Decisions;
}

/** Evaluates a guard again with the same context and event. */
export type GuardRun = (evaluation: Evaluation) => boolean;

/** Stubbed results of guards that depend on something outside the machine, keyed by guard name or transition id. */
export type Decisions = Readonly<Record<string, boolean>>;

export interface Chart {
  readonly machine: AnyStateMachine;
  /** The guard results that replace real evaluation in the current step. */
  decisions: Decisions;
  /** Called after each evaluation of a guard. `value` is undefined if the guard threw. */
  observeGuard?: (id: string, run: GuardRun, value: boolean | undefined) => void;
  /** Called for each plain action that a step triggers. */
  observeAction?: (action: PlainAction) => void;
  /** The names of the delays that the current step has used, if their durations do not tell them apart. */
  readonly delays: string[];
  readonly states: readonly StateInfo[];
  readonly transitions: readonly TransitionInfo[];
  readonly byId: ReadonlyMap<string, TransitionInfo>;
  idOf(definition: AnyTransitionDefinition): string | undefined;
  /** Returns a transition's original guard, without the instrumentation. */
  guardOf(id: string): unknown;
  /** Returns the path of the innermost parallel region that contains a state, or an empty string if there is none. */
  regionOf(path: string): string;
  /** Display names of invoked actors by id. The name is the actor's `src`, else its explicit id, else the key of the invoking state. */
  readonly actors: ReadonlyMap<string, string>;
  /** Guards append their results to this buffer. The stepper clears it for each step. */
  readonly outcomes: GuardOutcome[];
  /** Everything that a label can stub: the names of guards, and the ids of guarded transitions. Longer names come first. */
  readonly stubNames: readonly string[];
  /** The ids of transitions whose guard has thrown. */
  readonly thrown: Set<string>;
  /** The paths of the initial states, before any eventless transition is taken. */
  readonly initial: readonly string[];
}

/** A step with this stub finishes the machine without its `output` function. */
export const outputThrows = "its output throws";

export type EditNodes = (nodes: readonly AnyStateNode[], machine: AnyStateMachine) => void;

const originals = new WeakMap<AnyStateMachine, AnyStateMachine>();

/** Returns the user's machine, whose guards are not wrapped. */
export const originalOf = ({ machine }: Chart): AnyStateMachine => originals.get(machine) ?? machine;

/** Creates the instrumented copy of a machine. Mutation testing passes `edit` to change the copy before it is instrumented. */
export function readChart(machine: AnyStateMachine, edit?: EditNodes): Chart {
  checkMajorVersion(machine);
  const copy = machine.provide({}) as AnyStateMachine;
  originals.set(copy, machine);
  const { implementations } = copy as unknown as { readonly implementations: Record<string, object> };
  // Actors and delays that the application supplies later through `provide` get default implementations.
  implementations["actors"] = withDefault(implementations["actors"] ?? {}, idleActor);
  const delays: string[] = [];
  implementations["delays"] = withDefaultDelays(implementations["delays"] ?? {}, delays);
  // Before 5.19, XState would drop an action without an implementation unreported.
  implementations["actions"] = withDefault(implementations["actions"] ?? {}, () => undefined);
  const nodes = nodesBelow(copy.root as AnyStateNode);
  // Ids are assigned before `edit` runs, so a mutant keeps the ids of the original chart.
  const ids = new Map<AnyTransitionDefinition, string>();
  for (const node of nodes)
    for (const definition of definitionsOf(node)) ids.set(definition, nameTransition(definition));
  edit?.(nodes, copy);
  const regions = new Map(nodes.map((node) => [pathOf(node), regionOf(node)]));
  const guards = new Map<string, unknown>();
  const transitions: TransitionInfo[] = [];
  for (const node of nodes) {
    for (const definition of definitionsOf(node)) {
      const id = ids.get(definition) ?? nameTransition(definition);
      transitions.push(readTransition(id, definition, copy));
      guards.set(id, definition.guard);
    }
  }
  const chart: Chart = {
    machine: copy,
    decisions: {},
    delays,
    states: nodes
      .filter((node) => node.parent !== undefined)
      .map((node) => ({ path: pathOf(node), type: node.type, node })),
    transitions,
    byId: new Map(transitions.map((transition) => [transition.id, transition])),
    idOf: (definition) => ids.get(definition),
    guardOf: (id) => guards.get(id),
    regionOf: (path) => regions.get(path) ?? "",
    actors: actorNames(nodes),
    outcomes: [],
    stubNames: transitions
      .flatMap(({ id, guarded }) => (guarded ? [id, ...guardNamesIn(guards.get(id), copy)] : []))
      .concat(outputThrows)
      .sort((a, b) => b.length - a.length),
    thrown: new Set(),
    initial: initialPaths(copy.root as AnyStateNode),
  };
  for (const { id, guarded, definition } of transitions) if (guarded) instrumentGuard(chart, id, definition);
  for (const invoked of nodes.flatMap((node) => node.invoke)) tolerateInput(chart, invoked);
  const { output } = copy.root;
  if (typeof output === "function")
    copy.root.output = (args: never) => (chart.decisions[outputThrows] === true ? undefined : output(args));
  return chart;
}

/**
 * An actor's `input` function may assert what a stubbed guard would have checked, or the state of a child, which never runs here. Such
 * a failure is no fault of the chart, so it only omits the input.
 */
function tolerateInput(chart: Chart, invoked: { input?: unknown }): void {
  const { input } = invoked;
  if (typeof input !== "function") return;
  const tolerant = (args: GuardArgs): unknown => {
    try {
      return input(args);
    } catch (error) {
      let isExcused = Object.keys(chart.decisions).length > 0;
      const getSnapshot = (): boolean => (isExcused = true);
      const fields = Object.entries(args.context ?? {}).map(([key, one]) => [
        key,
        isActorRef(one) ? { getSnapshot } : one,
      ]);
      attempt(() => input({ ...args, context: Object.fromEntries(fields) }));
      if (isExcused) return undefined;
      throw error;
    }
  };
  invoked.input = Object.assign(tolerant, { toString: () => String(input) });
}

const idleActor = fromPromise(() => new Promise(() => undefined));
const defaultDelayMs = 1000;

function withDefault(given: object, missing: unknown): object {
  return new Proxy(given, {
    get: (target, name) => (name in target ? (Reflect.get(target, name) as unknown) : missing),
  });
}

/** Appends the name of a delay to `used` when it is read, unless it has a duration of its own. */
function withDefaultDelays(given: object, used: string[]): object {
  const durations = Object.values(given);
  return new Proxy(given, {
    get: (_, name) => {
      const ms: unknown = Reflect.get(given, name);
      if (ms === undefined || durations.indexOf(ms) !== durations.lastIndexOf(ms)) used.push(String(name));
      return ms ?? defaultDelayMs;
    },
  });
}

export function actorNames(nodes: readonly AnyStateNode[]): Map<string, string> {
  const all = nodes.flatMap((node) => node.invoke.map(({ id, src }) => ({ node, id, src: src as string })));
  const nameOf = ({ node, id, src }: (typeof all)[number]): string =>
    !src.startsWith("xstate.invoke.") ? src : /^\d+\./.test(id) ? (node.path.at(-1) ?? "actor") : id;
  return new Map(
    all.map((one) => {
      const name = nameOf(one);
      const isAlone = !all.some(
        (other) => other !== one && nameOf(other) === name && runTogether(one.node, other.node),
      );
      return [one.id, isAlone ? name : one.id];
    }),
  );
}

/** Whether two states can be active at the same time. */
export function runTogether(a: AnyStateNode, b: AnyStateNode): boolean {
  const above = new Set<AnyStateNode>();
  for (let at: AnyStateNode | undefined = a; at !== undefined; at = at.parent) above.add(at);
  let common = b;
  while (!above.has(common)) common = common.parent as AnyStateNode;
  return common === a || common === b || common.type === "parallel";
}

function regionOf(node: AnyStateNode): string {
  for (let at: AnyStateNode | undefined = node; at?.parent !== undefined; at = at.parent)
    if (at.parent.type === "parallel") return pathOf(at);
  return "";
}

export function pathOf(node: AnyStateNode): string {
  return node.path.join(".");
}

export function nodesBelow(node: AnyStateNode): AnyStateNode[] {
  return [node, ...Object.values(node.states).flatMap((child) => nodesBelow(child as AnyStateNode))];
}

export function definitionsOf(node: AnyStateNode): AnyTransitionDefinition[] {
  return [...[...node.transitions.values()].flat(), ...(node.always ?? [])];
}

/** Returns a transition's id. A test checks that the format equals that of machines/transition-id. */
export function nameTransition(definition: AnyTransitionDefinition): string {
  const { source, eventType } = definition;
  const siblings = eventType === "" ? source.always : source.transitions.get(eventType);
  return `${source.path.join(".")}|${eventType}|${Math.max(siblings?.indexOf(definition) ?? 0, 0)}`;
}

function readTransition(id: string, definition: AnyTransitionDefinition, machine: AnyStateMachine): TransitionInfo {
  const { guard, source, eventType, target } = definition;
  const conditions: string[] = [];
  if (guard !== undefined && isComposite(resolveGuard(guard, machine)))
    collectConditions(guard, machine, "", conditions);
  return {
    id,
    source: pathOf(source as AnyStateNode),
    event: eventType,
    index: Number(id.slice(id.lastIndexOf("|") + 1)),
    targets: (target ?? []).map((node) => pathOf(node as AnyStateNode)),
    guarded: guard !== undefined,
    conditions,
    guardText: guard === undefined ? "" : guardText(guard, machine),
    definition,
  };
}

function initialPaths(node: AnyStateNode): string[] {
  const children = node.type === "compound" ? (node.initial.target ?? []).slice(0, 1) : Object.values(node.states);
  return (children as AnyStateNode[])
    .filter(({ type }) => type !== "history")
    .flatMap((child) => [pathOf(child), ...initialPaths(child)]);
}

/** Returns the paths of all active states of a state value, including the ancestors of the leaf states. */
export function activePaths(value: unknown, above = "", paths: string[] = []): string[] {
  if (typeof value === "string") paths.push(join(above, value));
  else if (typeof value === "object" && value !== null)
    for (const [name, inner] of Object.entries(value)) {
      const path = join(above, name);
      paths.push(path);
      activePaths(inner, path, paths);
    }
  return paths;
}

/** Whether a path is that of a state or of one inside it. */
export const isWithin = (path: string, above: string): boolean => above === "" || `${path}.`.startsWith(`${above}.`);

/** Returns a state's path after the paths of its ancestors: `a.b` gives `a` and `a.b`. */
export function withAncestors(path: string): string[] {
  return path.split(".").map((_, at, keys) => keys.slice(0, at + 1).join("."));
}

/** Returns the paths of the active leaf states, such as `["leading.tree.ready", "leading.commit.idle"]`. */
export function leafPaths(value: unknown, above = "", paths: string[] = []): string[] {
  const inner = typeof value === "string" ? [] : Object.entries((value ?? {}) as object);
  if (typeof value === "string") paths.push(join(above, value));
  else if (inner.length === 0 && above !== "") paths.push(above);
  for (const [name, below] of inner) leafPaths(below, join(above, name), paths);
  return paths;
}

// ------------------------------------------------------------------------------------------------------------- guards

export function guardName(guard: unknown): string {
  if (typeof guard === "string") return guard;
  if (typeof guard === "object" && guard !== null && "type" in guard) return String(guard.type);
  return "";
}

export function resolveGuard(guard: unknown, machine: AnyStateMachine): GuardFunction | undefined {
  if (typeof guard === "function") return guard as GuardFunction;
  const found: unknown = (machine.implementations.guards as Readonly<Record<string, unknown>>)[guardName(guard)];
  return found === undefined || typeof found === "function"
    ? (found as GuardFunction | undefined)
    : resolveGuard(found, machine);
}

/** Lists the names of a guard and of the operands of its `and`, `or` and `not`. */
export function guardNamesIn(guard: unknown, machine: AnyStateMachine): string[] {
  const inner = resolveGuard(guard, machine)?.guards?.flatMap((operand) => guardNamesIn(operand, machine)) ?? [];
  return [guardName(guard), ...inner].filter((name) => name !== "");
}

function collectConditions(guard: unknown, machine: AnyStateMachine, place: string, into: string[]): void {
  const resolved = resolveGuard(guard, machine);
  if (!isComposite(resolved)) {
    into.push(`${place}${guardText(guard, machine)}`);
    return;
  }
  resolved.guards.forEach((inner, at) => collectConditions(inner, machine, `${place}${resolved.name}.${at}.`, into));
}

function guardText(guard: unknown, machine: AnyStateMachine): string {
  const name = guardName(guard);
  if (name !== "") return name;
  const resolved = resolveGuard(guard, machine);
  if (isComposite(resolved))
    return `${resolved.name}(${resolved.guards.map((inner) => guardText(inner, machine)).join(", ")})`;
  if (resolved?.stateValue !== undefined) return `stateIn(${JSON.stringify(resolved.stateValue)})`;
  return resolved?.name === undefined || resolved.name === "" || resolved.name === "guard"
    ? "inline guard"
    : resolved.name;
}

/** Replaces a transition's guard with a wrapper that returns the same result and appends it to `outcomes`. */
function instrumentGuard(chart: Chart, id: string, definition: AnyTransitionDefinition): void {
  const original: unknown = definition.guard;
  const check = (snapshot: AnyMachineSnapshot, args: GuardArgs): boolean => {
    const note = (condition: string, value: boolean): boolean => {
      chart.outcomes.push({ transition: id, condition, value });
      return value;
    };
    const { decisions } = chart;
    const run: GuardRun = (evaluation) =>
      decisions[id] ??
      evaluate(original, snapshot, args, "", { note: evaluation.note, call: evaluation.call, decisions });
    let value: boolean | undefined;
    try {
      value = note("", run({ note }));
      return value;
    } finally {
      if (value === undefined) chart.thrown.add(id);
      // An observer evaluates the guard again, which would repeat what the guard changes in place.
      const checkpoint = chart.observeGuard && new Checkpoint(args.context, args.event);
      chart.observeGuard?.(id, run, value);
      checkpoint?.restore();
    }
  };
  (definition as { guard: unknown }).guard = snapshotGuard(check);
}

/** Returns a function for each guard function inside a guard, which calls it with its parameters. */
export function operandsOf(guard: unknown, machine: AnyStateMachine): ((args: GuardArgs) => unknown)[] {
  const resolved = resolveGuard(guard, machine);
  if (isComposite(resolved)) return resolved.guards.flatMap((inner) => operandsOf(inner, machine));
  return [(args) => (resolved ?? Boolean)(args, paramsOf(guard, args))];
}

/** Evaluates a guard as XState does. `place` is its position inside `and`, `or` and `not`, or an empty string at the top. */
function evaluate(
  guard: unknown,
  snapshot: AnyMachineSnapshot,
  args: GuardArgs,
  place: string,
  evaluation: Evaluation,
): boolean {
  const { note, call = (run, ...all) => run(...all), decisions = {} } = evaluation;
  const machine = snapshot.machine as unknown as AnyStateMachine;
  const resolved = resolveGuard(guard, machine);
  let value = Object.hasOwn(decisions, guardName(guard)) ? decisions[guardName(guard)] : undefined;
  if (value === undefined && isComposite(resolved)) {
    const inner = (operand: unknown, at: number): boolean =>
      evaluate(operand, snapshot, args, `${place}${resolved.name}.${at}.`, evaluation);
    if (resolved.name === "and") return resolved.guards.every(inner);
    if (resolved.name === "or") return resolved.guards.some(inner);
    if (resolved.name === "not") return !inner(resolved.guards[0], 0);
  }
  // The application supplies this guard later through `provide`. It is false unless a test stubs its result.
  if (resolved === undefined || isStub(resolved)) value ??= false;
  else
    value ??= Boolean(
      evaluateBuiltInGuard(resolved, snapshot, args) ?? call(resolved as never, args, paramsOf(guard, args)),
    );
  return place === "" || note === undefined ? value : note(`${place}${guardText(guard, machine)}`, value);
}

const stubs = new WeakMap<object, boolean>();

/** Whether a guard is a placeholder that only throws, such as `() => { throw new Error("not implemented") }`. */
export function isStub(guard: object): boolean {
  const known = stubs.get(guard) ?? /^[^{]*\{\s*throw\b/.test(Function.prototype.toString.call(guard));
  stubs.set(guard, known);
  return known;
}

function paramsOf(guard: unknown, args: GuardArgs): unknown {
  if (typeof guard !== "object" || guard === null || !("params" in guard)) return undefined;
  return typeof guard.params === "function" ? (guard.params as (args: GuardArgs) => unknown)(args) : guard.params;
}
