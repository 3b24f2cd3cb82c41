/** Formats times, values and records as text. */
import { computed } from "@preact/signals";
import { changeText, LineText } from "../../history/line-text.ts";
import type { StreamEntry, LogEntry } from "../../history/stream.ts";
import { charts } from "../state/model.ts";
import { chart, isDurable, isProgram } from "../state/selection.ts";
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

export const lineText = computed(() => new LineText(charts.value, isProgram.value ? actorNames.value : undefined));

export function wayText({ record }: LogEntry): string {
  return isDurable.value && record.kind !== "stopped" ? changeText(record) : lineText.value.way(record);
}

export function eventText({ record }: LogEntry): string {
  // The step of a played test names no machine.
  return lineText.value.event(record, record.machine === "" ? chart.value?.definition : undefined);
}

export const guardText = ({ record }: LogEntry): string => lineText.value.guard(record);
export const entryText = (entry: StreamEntry): string => lineText.value.entry(entry);
