/**
 * Checks that each step of a recorded trace is a step that the chart can take.
 *
 * A record has the event type but not the whole payload, so guards cannot be evaluated again. The check covers four things: a step
 * begins in the state where the previous step ended; active states declare its transitions for its event; no unguarded transition has
 * priority over them; and they lead to the recorded state.
 */
import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from "xstate";
import { inertScope, selectTransitions } from "#common/xstate-internals";
import type { MachineLike } from "#common/xstate-versions";
import type { TraceRecord } from "#protocol/trace";
import { definitionsOf, leafPaths, nameTransition, nodesBelow } from "../engine/chart.ts";
import { ActorPlaces, isSame, type Lifecycle } from "./actor-places.ts";

export interface Nonconformance {
  readonly record: TraceRecord;
  readonly what: string;
}

export interface ConformanceReport {
  /** The number of step records that were checked. */
  readonly steps: number;
  /** The number of unchecked records: snapshots, actor stops, and records of unknown machines. */
  readonly others: number;
  /** The number of gaps in the record sequence. Checking resumes with the first record after a gap. */
  readonly gaps: number;
  readonly faults: readonly Nonconformance[];
}

/** A copy of a chart without actions, delays and actors. Its guards pass only for the recorded transitions. */
class BareChart implements Lifecycle {
  readonly #machine: AnyStateMachine;
  readonly #names = new Map<AnyTransitionDefinition, string>();
  readonly #ids = new Set<string>();
  readonly #paths = new Set<string>();
  #allowed: ReadonlySet<string> = new Set();

  constructor(machine: AnyStateMachine) {
    this.#machine = machine.provide({}) as AnyStateMachine;
    const nodes = nodesBelow(this.#machine.root as AnyStateNode);
    for (const node of nodes) {
      this.#paths.add(node.path.join("."));
      for (const definition of definitionsOf(node)) {
        const id = nameTransition(definition);
        this.#names.set(definition, id);
        this.#ids.add(id);
      }
    }
    for (const node of nodes) this.#strip(node);
  }

  has(id: string): boolean {
    return this.#ids.has(id);
  }

  hasState(path: string): boolean {
    return this.#paths.has(path);
  }

  isInitial(leaves: readonly string[]): boolean {
    return isSame(leaves, leafPaths(this.#machine.resolveState({ value: {}, context: {} } as never).value));
  }

  isFinal([leaf = ""]: readonly string[]): boolean {
    return this.#machine.root.states[leaf]?.type === "final";
  }

  /** Returns the leaf states after the transitions `taken`, or an error message if the chart would not select those transitions. */
  next(before: readonly string[], event: string, taken: readonly string[]): readonly string[] | string {
    this.#allowed = new Set(taken);
    const types = new Set(taken.map((id) => id.split("|")[1] as string));
    // A record of eventless transitions names the event that caused them, but the chart declares them for no event.
    const type = types.size === 1 && types.has("") ? eventless : event;
    const snapshot = this.#machine.resolveState({ value: valueOf(before), context: {} } as never);
    const selected = selectTransitions(this.#machine, snapshot, { type });
    const names = selected.map((definition) => this.#names.get(definition) ?? "");
    const unexpected = names.find((name) => !taken.includes(name));
    if (unexpected !== undefined) return `${unexpected} comes first there and has no guard`;
    const missing = taken.find((id) => !names.includes(id));
    if (missing !== undefined) return `${missing} is not what that event finds there`;
    return leafPaths(this.#machine.transition(snapshot, { type } as never, inertScope()).value);
  }

  #strip(node: AnyStateNode): void {
    node.entry = [];
    node.exit = [];
    Object.defineProperty(node, "invoke", { value: [] });
    if (node.always !== undefined) {
      node.transitions.set(eventless, node.always);
      node.always = undefined as never;
    }
    for (const definition of definitionsOf(node)) {
      const id = this.#names.get(definition) ?? "";
      const bare = definition as { actions: unknown; guard: unknown };
      bare.actions = [];
      if (bare.guard !== undefined) bare.guard = () => this.#allowed.has(id);
    }
    if (node.type === "compound") (node.initial as { actions: unknown }).actions = [];
  }
}

const eventless = "quorate.eventless";

/** Builds an XState state value from the paths of its leaf states. */
export function valueOf(paths: readonly string[]): unknown {
  if (paths.length === 1 && !paths[0]?.includes(".")) return paths[0];
  const groups = new Map<string, string[]>();
  for (const path of paths) {
    const at = path.indexOf(".");
    const key = at === -1 ? path : path.slice(0, at);
    groups.set(key, [...(groups.get(key) ?? []), ...(at === -1 ? [] : [path.slice(at + 1)])]);
  }
  return Object.fromEntries([...groups].map(([key, inner]) => [key, inner.length === 0 ? {} : valueOf(inner)]));
}

/** Checks a trace against the charts. The records of each node must be in their original order. */
export function checkConformance(
  records: Iterable<TraceRecord>,
  machines: Readonly<Record<string, AnyStateMachine | MachineLike>>,
): ConformanceReport {
  const charts = new Map(
    Object.entries(machines).map(([name, machine]) => [name, new BareChart(machine as AnyStateMachine)]),
  );
  const places = new Map<string, ActorPlaces>();
  const jumps = new Map<TraceRecord, readonly string[]>();
  const streams = new Map<string, number>();
  const suspects: { readonly record: TraceRecord; readonly what: string | null }[] = [];
  let steps = 0;
  let others = 0;
  let gaps = 0;
  for (const record of records) {
    const stream = `${record.node} ${record.boot}`;
    const last = streams.get(stream);
    streams.set(stream, record.n);
    if (last !== undefined && record.n !== last + 1) {
      gaps += 1;
      for (const key of [...places.keys()]) if (key.startsWith(`${stream} `)) places.delete(key);
    }
    const key = `${stream} ${record.actor}`;
    const place = places.get(key) ?? new ActorPlaces(jumps);
    places.set(key, place);
    const chart = charts.get(record.machine);
    if (chart === undefined || record.kind !== "step") {
      others += 1;
      place.observe(record);
      if (place.isEmpty) places.delete(key);
      continue;
    }
    steps += 1;
    place.step(record, chart);
    const what = validateStep(record, chart);
    if (what !== null || jumps.has(record)) suspects.push({ record, what });
  }
  const faults = suspects.flatMap(({ record, what }): Nonconformance[] => {
    const from = jumps.get(record);
    if (from === undefined) return what === null ? [] : [{ record, what }];
    return [
      { record, what: `it begins in ${record.before.join(", ")}, and the step before ended in ${from.join(", ")}` },
    ];
  });
  return { steps, others, gaps, faults };
}

function validateStep(record: TraceRecord, chart: BareChart): string | null {
  const { before, after, event, transitions } = record;
  const foreign = transitions.find((id) => !chart.has(id));
  if (foreign !== undefined) return `the chart has no transition ${foreign}`;
  if (transitions.length === 0)
    return isSame(before, after) || before.length === 0 ? null : "it moved without a transition";
  const unknown = before.find((path) => !chart.hasState(path));
  if (unknown !== undefined) return `the chart has no state ${unknown}`;
  const found = chart.next(before, event, transitions);
  if (typeof found === "string") return found;
  return isSame(found, after) ? null : `the chart would be in ${found.join(", ")}, the record says ${after.join(", ")}`;
}
