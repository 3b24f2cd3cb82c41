/**
 * What a drawing needs to know of a machine, as plain data: read from the machine that runs, never written beside it.
 * Works for any XState 5 machine.
 */
import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from "xstate";
import type { BuiltInAction } from "#common/xstate-internals";
import { transitionId } from "#machines/transition-id";
import { formatGuard, formatGuardWithParams, maxGuardLength } from "./guard-text.ts";

export type StateType = "atomic" | "compound" | "parallel" | "final" | "history";

/** `go` leads on, `back` retreats towards the start, `fault` is taken when something broke. Drawn with different dashes. */
export type TransitionKind = "go" | "back" | "fault";

export interface ChartState {
  /** Keys from the root joined by dots: `leading.tree.ready`. */
  readonly path: string;
  readonly label: string;
  /** Path of the parent; empty when that is the root. */
  readonly parent: string;
  readonly type: StateType;
  /** Whether its compound parent starts in it. */
  readonly initial: boolean;
  /** Paths, in the order of the machine. */
  readonly children: readonly string[];
  readonly tags: readonly string[];
  /** Names of actions; those that XState adds for delays are left out. */
  readonly entry: readonly string[];
  readonly exit: readonly string[];
  readonly invokes: readonly string[];
  /** The state's `description`, or `meta.description`; may be empty. */
  readonly description: string;
}

export interface ChartTransition {
  /** See machines/transition-id. */
  readonly id: string;
  /** Path of the state that declares it; empty for the root. */
  readonly source: string;
  readonly eventType: string;
  /** For people: `commit`, `after followerTimeout`, `always`. */
  readonly label: string;
  /** The guard's name, or its source text if it is inline; `else` when it is the open branch behind guarded ones; empty without. */
  readonly guard: string;
  /** Empty: stays where it is. */
  readonly targets: readonly string[];
  readonly actions: readonly string[];
  readonly kind: TransitionKind;
  readonly reenter: boolean;
  /** Declared to do nothing: the event is ignored by name. */
  readonly ignored: boolean;
  readonly description: string;
}

export interface ChartDefinition {
  readonly id: string;
  /** The root's description, followed by what `rootBehaviourOf` reads. */
  readonly description: string;
  readonly type: StateType;
  /** Top-level states, in the order of the machine. */
  readonly children: readonly string[];
  /** Every state but the root, parents before children. */
  readonly states: readonly ChartState[];
  readonly transitions: readonly ChartTransition[];
}

/** Marks a deep history state. It is a tag, because released inspectors refuse a state with a further field. */
const deepTag = "deep history";
/** Begins a tag with a default target of a history state, for the same reason. */
const defaultTag = "default target ";
/** Separates the root's description from its actions and actors, because released inspectors refuse a further field. */
const behaviourMark = "\n\f";

/** Reads a machine. Takes no snapshot, runs nothing. */
export function chartDefinition(machine: AnyStateMachine): ChartDefinition {
  const root = machine.root as AnyStateNode;
  const states = nodesOf(root).slice(1).map(readState);
  const transitions = transitionsOf(root);
  const isBack = retreats(root, transitions);
  const rootState = readState(root);
  return {
    id: machine.id,
    description: [rootState.description, ...behaviourOf(rootState)].join(behaviourMark),
    type: root.type,
    children: childrenOf(root).map(pathOf),
    states,
    transitions: transitions.map((transition) => readTransition(transition, isBack)),
  };
}

/**
 * Returns `plain` with the static params of guards, or `plain` itself if there are none. They can come from the
 * environment, so only an inspector and its recordings get them: a picture would depend on where it is checked, and
 * the stored chart of durable actors could keep a secret.
 */
