/**
 * Finds the keys of a configuration that XState 5 does not read: leftovers of XState 4, and misspelt or misplaced keys.
 */
import { types } from "node:util";
import type {
  AnyInvokeConfig,
  AnyStateNode,
  AnyStateNodeConfig,
  AnyTransitionConfig,
  UnknownMachineConfig,
} from "xstate";
import { nearestName } from "#common/nearest-name";
import { isBuiltInAction } from "#common/xstate-internals";
import { definitionsOf, nameTransition, resolveGuard } from "../../engine/chart.ts";
import { builtinOf, constantOf } from "../../engine/functions.ts";
import { isPlain } from "../../engine/recording-proxy.ts";
import type { Fault, Subject } from "../finding.ts";
import { atState, atTransition, isTypo, mistake, stateText } from "./parts.ts";

type Config = Readonly<Record<string, unknown>>;

/** The compiler refuses a list that lacks a key of XState's type, or that has another one. */
const keysOf = <T>(keys: Record<keyof T, 1>): string[] => Object.keys(keys);

const stateKeys = keysOf<AnyStateNodeConfig>({
  initial: 1,
  type: 1,
  history: 1,
  states: 1,
  invoke: 1,
  on: 1,
  entry: 1,
  exit: 1,
  onDone: 1,
  after: 1,
  always: 1,
  parent: 1,
  meta: 1,
  output: 1,
  id: 1,
  order: 1,
  tags: 1,
  description: 1,
  target: 1,
  route: 1,
});
const rootKeys = keysOf<Omit<UnknownMachineConfig, keyof AnyStateNodeConfig>>({ version: 1, options: 1, context: 1 });
const transitionKeys = keysOf<AnyTransitionConfig>({
  guard: 1,
  actions: 1,
  reenter: 1,
  target: 1,
  meta: 1,
  description: 1,
});
const invokeKeys = keysOf<AnyInvokeConfig>({
  id: 1,
  systemId: 1,
  src: 1,
  input: 1,
  onDone: 1,
  onError: 1,
  onSnapshot: 1,
});

/** These keys only carry types or remarks, or ask for what XState 5 does anyway. */
const harmless = /^(types|\$?schemas?|tsTypes|predictableActionArguments|preserveActionOrder|meta|description|[_$].*)$/;

interface Level {
  readonly keys: readonly string[];
  /** The keys of XState 4, and other usual slips, each with the key that XState 5 reads. */
  readonly meant: Readonly<Record<string, string>>;
  readonly advice: Readonly<Record<string, string>>;
}

const inSetup = "implementations belong into setup()";
const state: Level = {
  keys: stateKeys,
  meant: {
    onEntry: "entry",
    onEnter: "entry",
    enter: "entry",
    actions: "entry",
    action: "entry",
    onExit: "exit",
    activities: "invoke",
    data: "output",
  },
  advice: {
    onError: 'it belongs into "invoke"',
    onSnapshot: 'it belongs into "invoke"',
    guard: "only a transition has a guard",
    cond: "only a transition has a guard",
    context: "only the root has a context",
    parallel: 'write type: "parallel"',
    final: 'write type: "final"',
    strict: 'handle the event "*" instead',
  },
};
const root: Level = {
  ...state,
  keys: [...stateKeys, ...rootKeys],
  advice: { ...state.advice, actions: inSetup, guards: inSetup, actors: inSetup, services: inSetup, delays: inSetup },
};
const transition: Level = {
  keys: transitionKeys,
  meant: { cond: "guard", condition: "guard", in: "guard", internal: "reenter", entry: "actions", to: "target" },
  advice: { in: "use the guard stateIn()", delay: 'use "after"', invoke: "only a state invokes an actor" },
};
const invoke: Level = {
  keys: invokeKeys,
  meant: { data: "input", onSuccess: "onDone", onFailure: "onError" },
  advice: {
    autoForward: "use the action forwardTo()",
    on: "it belongs to the state",
    after: "it belongs to the state",
  },
};

