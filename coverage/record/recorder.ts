/**
 * Records the coverage of real executions: actors in this process, a cluster's live stream, or a recording. Counts can be merged.
 * Traces omit events that enabled no transition, so only inspected actors contribute counts of such events.
 */
import type { AnyActorRef, AnyStateMachine, InspectionEvent, AnyMachineSnapshot } from "xstate";
import { transitionsTaken } from "#common/xstate-internals";
import type { InspectionEventLike, MachineLike } from "#common/xstate-versions";
import type { TraceRecord } from "#protocol/trace";
import { leafPaths, nameTransition, readChart, withAncestors, type Chart } from "../engine/chart.ts";
import { cellTable, type CellTable, type EmptyCell } from "../engine/cells.ts";
import { describeTransition } from "../engine/transition-names.ts";
import { withoutPreempted } from "#common/xstate-conflicts";

/** The counts of one machine, as JSON data that can be saved and merged. */
export interface Counts {
  readonly states: Readonly<Record<string, number>>;
  readonly transitions: Readonly<Record<string, number>>;
  /** Counts of events that took a transition, keyed by `<configuration>|<event>`. */
  readonly cells: Readonly<Record<string, number>>;
  /** Counts of events that enabled no transition, with the same keys. Recordings and files of earlier versions lack them. */
  readonly empty?: Readonly<Record<string, number>>;
}

export type Recorded = Readonly<Record<string, Counts>>;

export interface MachineCoverage {
  readonly machine: string;
  readonly states: { readonly seen: number; readonly total: number };
  readonly transitions: { readonly seen: number; readonly total: number };
  readonly unseenStates: readonly string[];
  readonly unseenTransitions: readonly string[];
  /** The display name of each transition by its id. */
  readonly names?: Readonly<Record<string, string>>;
  /** Recorded ids that the chart does not have. They indicate a recording of another version of the chart. */
  readonly foreign: readonly string[];
  readonly counts: Counts;
  readonly table: CellTable;
}

const parts = ["states", "transitions", "cells", "empty"] as const;
type MachineTally = Readonly<Record<(typeof parts)[number], Map<string, number>>>;

/** An inspected actor, with its leaf states before the next inspection event. */
interface Inspected {
  readonly machine: string;
  before: readonly string[];
}

export class CoverageRecorder {
  readonly #machines: Readonly<Record<string, AnyStateMachine>>;
  readonly #tallies = new Map<string, MachineTally>();

  /** @param machines the machines to report on, keyed by their names in traces */
  constructor(machines: Readonly<Record<string, AnyStateMachine | MachineLike>>) {
    this.#machines = machines as Readonly<Record<string, AnyStateMachine>>;
  }