export function chartWithParams(machine: AnyStateMachine, plain = chartDefinition(machine)): ChartDefinition {
  const guards = transitionsOf(machine.root).map((transition) => {
    const label = guardLabel(transition, formatGuardWithParams);
    // A longer label is cut, which could hide a name or show a part of the params.
    return label.length <= maxGuardLength ? label : guardLabel(transition, formatGuard);
  });
  if (plain.transitions.every(({ guard }, at) => guard === guards[at])) return plain;
  return { ...plain, transitions: plain.transitions.map((one, at) => ({ ...one, guard: guards[at] ?? one.guard })) };
}

/** Returns each `meta.purpose` by the path of its state. Unlike a description, a purpose is not drawn. */
export function purposesOf(machine: AnyStateMachine): Record<string, string> {
  const all = nodesOf(machine.root).map((node) => [pathOf(node), metaText(node.meta, "purpose")] as const);
  return Object.fromEntries(all.filter(([, purpose]) => purpose !== ""));
}

/** Equal for equal definitions: names a cached layout. 53 bits, for telling own machines apart, not for security. */
export function definitionHash(definition: ChartDefinition): string {
  let high = 0xdeadbeef;
  let low = 0x41c6ce57;
  for (const character of JSON.stringify(definition)) {
    const code = character.codePointAt(0) ?? 0;
    high = Math.imul(high ^ code, 2_654_435_761);
    low = Math.imul(low ^ code, 1_597_334_677);
  }
  return ((high & 0x1fffff) * 2 ** 32 + (low >>> 0)).toString(16).padStart(14, "0");
}

/** Returns a state's name, after UML's sign if it is a history state. The sign is plain ASCII, which every font has. */
export function signedName({ type, tags }: ChartState, name: string): string {
  return type === "history" ? `(H${tags.includes(deepTag) ? "*" : ""}) ${name}` : name;
}

/** Returns the tags that the machine's author has given a state. */
export function ownTagsOf({ type, tags }: ChartState): readonly string[] {
  return type === "history" ? tags.filter((tag) => tag !== deepTag && !tag.startsWith(defaultTag)) : tags;
}

/** Returns the arrows from history states to their default targets. They are no transitions, and so have no id. */
export function historyDefaultsOf({ states }: ChartDefinition): ChartTransition[] {
  return states.flatMap(({ path, type, tags }): ChartTransition[] => {
    const targets = tags.flatMap((tag) => (tag.startsWith(defaultTag) ? tag.slice(defaultTag.length) : []));
    if (type !== "history" || targets.length === 0) return [];
    const rest = { id: "", eventType: "", guard: "", description: "", actions: [], reenter: false, ignored: false };
    return [{ ...rest, source: path, targets, label: "default", kind: "go" }];
  });
}

/** Returns what a state does, in UML's notation: one text each for its entry actions, exit actions and actors. */
export function behaviourOf({ entry, exit, invokes }: ChartState): string[] {
  return Object.entries({ entry, exit, invoke: invokes })
    .filter(([, names]) => names.length > 0)
    .map(([when, names]) => `${when} / ${names.join(", ")}`);
}

/** As `behaviourOf`, for the machine as a whole. */
export function rootBehaviourOf({ description }: ChartDefinition): string[] {
  return description.split(behaviourMark).slice(1);
}

/** Returns the names of the actors that the machine as a whole invokes. */
export function rootInvokesOf(definition: ChartDefinition): string[] {
  return rootBehaviourOf(definition).flatMap((text) => /^invoke \/ (.*)/s.exec(text)?.[1]?.split(", ") ?? []);
}

/** Returns a transition in UML's notation, `event [guard] / actions`, and says so if it only blocks its event. */
export function transitionText({ label, guard, actions, ignored }: ChartTransition): string {
  const effect = ignored ? " (ignored)" : actions.length === 0 ? "" : ` / ${actions.join(", ")}`;
  return `${label}${guard === "" ? "" : ` [${guard}]`}${effect}`;
}

function childrenOf(node: AnyStateNode): AnyStateNode[] {
  return Object.values(node.states);
}

/** Returns a state and its descendants, parents before children. */
function nodesOf(node: AnyStateNode): AnyStateNode[] {
  return [node, ...childrenOf(node).flatMap(nodesOf)];
}

