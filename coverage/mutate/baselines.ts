/**
 * Baseline suites for mutation testing: the paths of xstate/graph, and random walks with as many steps as the plan. Both use the
 * plan's payload cases, state abstraction and per-step assertions.
 */
import { createRequire } from "node:module";
import type { AnyMachineSnapshot, AnyStateMachine } from "xstate";
import type * as XStateGraph from "xstate/graph";
import { leafPaths, withAncestors } from "../engine/chart.ts";
import { beat } from "../engine/heartbeat.ts";
import { attempt } from "../engine/recording-proxy.ts";
import { Walk, type SearchedPlan, type PlanTest } from "../plan/plan.ts";
import { RepeatableRandom } from "../engine/random.ts";
import { keyOf } from "../engine/values.ts";
import { messageOf, nextDueMs, type AnyEvent } from "../engine/world.ts";
import { waits } from "../engine/step.ts";
import { abstractOf, type Graph, type GraphStart } from "../plan/explore.ts";

export interface Suite {
  readonly name: string;
  readonly tests: readonly PlanTest[];
  /** The restrictions that were needed to build the suite, or the error that prevented it. */
  readonly note: string;
}

const walkLength = 20;
/** The number of simple paths grows exponentially, so the baseline is limited to this many. */
const maxSimplePaths = 400;
/** The iteration limit that is passed to xstate/graph. */
const maxGraphSteps = 1_000_000;

export function baselineSuites(plan: SearchedPlan, seed = 1): Suite[] {
  return [graphSuite(plan, "shortest"), graphSuite(plan, "simple"), randomSuite(plan, seed)];
}

// -------------------------------------------------------------------------------------------------------------- walks

/** Builds random walks over the plan's inputs, with the same total number of steps as the plan. */
function randomSuite(plan: SearchedPlan, seed: number): Suite {
  const { graph } = plan;
  const random = new RepeatableRandom(seed);
  const tests: PlanTest[] = [];
  for (let left = plan.steps; left > 0; left -= walkLength) {
    const walk = new Walk(graph, random.pick(graph.starts));
    for (let at = 0; at < Math.min(walkLength, left); at += 1) {
      const inputs = random.shuffled(graph.inputs.at(walk.world));
      if (!inputs.some((input) => walk.take(input))) break;
    }
    tests.push(walk.test());
  }
  return { name: `random walks, seed ${seed}`, tests, note: "as many steps as the plan" };
}

/** Applies an event of an xstate/graph path. The event of the next timer advances the clock; any other event is sent. */
function play(graph: Graph, walk: Walk, event: AnyEvent): boolean {
  const next = nextDueMs(walk.world);
  const timer = walk.world.timers.find(({ dueMs }) => dueMs === next);
  if (timer?.event.type === event.type) return walk.take({ kind: "advance", label: waits.timer });
  const step = graph.stepper.send(walk.world, event);
  return walk.take({ kind: "send", label: event.type, type: event.type, payloadCase: "" }, { step, event });
}

// ------------------------------------------------------------------------------------------------------- xstate/graph

type GraphOptions = Parameters<typeof XStateGraph.getShortestPaths<AnyStateMachine>>[1] & { readonly input?: unknown };

/**
 * Loads xstate/graph at its first use, because only these baselines need it. It drives a machine through the machine's
 * own methods, so the machine may come from another copy of XState.
 */
function xstateGraph(): typeof XStateGraph {
  return createRequire(import.meta.url)("quorate-xstate/graph") as typeof XStateGraph;
}

/** Builds the xstate/graph paths of every start. An error thrown by xstate/graph is reported in the suite's `note`. */
export function graphSuite(plan: SearchedPlan, kind: "shortest" | "simple"): Suite {
  const name = `xstate/graph ${kind} paths`;
  const tests: PlanTest[] = [];
  const notes = new Set<string>();
  for (const start of plan.graph.starts) {
    try {
      const { paths, note } = kind === "shortest" ? shortest(plan.graph, start) : simple(plan.graph, start);
      if (note !== "") notes.add(note);
      for (const events of paths) {
        const walk = new Walk(plan.graph, start);
        for (const event of events) if (!play(plan.graph, walk, event)) break;
        tests.push(walk.test());
      }
    } catch (thrown) {
      notes.add(`it threw: ${messageOf(thrown)}`);
    }
  }
  return { name, tests, note: [...notes].join("; ") };
}

function shortest(graph: Graph, start: GraphStart): { readonly paths: AnyEvent[][]; readonly note: string } {
  const options = graphOptions(graph, start, (snapshot) => stateKey(graph, snapshot));
  const paths = xstateGraph().getShortestPaths(graph.model.machine, options as never);
  return { paths: paths.map(({ steps }) => eventsOf(steps)), note: "" };
}