  /** Counts one trace record. Returns false, and ignores the record, if its machine is unknown. */
  add(record: TraceRecord): boolean {
    if (!Object.hasOwn(this.#machines, record.machine)) return false;
    if (record.kind === "stopped") return true;
    this.#count(
      record.machine,
      record.kind === "step" ? record.event : "",
      record.before,
      record.after,
      record.transitions,
    );
    return true;
  }

  /** Returns an observer for `createActor(machine, { inspect })` that counts the steps of the root actor. */
  inspector(machine: string): (event: InspectionEventLike) => void {
    let root: AnyActorRef | null = null;
    const inspected: Inspected = { machine, before: [] };
    return (given) => {
      const event = given as InspectionEvent;
      if (event.type === "@xstate.actor") root ??= event.actorRef as AnyActorRef;
      if (event.actorRef === root) this.#inspect(inspected, event);
    };
  }

  /** Returns an observer for `actor.system.inspect` that counts the steps of every machine in the system, by machine id. */
  systemInspector(): (event: InspectionEventLike) => void {
    const actors = new WeakMap<object, Inspected>();
    return (given) => {
      const event = given as InspectionEvent;
      const ref = event.actorRef as AnyActorRef & {
        readonly logic?: { readonly id?: string; readonly root?: unknown };
      };
      let inspected = actors.get(ref);
      if (inspected === undefined) {
        if (ref.logic?.root === undefined || ref.logic.id === undefined) return;
        inspected = { machine: ref.logic.id, before: [] };
        actors.set(ref, inspected);
      }
      this.#inspect(inspected, event);
    };
  }

  /** Adds the counts of another run. */
  merge(recorded: Recorded): void {
    for (const [machine, counts] of Object.entries(recorded)) {
      const tally = this.#tally(machine);
      for (const part of parts) {
        for (const [name, count] of Object.entries(counts[part] ?? {})) add(tally[part], name, count);
      }
    }
  }

  /** The names of all machines that have counts, including machines that were not passed to the constructor. */
  get names(): string[] {
    return [...this.#tallies.keys()].sort();
  }

  toJSON(): Recorded {
    return Object.fromEntries(
      [...this.#tallies].sort(([a], [b]) => (a < b ? -1 : 1)).map(([machine, tally]) => [machine, countsOf(tally)]),
    );
  }

  /** Computes the coverage of each known machine that has counts. `empty` has the machines' `EmptyCell` declarations. */
  coverage(empty: Readonly<Record<string, Readonly<Record<string, readonly EmptyCell[]>>>> = {}): MachineCoverage[] {
    return [...this.#tallies].flatMap(([name, tally]) => {
      const machine = Object.hasOwn(this.#machines, name) ? this.#machines[name] : undefined;
      return machine === undefined ? [] : [machineCoverage(name, readChart(machine), machine, tally, empty[name])];
    });
  }

  #inspect(inspected: Inspected, event: InspectionEvent): void {
    const { machine } = inspected;
    if (event.type === "@xstate.microstep") {
      const { before } = inspected;
      const after = leavesOf(event.snapshot);
      const { type } = event.event;
      const taken = withoutPreempted(transitionsTaken(event))
        .filter(({ eventType }) => (eventType as string | null) !== null)
        .map(nameTransition);
      this.#count(machine, type, before, after, taken);
      if (transitionsTaken(event).length === 0 && type !== "xstate.init" && type !== "xstate.stop")
        this.#countEmpty(machine, type, before);
      inspected.before = after;
    } else if (event.type === "@xstate.snapshot") {
      const after = leavesOf(event.snapshot);
      if (inspected.before.length === 0) this.#count(machine, "", after, after, []);
      inspected.before = after;
    } else if (event.type === "@xstate.event" && event.event.type !== "xstate.init") {
      // A machine that is done takes no microstep, so an event that it receives is counted here as unhandled.
      const snapshot = (event.actorRef as AnyActorRef).getSnapshot() as AnyMachineSnapshot;
      if (snapshot.status === "done") this.#countEmpty(machine, event.event.type, leavesOf(snapshot));
    }
  }

  #countEmpty(machine: string, event: string, before: readonly string[]): void {
    add(this.#tally(machine).empty, `${before.join(" + ")}|${event}`, 1);
  }

  #count(
    machine: string,
    event: string,
    before: readonly string[],
    after: readonly string[],
    taken: readonly string[],
  ): void {
    const tally = this.#tally(machine);
    for (const path of new Set(after.flatMap(withAncestors))) add(tally.states, path, 1);
    for (const id of taken) add(tally.transitions, id, 1);
    // The transitions of one microstep are either all eventless or all for its event.
    if (event !== "" && taken.some((id) => id.split("|")[1] !== ""))
      add(tally.cells, `${before.join(" + ")}|${event}`, 1);
  }

  #tally(machine: string): MachineTally {
    let tally = this.#tallies.get(machine);
    if (tally === undefined) {
      tally = { states: new Map(), transitions: new Map(), cells: new Map(), empty: new Map() };
      this.#tallies.set(machine, tally);
    }
    return tally;
  }
}

function add(counts: Map<string, number>, name: string, count: number): void {
  counts.set(name, (counts.get(name) ?? 0) + count);
}

function leavesOf(snapshot: unknown): readonly string[] {
  return leafPaths((snapshot as AnyMachineSnapshot).value);
}

function countsOf(tally: MachineTally): Counts {
  const sorted = (counts: ReadonlyMap<string, number>): Record<string, number> =>
    Object.fromEntries([...counts].sort(([a], [b]) => (a < b ? -1 : 1)));
  const { states, transitions, cells, empty } = tally;
  return {
    states: sorted(states),
    transitions: sorted(transitions),
    cells: sorted(cells),
    ...(empty.size === 0 ? {} : { empty: sorted(empty) }),
  };
}

function machineCoverage(
  name: string,
  chart: Chart,
  machine: AnyStateMachine,
  tally: MachineTally,
  empty: Readonly<Record<string, readonly EmptyCell[]>> | undefined,
): MachineCoverage {
  const states = chart.states.filter(({ type }) => type !== "history").map(({ path }) => path);
  const transitions = chart.transitions.map(({ id }) => id);
  const unseen = (names: readonly string[], counts: ReadonlyMap<string, number>): string[] =>
    names.filter((one) => !counts.has(one));
  const unseenStates = unseen(states, tally.states);
  const unseenTransitions = unseen(transitions, tally.transitions);
  const known = new Set([...states, ...transitions]);
  return {
    machine: name,
    states: { seen: states.length - unseenStates.length, total: states.length },
    transitions: { seen: transitions.length - unseenTransitions.length, total: transitions.length },
    unseenStates,
    unseenTransitions,
    names: Object.fromEntries(chart.transitions.map((one) => [one.id, describeTransition(chart, one)])),
    foreign: [...tally.states.keys(), ...tally.transitions.keys()].filter((one) => !known.has(one)),
    counts: countsOf(tally),
    table: cellTable(machine, { taken: tally.cells, left: tally.empty }, empty),
  };
}