function transitionsOf(root: AnyStateNode): AnyTransitionDefinition[] {
  return nodesOf(root).flatMap((node) => [...(node.always ?? []), ...[...node.transitions.values()].flat()]);
}

function pathOf(node: AnyStateNode): string {
  return node.path.join(".");
}

function readState(node: AnyStateNode): ChartState {
  const { parent } = node;
  const { actions: initialActions } = Object(node.config.initial) as { readonly actions?: unknown };
  return {
    path: pathOf(node),
    label: node.key,
    parent: parent === undefined ? "" : pathOf(parent),
    type: node.type,
    initial: parent?.type === "compound" && parent.initial.target?.[0] === node,
    children: childrenOf(node).map(pathOf),
    tags: [
      ...node.tags,
      ...(node.history === "deep" ? [deepTag] : []),
      ...defaultTargetsOf(node).map((path) => defaultTag + path),
    ],
    // The configuration lacks the actions that XState adds for delays.
    entry: [...actionNames(node.config.entry), ...actionNames(initialActions).map((name) => `${name} (initial)`)],
    exit: actionNames(node.config.exit),
    invokes: node.invoke.map((invoked) => nameOf(invoked.src).replace(/^xstate\.invoke\..*/s, "") || "inline actor"),
    description: node.description ?? metaText(node.meta, "description"),
  };
}

/** XState resolves the target of a history state from its parent, when the state is first entered without a history. */
function defaultTargetsOf({ type, config, parent, machine }: AnyStateNode): string[] {
  if (type !== "history" || parent === undefined) return [];
  return [config.target ?? []].flat().flatMap((target: unknown) => {
    if (typeof target !== "string") return [];
    if (!target.startsWith("#")) return [...parent.path, target].join(".");
    try {
      return pathOf(machine.getStateNodeById(target));
    } catch {
      return [];
    }
  });
}

function readTransition(
  transition: AnyTransitionDefinition,
  isBack: (transition: AnyTransitionDefinition) => boolean,
): ChartTransition {
  const actions = actionNames(transition.actions);
  const targets = (transition.target ?? []).map(pathOf);
  return {
    id: transitionId(transition),
    source: pathOf(transition.source),
    eventType: transition.eventType,
    label: eventLabel(transition),
    guard: guardLabel(transition, formatGuard),
    targets,
    actions,
    kind: kindOf(transition, isBack),
    reenter: transition.reenter,
    ignored: targets.length === 0 && transition.actions.length === 0,
    description: transition.description ?? metaText(transition.meta, "description"),
  };
}

// -------------------------------------------------------------------------------------------------------------- names

function actionNames(actions: unknown): string[] {
  return [actions ?? []].flat().map(actionName);
}

function actionName(action: unknown): string {
  const name = nameOf(action);
  if (typeof action !== "function") return name || "inline action";
  // JavaScript names an inline function after its property.
  if (!name.startsWith("xstate.")) return name.replace(/^(entry|exit|actions)$/, "") || "inline action";
  const { assignment, event, src } = action as BuiltInAction;
  const fixed = [event, src].find((one) => one !== undefined && typeof one !== "function");
  const subject = typeof assignment === "object" ? Object.keys(assignment ?? {}).join(", ") : nameOf(fixed);
  return `${name.slice("xstate.".length)}${subject === "" ? "" : `(${subject})`}`;
}

/** Actions and actors are given as a name, as `{ type }` or as a function (XState's own carry a `type`). */
function nameOf(value: unknown): string {
  if (typeof value === "string") return value;
  if ((typeof value !== "object" && typeof value !== "function") || value === null) return "";
  if ("type" in value && typeof value.type === "string" && value.type !== "") return value.type;
  return typeof value === "function" ? value.name : "";
}