/** Whether a value is what the key `meant` takes, and so no data of the application. */
function fits(meant: string, value: unknown, node: AnyStateNode): boolean {
  if (types.isProxy(value)) return false;
  if (Array.isArray(value)) return value.some((one) => fits(meant, one, node));
  if (/^(entry|exit|actions)$/.test(meant)) return builtinOf(value, node.machine) !== undefined;
  if (meant === "guard") return typeof value === "string" || resolveGuard(value, node.machine) !== undefined;
  if (meant === "reenter") return value === true;
  if (meant === "invoke") return isPlain(value) && "src" in value;
  if (/^(on|after)$/.test(meant)) return isPlain(value) && fits("target", Object.values(value), node);
  if (!/^(target|always|onDone|onError|onSnapshot)$/.test(meant)) return false;
  if (isPlain(value)) return fits("target", value["target"], node) || fits("actions", value["actions"], node);
  if (typeof value !== "string") return false;
  return /^[#.]\w/.test(value) || Object.hasOwn(node.parent?.states ?? {}, value.split(".")[0] ?? "");
}

function isProved(key: string, meant: string | undefined, config: Config, level: Level, node: AnyStateNode): boolean {
  const value = config[key];
  if (key === "onError") return node.invoke.some(({ onError }) => !onError) && fits(key, value, node);
  // A key in capitals that holds a whole transition is an event outside of `on`.
  if (level !== transition && /^[A-Z][A-Z\d_.]+$/.test(key) && isPlain(value) && fits("target", value, node))
    return !node.transitions.has(key);
  // A chart for both versions of XState has the old key beside the new one.
  if (meant === undefined || config[meant] !== undefined) return false;
  if (meant === "target" && level !== transition) return false;
  if (level === transition && (key === "cond" || key === "in")) return constantOf(value) !== true;
  // Only XState can run a built-in action. Any other function may be one that the application looks up and calls.
  const isBuiltIn = [value].flat().some((one) => isBuiltInAction(builtinOf(one, node.machine) ?? {}));
  return (isBuiltIn || isTypo(key, meant) || /^on(Entry|Exit)$/.test(key)) && fits(meant, value, node);
}

function unknownIn(config: Config, level: Level, node: AnyStateNode, owner: string, subject: Subject): Fault[] {
  return Object.entries(config).flatMap(([key, value]) => {
    if (level.keys.includes(key) || harmless.test(key) || value === undefined || value === null) return [];
    if (key === "internal" ? value === true : value === false) return [];
    const meant = Object.hasOwn(level.meant, key) ? level.meant[key] : nearestName(key, level.keys);
    const isEvent = level !== transition && fits("target", value, node);
    const advice = Object.hasOwn(level.advice, key)
      ? `: ${level.advice[key]}`
      : meant !== undefined
        ? `; did you mean "${meant}"?`
        : isEvent
          ? ': a transition belongs into "on"'
          : "";
    const doubt = isProved(key, meant, config, level, node)
      ? undefined
      : "the application may read the key itself, or not need it";
    const found = mistake(
      "ignored-config",
      `XState 5 ignores the key "${key}" of ${owner}${advice}`,
      { ...subject, key },
      doubt,
    );
    // An application that has a key of its own has it in many places, and one line is enough for them.
    return doubt === undefined ? found : { ...found, key: `ignored key ${key}${advice}` };
  });
}

export function unknownKeys(node: AnyStateNode): Fault[] {
  const owner = stateText(node);
  const ofTransitions = definitionsOf(node).flatMap((one) => {
    // XState copies a transition's configuration, and adds these keys.
    const added = [
      "source",
      "eventType",
      "toJSON",
      ...(one.eventType.startsWith("xstate.after") ? ["event", "delay"] : []),
    ];
    const written = Object.entries(one).filter(([key]) => !added.includes(key) && !/^\d+$/.test(key));
    const config = { ...Object.fromEntries(written), actions: one.actions[0], reenter: one.reenter || undefined };
    if (!isBuiltInAction(one)) return unknownIn(config, transition, node, nameTransition(one), atTransition(one));
    const message = `an action stands in the place of ${nameTransition(one)}, and never runs: write { actions: … }`;
    return mistake("ignored-config", message, atTransition(one));
  });
  const { initial, invoke: invoked } = node.config as Config;
  return [
    ...unknownIn({ ...node.config }, node.parent ? state : root, node, owner, atState(node)),
    ...[initial]
      .filter(isPlain)
      .flatMap((one) => unknownIn(one, transition, node, `"initial" in ${owner}`, atState(node))),
    ...[invoked]
      .flat()
      .filter(isPlain)
      .flatMap((one) => unknownIn(one, invoke, node, `"invoke" in ${owner}`, atState(node))),
    ...ofTransitions,
  ];
}
