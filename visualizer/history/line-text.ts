/** Words the lines of the log. The page shows these texts, and a filter searches them, also in the server. */
import type { TraceRecord } from "#protocol/trace";
import type { ActorNames } from "../application/actor-names.ts";
import { annotationOf, childErrorOf, isIgnored, refusingGuards } from "../application/step-outcome.ts";
import type { ChartDefinition, ChartTransition } from "../chart/definition.ts";
import { eventName } from "../chart/wording.ts";
import { rowsOf } from "../cluster/sequence.ts";
import { boxesOf, isMove, nameOf, placeOf } from "./active-state.ts";
import type { MachineChart, StreamEntry } from "./stream.ts";
import { gapText } from "./world.ts";

const transitionsById = new WeakMap<ChartDefinition, ReadonlyMap<string, ChartTransition>>();

export class LineText {
  /** The names of an application's actors. A cluster has none. */
  readonly names: ActorNames | undefined;
  readonly #definitions: ReadonlyMap<string, ChartDefinition>;

  constructor(charts: readonly MachineChart[], names?: ActorNames) {
    this.#definitions = new Map(charts.map(({ name, definition }) => [name, definition]));
    this.names = names;
  }

  transition(machine: string, id: string): ChartTransition | undefined {
    const definition = this.#definitions.get(machine);
    if (definition === undefined) return undefined;
    const byId = transitionsById.get(definition) ?? new Map(definition.transitions.map((one) => [one.id, one]));
    transitionsById.set(definition, byId);
    return byId.get(id);
  }

  /** Describes the change of state in a record. */
  way(record: TraceRecord): string {
    if (record.kind === "stopped") return `${placeOf(record.before)} → stopped`;
    if (this.names !== undefined) return this.#outcome(record);
    if (boxesOf(record.after).length > 1) return changeText(record);
    const place = placeOf(record.after);
    if (isMove(record)) return `${placeOf(record.before)} → ${place}`;
    // For a step within one top-level state, this names the inner states that changed.
    const inner = (paths: readonly string[], others: readonly string[]): string =>
      paths
        .filter((path) => !others.includes(path))
        .map((path) => (path.startsWith(`${place}.`) ? path.slice(place.length + 1) : path))
        .join(", ");
    const left = inner(record.before, record.after);
    return left === "" ? place : `${place}: ${left} → ${inner(record.after, record.before)}`;
  }

  /** Names the event as the chart does, and a child as the list of actors does. */
  event(record: TraceRecord, definition = this.#definitions.get(record.machine)): string {
    if (record.kind !== "step") return record.kind;
    const transition = this.transition(record.machine, record.transitions[0] ?? "");
    if (transition !== undefined && (this.names === undefined || transition.eventType === "")) return transition.label;
    return eventName(definition, record.event).replace(
      /^x:\d+(?= (?:done|failed)$)/,
      (id) => this.names?.partsOf(`${nameOf(record.actor)}/${id}`).at(-1) ?? id,
    );
  }

  guard(record: TraceRecord): string {
    const guard = this.transition(record.machine, record.transitions[0] ?? "")?.guard ?? "";
    return guard === "" ? "" : ` [${guard}]`;
  }

  refusingGuards(record: TraceRecord): string[] {
    const definition = this.#definitions.get(record.machine);
    return definition === undefined ? [] : refusingGuards(definition, record);
  }

  entry(entry: StreamEntry): string {
    switch (entry.what) {
      case "record": {
        const { record } = entry;
        return `${this.names?.badgeOf(nameOf(record.actor)) ?? record.node} ${this.way(record)} ${this.event(record)}`;
      }
      case "node":
        return `${entry.node.node} is ${entry.node.state}`;
      case "gap":
        return gapText(entry.gap);
      case "note":
        return entry.text;
    }
  }

  /** Returns all that the log and the sequence show of an entry. */
  searched(entry: StreamEntry): string {
    const labels = this.names === undefined ? rowsOf(entry).map(({ label }) => label) : [];
    if (entry.what !== "record") return [this.entry(entry), ...labels].join("\n");
    const { record } = entry;
    const way = this.way(record);
    const shown = this.names === undefined ? `${record.machine}: ${way}` : `${this.event(record)}: ${way}`;
    return [this.entry(entry) + this.guard(record), shown, ...labels].join("\n");
  }

  /** Describes the step of an application: its change of state, a failure, or why its event had no effect. */
  #outcome(record: TraceRecord): string {
    const status = annotationOf(record, "@status");
    if (status === "error") return `failed: ${annotationOf(record, "@error")}`;
    if (status === "stopped") return "stopped";
    if (record.event === "xstate.init" && isIgnored(record)) return "started again";
    const childError = childErrorOf(record);
    if (childError !== undefined) return `${childError} (${changeText(record)})`;
    if (!isIgnored(record)) return changeText(record);
    const guards = this.refusingGuards(record);
    return guards.length === 0 ? "ignored" : `refused by ${guards.map((guard) => `[${guard}]`).join(", ")}`;
  }
}

/** The states that were left and entered, without the states around all of them. */
export function changeText({ before, after }: TraceRecord): string {
  const only = (paths: readonly string[], others: readonly string[]): string[][] =>
    paths.filter((path) => !others.includes(path)).map((path) => path.split("."));
  const sides = [only(before, after), only(after, before)];
  const [first, ...others] = sides.flat();
  const from = first?.findIndex((key, at) => others.some((keys) => keys[at] !== key));
  if (from === undefined) return "stays";
  return sides.map((side) => side.map((keys) => keys.slice(from).join(".")).join(", ")).join(" → ");
}