function guardLabel(transition: AnyTransitionDefinition, format: (guard: unknown) => string): string {
  const route = routeOf(transition);
  // XState gives each route a guard that compares the destination.
  if (route !== undefined)
    return `to #${transition.target?.[0]?.id}${route.guard === undefined ? "" : ` and ${format(route.guard)}`}`;
  if (transition.guard !== undefined) return format(transition.guard);
  const siblings =
    transition.eventType === "" ? transition.source.always : transition.source.transitions.get(transition.eventType);
  const earlier = siblings?.slice(0, siblings.indexOf(transition)) ?? [];
  return earlier.some((other) => other.guard !== undefined) ? "else" : "";
}

function eventLabel(transition: AnyTransitionDefinition): string {
  const { eventType } = transition;
  if (eventType === "") return "always";
  if (eventType === "*") return "any event";
  if ("delay" in transition && eventType.startsWith("xstate.after.")) return `after ${delayLabel(transition.delay)}`;
  if (eventType.startsWith("xstate.done.state.")) return "done";
  const invoked = /^xstate\.(done|error|snapshot)(?:(?<=snapshot)|\.actor)\.(.*)$/.exec(eventType);
  if (invoked === null) return eventType;
  // Without an id of its own, XState calls an actor by its number and its state.
  const [, outcome = "", id = ""] = invoked;
  return id.endsWith(`.${transition.source.id}`) ? outcome : `${outcome} ${id}`;
}

function routeOf({ eventType, target }: AnyTransitionDefinition): { readonly guard?: unknown } | undefined {
  return eventType === "xstate.route"
    ? (target?.[0]?.config as { readonly route?: object } | undefined)?.route
    : undefined;
}

function delayLabel(delay: unknown): string {
  return typeof delay === "number" ? `${delay} ms` : String(delay);
}

function metaText(meta: unknown, key: string): string {
  if (typeof meta !== "object" || meta === null) return "";
  const value = (meta as Record<string, unknown>)[key];
  return typeof value === "string" ? value : "";
}

// -------------------------------------------------------------------------------------------------------------- kinds

/** `meta: { kind }` on the transition decides. Without it, only the error of an actor is a fault. */
function kindOf(
  transition: AnyTransitionDefinition,
  isBack: (transition: AnyTransitionDefinition) => boolean,
): TransitionKind {
  const stated = metaText(transition.meta, "kind");
  if (stated === "go" || stated === "back" || stated === "fault") return stated;
  if (transition.eventType.startsWith("xstate.error.")) return "fault";
  return isBack(transition) ? "back" : "go";
}

/**
 * A transition retreats when its target both stands earlier in the machine and is fewer steps away from the start than
 * its source. Either alone misjudges: a late-declared state may lead on to an early one, and a shortcut shortens ways.
 */
function retreats(
  root: AnyStateNode,
  transitions: readonly AnyTransitionDefinition[],
): (transition: AnyTransitionDefinition) => boolean {
  const order = childrenOf(root).map((node) => node.key);
  const steps = stepsFromStart(root, transitions);
  return (transition) => {
    const source = transition.source.path[0];
    const target = transition.target?.[0]?.path[0];
    if (source === undefined || target === undefined || source === target) return false;
    const isNearer = (steps.get(target) ?? Infinity) < (steps.get(source) ?? Infinity);
    return isNearer && order.indexOf(target) < order.indexOf(source);
  };
}

function stepsFromStart(
  root: AnyStateNode,
  transitions: readonly AnyTransitionDefinition[],
): ReadonlyMap<string, number> {
  const start = root.type === "compound" ? root.initial.target?.[0]?.path[0] : undefined;
  const steps = new Map<string, number>();
  let frontier = start === undefined ? [] : [start];
  for (let depth = 0; frontier.length > 0; depth += 1) {
    const next: string[] = [];
    for (const key of frontier) {
      if (steps.has(key)) continue;
      steps.set(key, depth);
      for (const { source, target } of transitions) {
        if (source.path[0] === key) next.push(...(target ?? []).map((node) => node.path[0] ?? ""));
      }
    }
    frontier = next;
  }
  return steps;
}
