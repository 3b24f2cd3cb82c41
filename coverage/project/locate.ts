/** Finds the file and line that declare each state and transition of a machine. */
import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from "xstate";
import { definitionsOf, nameTransition } from "../engine/chart.ts";
import { isPlain } from "../engine/recording-proxy.ts";
import type { LoadedModel } from "./load.ts";
import { SourceValues, type Syntax } from "./source-values.ts";

/** A comparison ends at this depth, because a context can be cyclic. */
const maxDepth = 16;

/** Each place is `file:line`. What is computed at run time gets the place of the nearest literal around it. */
export interface Places {
  /** By the path of the state. The root's path is empty. */
  readonly states: Map<string, string>;
  /** By the id of the transition. */
  readonly transitions: Map<string, string>;
}

/**
 * The maps are empty if no call of `createMachine` in `files` resembles the machine. Among calls that resemble it
 * equally, the one behind the export of `origin` wins, and then the one with the fewest differences.
 * @param onKey receives the place of each key of a state and of its `invoke`
 */
export function locateMachine(
  machine: AnyStateMachine,
  files: readonly string[],
  cwd: string,
  origin?: Pick<LoadedModel, "path" | "from">,
  onKey?: (state: string, key: string, place: string) => void,
): Places {
  const sources = new SourceValues(files, cwd);
  const places: Places = { states: new Map(), transitions: new Map() };
  const root = machine.root as AnyStateNode;
  const exported = origin && origin.from.child === undefined ? sources.exported(origin.path, origin.from.name) : [];
  const distanceOf = (config: Syntax): number =>
    exported.some(({ node }) => node === config.node) ? -1 : differences(sources, machine.config, config);
  const [best] = sources
    .configs()
    .map((config) => ({ config, score: resemblance(sources, root, config) }))
    .sort((a, b) => b.score - a.score || distanceOf(a.config) - distanceOf(b.config));
  if (best === undefined || best.score <= 0) return places;
  const declared = new Map<AnyStateNode, { readonly config: Syntax | undefined; readonly at: Syntax }>();
  const visit = (node: AnyStateNode, config: Syntax | undefined, at: Syntax): void => {
    declared.set(node, { config, at });
    const states = sources.member(config, "states");
    for (const child of Object.values(node.states) as AnyStateNode[]) {
      const member = sources.member(states?.value, child.key);
      visit(child, member?.value, member?.key ?? states?.key ?? at);
    }
  };
  visit(root, best.config, best.config);
  for (const [node, { config, at }] of declared) {
    places.states.set(node.path.join("."), sources.placeOf(at));
    const invoked = onKey && sources.member(config, "invoke")?.value;
    for (const part of onKey ? [...sources.elementsOf(invoked), config] : [])
      for (const { name, key } of sources.membersOf(part)) onKey?.(node.path.join("."), name, sources.placeOf(key));
    for (const transition of definitionsOf(node)) {
      // XState gives the root a transition for each state that declares a route.
      const routed = transition.eventType === "xstate.route" ? declared.get(transition.target?.[0] ?? node) : undefined;
      const found = sources.member(routed?.config, "route")?.key ?? findTransition(sources, transition, config);
      places.transitions.set(nameTransition(transition), sources.placeOf(found ?? at));
    }
  }
  return places;
}

/** Counts the id, states and events that a configuration shares with a state. Those that only it has count against it. */
function resemblance(sources: SourceValues, node: AnyStateNode, config: Syntax): number {
  const membersOf = (name: string) => sources.membersOf(sources.member(config, name)?.value);
  const id = sources.textOf(sources.member(config, "id")?.value);
  const scores = [
    id === undefined ? 0 : id === node.id ? 1000 : -1000,
    ...membersOf("on").map(({ name }) => (node.transitions.has(name) ? 1 : -0.5)),
    ...membersOf("states").map(({ name, value }) =>
      Object.hasOwn(node.states, name) ? 1 + resemblance(sources, node.states[name] as AnyStateNode, value) : -0.5,
    ),
  ];
  return scores.reduce((sum, score) => sum + score);
}

/** Counts the keys and constants in which a value differs from its supposed source. */
function differences(sources: SourceValues, value: unknown, source: Syntax | undefined, depth = 0): number {
  if (source === undefined) return value === undefined ? 0 : 1;
  if (depth > maxDepth) return 0;
  if (!isPlain(value) && !Array.isArray(value)) {
    const text = sources.textOf(source);
    const isSame = Object(value) === value ? text === undefined : text === String(value);
    return isSame ? 0 : 1;
  }
  const written = new Map<string, Syntax>(
    Array.isArray(value)
      ? Object.entries(sources.elementsOf(source))
      : sources.membersOf(source).map((member) => [member.name, member.value]),
  );
  return [...new Set([...Object.keys(value), ...written.keys()])].reduce(
    (sum, key) => sum + differences(sources, Reflect.get(value, key), written.get(key), depth + 1),
    0,
  );
}

function findTransition(
  sources: SourceValues,
  transition: AnyTransitionDefinition,
  config: Syntax | undefined,
): Syntax | undefined {
  const { source, eventType } = transition;
  const siblings = (eventType === "" ? source.always : source.transitions.get(eventType)) ?? [];
  let nearest: Syntax | undefined;
  for (const path of pathsOf(transition)) {
    let value = config;
    for (const step of path) {
      const member = typeof step === "string" ? sources.member(value, step) : undefined;
      value = typeof step === "string" ? member?.value : sources.elementsOf(value)[step];
      nearest = member?.key ?? nearest;
    }
    if (value === undefined) continue;
    const branches = sources.elementsOf(value);
    return siblings.length > 1 && branches.length === siblings.length
      ? branches[siblings.indexOf(transition)]
      : nearest;
  }
  return nearest;
}

/** Lists the paths of keys and indexes, relative to its state, under which a transition can be declared. */
function pathsOf({ eventType, source }: AnyTransitionDefinition): (string | number)[][] {
  const on = ["on", eventType];
  if (eventType === "") return [["always"]];
  if (eventType.startsWith("xstate.done.state.")) return [on, ["onDone"]];
  if (eventType.startsWith("xstate.after."))
    return [["after", eventType.slice("xstate.after.".length, -source.id.length - 1)]];
  const handlers = { "done.actor": "onDone", "error.actor": "onError", snapshot: "onSnapshot" };
  const invoked = Object.entries(handlers).flatMap(([kind, handler]) =>
    source.invoke.flatMap(({ id }, at) => (eventType === `xstate.${kind}.${id}` ? [["invoke", at, handler]] : [])),
  );
  return [on, ...invoked];
}
