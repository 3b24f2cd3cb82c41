/** Formats times, values and records as text. */
import { boxesOf, isMove, nameOf, placeOf } from "../../history/active-state.ts";
import type { StreamEntry, LogEntry } from "../../history/stream.ts";
import { annotationOf, childErrorOf, isIgnored, refusingGuards } from "../../application/step-outcome.ts";
import { gapText } from "../../history/world.ts";
import { charts } from "../state/model.ts";
import { chart, findTransition, isDurable, isProgram } from "../state/selection.ts";
import { eventName } from "../../chart/wording.ts";
import { actorNames } from "../application/names.ts";

/** Stands for an error or a value that the inspector has not sent. */
export const hiddenText = "(hidden without --show-values: add that flag to quorate inspect or quorate up)";

const pad = (value: number, length: number): string => String(value).padStart(length, "0");

/**
 * Formats a time as `14:45:45.511`, in the local time zone. It is called often, and Intl would take ten times as long.
 */
export function timeText(time: number): string {
  const at = new Date(time);
  return `${pad(at.getHours(), 2)}:${pad(at.getMinutes(), 2)}:${pad(at.getSeconds(), 2)}.${pad(at.getMilliseconds(), 3)}`;
}

/** Formats a duration as `340 ms`, `2.5 s`, `12 min`, `3.0 h` or `4.5 days`. */
export function durationText(duration: number): string {
  const ms = Math.max(0, duration);
  if (ms < 1000) return `${Math.round(ms)} ms`;
  if (ms < 120_000) return `${(ms / 1000).toFixed(ms < 10_000 ? 1 : 0)} s`;
  if (ms < 7_200_000) return `${Math.round(ms / 60_000)} min`;
  return ms < 172_800_000 ? `${(ms / 3_600_000).toFixed(1)} h` : `${(ms / 86_400_000).toFixed(1)} days`;
}

/** Formats a time as `14:45:45`, preceded by the date unless that is today. */
export function clockText(time: number): string {
  const at = new Date(time);
  const date = `${at.getFullYear()}-${pad(at.getMonth() + 1, 2)}-${pad(at.getDate(), 2)} `;
  return `${at.toDateString() === new Date().toDateString() ? "" : date}${timeText(time).slice(0, 8)}`;
}

export function cell(value: unknown): string {
  if (value === undefined || value === null || value === "") return "–";
  if (value === true) return "yes";
  if (value === false) return "no";
  return typeof value === "object" ? JSON.stringify(value) : String(value as string | number);
}

/** Describes the change of state in a record. */
export function wayText({ record }: LogEntry): string {
  if (record.kind === "stopped") return `${placeOf(record.before)} → stopped`;
  if (isProgram.value) return outcomeText(record);
  if (isDurable.value || boxesOf(record.after).length > 1) return changeText(record);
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

/** Describes the step of an application: its change of state, a failure, or why its event had no effect. */
function outcomeText(record: LogEntry["record"]): string {
  const status = annotationOf(record, "@status");
  if (status === "error") return `failed: ${annotationOf(record, "@error")}`;
  if (status === "stopped") return "stopped";
  if (record.event === "xstate.init" && isIgnored(record)) return "started again";
  const childError = childErrorOf(record);
  if (childError !== undefined) return `${childError} (${changeText(record)})`;
  if (!isIgnored(record)) return changeText(record);
  const guards = guardsThatRefused(record);
  return guards.length === 0 ? "ignored" : `refused by ${guards.map((guard) => `[${guard}]`).join(", ")}`;
}

export function guardsThatRefused(record: LogEntry["record"]): string[] {
  const definition = charts.value.find(({ name }) => name === record.machine)?.definition;
  return definition === undefined ? [] : refusingGuards(definition, record);
}

/** The states that were left and entered, without the states around all of them. */
function changeText({ before, after }: LogEntry["record"]): string {
  const only = (paths: readonly string[], others: readonly string[]): string[][] =>
    paths.filter((path) => !others.includes(path)).map((path) => path.split("."));
  const sides = [only(before, after), only(after, before)];
  const [first, ...others] = sides.flat();
  const from = first?.findIndex((key, at) => others.some((keys) => keys[at] !== key));
  if (from === undefined) return "stays";
  return sides.map((side) => side.map((keys) => keys.slice(from).join(".")).join(", ")).join(" → ");
}

/** The event as the chart calls it. */
export function eventText({ record }: LogEntry): string {
  if (record.kind !== "step") return record.kind;
  const transition = findTransition(record.machine, record.transitions[0] ?? "");
  if (transition !== undefined && (!isProgram.value || transition.eventType === "")) return transition.label;
  // The step of a played test names no machine.
  const own = record.machine === "" ? chart.value : charts.value.find(({ name }) => name === record.machine);
  return eventName(own?.definition, record.event);
}

export function guardText({ record }: LogEntry): string {
  const guard = findTransition(record.machine, record.transitions[0] ?? "")?.guard ?? "";
  return guard === "" ? "" : ` [${guard}]`;
}

export function entryText(entry: StreamEntry): string {
  switch (entry.what) {
    case "record":
      return `${isProgram.value ? actorNames.value.badgeOf(nameOf(entry.record.actor)) : entry.record.node} ${wayText(entry)} ${eventText(entry)}`;
    case "node":
      return `${entry.node.node} is ${entry.node.state}`;
    case "gap":
      return gapText(entry.gap);
    case "note":
      return entry.text;
  }
}