/** Finds simple paths. To limit their number, states are identified by state value only, and outgoing edges are capped. */
function simple(graph: Graph, start: GraphStart): { readonly paths: AnyEvent[][]; readonly note: string } {
  const byValue = (snapshot: AnyMachineSnapshot): string => keyOf(snapshot.value);
  const options = graphOptions(graph, start, byValue);
  const map = xstateGraph().getAdjacencyMap(graph.model.machine, options as never);
  const successors = new Map<string, Map<string, AnyEvent>>();
  for (const [from, { transitions }] of Object.entries(map)) {
    const out = new Map<string, AnyEvent>();
    for (const { event, state } of Object.values<{ event: unknown; state: unknown }>(transitions as never)) {
      const to = byValue(state as AnyMachineSnapshot);
      if (to !== from && !out.has(to)) out.set(to, event as AnyEvent);
    }
    successors.set(from, out);
  }
  const first = byValue(start.step.world.snapshot);
  const maxWidth = Math.max(0, ...[...successors.values()].map((out) => out.size));
  let width = maxWidth;
  while (width > 1 && countSimplePaths(successors, first, width) > maxSimplePaths) width -= 1;
  const allowed = (snapshot: AnyMachineSnapshot): AnyEvent[] =>
    [...(successors.get(byValue(snapshot))?.values() ?? [])].slice(0, width);
  const paths = xstateGraph().getSimplePaths(graph.model.machine, { ...options, events: allowed } as never);
  return {
    paths: paths.map(({ steps }) => eventsOf(steps)),
    note:
      width === maxWidth
        ? "by state value"
        : `by state value, ${width} of up to ${maxWidth} ways out of each: with more there are over ${maxSimplePaths} paths`,
  };
}

function countSimplePaths(
  successors: ReadonlyMap<string, ReadonlyMap<string, AnyEvent>>,
  first: string,
  width: number,
): number {
  let count = 0;
  const visit = (at: string, above: Set<string>): void => {
    count += 1;
    if (count > maxSimplePaths) return;
    above.add(at);
    for (const to of [...(successors.get(at)?.keys() ?? [])].slice(0, width))
      if (!above.has(to) && count <= maxSimplePaths) visit(to, above);
    above.delete(at);
  };
  visit(first, new Set());
  return count;
}

function graphOptions(
  graph: Graph,
  start: GraphStart,
  serializeState: (snapshot: AnyMachineSnapshot) => string,
): GraphOptions {
  return {
    input: start.input,
    // xstate/graph takes its own steps, so the watchdog would take a long search for a hang of the user's code.
    serializeState: ((snapshot: AnyMachineSnapshot) => {
      beat();
      return serializeState(snapshot);
    }) as never,
    serializeEvent: ((event: AnyEvent) => keyOf(event, { opaque: "name" })) as never,
    events: ((snapshot: AnyMachineSnapshot) => eventsAt(graph, snapshot)) as never,
    limit: maxGraphSteps,
  } as GraphOptions;
}

function stateKey(graph: Graph, snapshot: AnyMachineSnapshot): string {
  return `${keyOf(snapshot.value)} ${keyOf(abstractOf(graph.model, snapshot), { opaque: "name" })}`;
}

/** Lists the payload cases, delays and actor results of a snapshot. Events that throw would abort xstate/graph and are omitted. */
function eventsAt(graph: Graph, snapshot: AnyMachineSnapshot): AnyEvent[] {
  if (snapshot.status !== "active") return [];
  const world = { ...(graph.starts[0] as GraphStart).step.world, snapshot, nowMs: 0 };
  const events = graph.inputs.sends.flatMap((input) => attempt(() => graph.inputs.eventOf(world, input)) ?? []);
  const active = leafPaths(snapshot.value).flatMap((leaf) => [...withAncestors(leaf).toReversed(), ""]);
  const { transitions } = graph.stepper.chart;
  const own = new Set(
    active.flatMap((path) => transitions.filter(({ source }) => source === path).map(({ event }) => event)),
  );
  for (const type of own) if (/^xstate\.(after|done\.actor|error\.actor)\./.test(type)) events.push({ type });
  return events.filter((event) => attempt(() => snapshot.can(event as never)) !== undefined);
}

function eventsOf(steps: readonly { readonly event: unknown }[]): AnyEvent[] {
  return steps.map(({ event }) => event as AnyEvent).filter(({ type }) => type !== "xstate.init");
}
