/** Reads the chart of a machine from the JSON of its configuration, as the client of @statelyai/inspect sends it. */
import { createMachine } from "quorate-xstate";
import { type ChartDefinition, chartDefinition } from "../chart/definition.ts";

type Config = Readonly<Record<string, unknown>>;

const maxDepth = 32;

/** The chart of an actor that runs no machine, such as a promise or a callback. Its states are XState's statuses. */
export const lifecycleChart: ChartDefinition = chartDefinition(
  createMachine({
    id: "actor",
    initial: "active",
    states: { active: { on: { done: "done", error: "error", stopped: "stopped" } }, done: {}, error: {}, stopped: {} },
  }),
);

export interface StatelyChart {
  readonly definition: ChartDefinition;
  /** False if the client cut the configuration off at its `serializationDepthLimit`, or if XState refuses it. */
  readonly isComplete: boolean;
}

/** Never throws. If the transitions cannot be read, the chart has only its states. */
export function readStatelyChart(json: string): StatelyChart {
  let isComplete = !/"\[(Object|Array)\]"/.test(json);
  for (const hasTransitions of [true, false]) {
    try {
      const config = JSON.parse(json) as Config;
      if (Object.keys(config).every((key) => key === "id")) break;
      return { definition: chartDefinition(createMachine(stateOf(config, hasTransitions, 0) as never)), isComplete };
    } catch {
      isComplete = false;
    }
  }
  return { definition: lifecycleChart, isComplete };
}

export function isObject(value: unknown): value is Config {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** The client replaces an object below its depth limit by a string such as `[Object]`. */
function listOf(value: unknown): unknown[] {
  return [value]
    .flat()
    .filter((one) => isObject(one) || (typeof one === "string" && !/^\[(Object|Array|Circular)\]$/.test(one)));
}

function mapValues(value: unknown, convert: (inner: unknown) => unknown): Config {
  return Object.fromEntries(Object.entries(isObject(value) ? value : {}).map(([key, inner]) => [key, convert(inner)]));
}

function textOf(value: unknown): string | undefined {
  return typeof value === "string" ? value : undefined;
}

/** The client writes a function as `{ type: name }`, and an inline function is named after its property. */
function nameOf(value: unknown, inline: string): string {
  const name = textOf(isObject(value) ? value["type"] : value) ?? "";
  return /^(|guard|entry|exit|actions|\[Object\])$/.test(name) ? inline : name;
}

function actionsOf(value: unknown): string[] {
  return listOf(value).map((action) => nameOf(action, "inline action"));
}

function transitionsOf(value: unknown): Config[] {
  if (value === null) return [{}];
  return listOf(value).map((one) => {
    if (!isObject(one)) return { target: one };
    const targets = listOf(one["target"]).filter(textOf);
    return {
      target: targets.length === 0 ? undefined : targets,
      guard: one["guard"] === undefined ? undefined : nameOf(one["guard"], "inline guard"),
      actions: actionsOf(one["actions"]),
      reenter: one["reenter"] === true,
    };
  });
}

/** Copies only the fields that a chart shows, each with its expected type. */
function stateOf(value: unknown, hasTransitions: boolean, depth: number): Config {
  const config = isObject(value) && depth < maxDepth ? value : {};
  const states = mapValues(config["states"], (child) => stateOf(child, hasTransitions, depth + 1));
  const { initial, type } = config;
  const hasChildren = Object.keys(states).length > 0;
  const first = textOf(isObject(initial) ? initial["target"] : initial) ?? Object.keys(states)[0] ?? "";
  const state = {
    id: textOf(config["id"]),
    type: ["parallel", "final", "history"].find((known) => known === type),
    initial: hasChildren ? first : undefined,
    description: textOf(config["description"]),
    tags: listOf(config["tags"]).filter(textOf),
    entry: actionsOf(config["entry"]),
    exit: actionsOf(config["exit"]),
    // The client sorts the keys, and the layout follows their order.
    states: Object.hasOwn(states, first) ? { [first]: states[first], ...states } : states,
  };
  if (!hasTransitions) return state;
  const invoke = listOf(config["invoke"])
    .filter(isObject)
    .map(({ id, src, onDone, onError, onSnapshot }) => ({
      id: textOf(id),
      src: textOf(src) ?? "inline actor",
      onDone: transitionsOf(onDone),
      onError: transitionsOf(onError),
      onSnapshot: transitionsOf(onSnapshot),
    }));
  return {
    ...state,
    invoke,
    on: mapValues(config["on"], transitionsOf),
    after: mapValues(config["after"], transitionsOf),
    always: transitionsOf(config["always"]),
    onDone: transitionsOf(config["onDone"]),
  };
}
