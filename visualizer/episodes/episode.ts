/** An episode is a view of the history: the steps of one chart that have one cause and one result. */
import type { LogEntry, PutOutcome } from "../history/stream.ts";

export interface Episode {
  /** `return` is a peer's way back to its leader, and `log` is any steps that a person has chosen. */
  readonly kind: "put" | "election" | "return" | "exchange" | "join" | "leave" | "members" | "request" | "log";
  /** The record of its result. It identifies the episode, and gives its chart, ensemble, node and time. */
  readonly end: LogEntry;
  readonly title: string;
  /** Its cause and its result. */
  readonly sentence: string;
  /** Its records, in order within each actor. */
  readonly steps: readonly LogEntry[];
  /** The node that led before an election, if the winner followed it until then. */
  readonly formerLeader?: string;
  /** How a put has ended, and why if it has failed. */
  readonly put?: PutOutcome & { readonly reason: string };
}

/** Splits records into runs that each end with one for which `isLast` holds. An unfinished run is left out. */
export function runsOf(entries: readonly LogEntry[], isLast: (entry: LogEntry) => boolean): Run[] {
  const runs: Run[] = [];
  let from = 0;
  for (const [at, end] of entries.entries()) {
    if (!isLast(end)) continue;
    runs.push({ start: entries[from]!, end, steps: entries.slice(from, at + 1) });
    from = at + 1;
  }
  return runs;
}

/** Consecutive records of one actor. */
export interface Run {
  readonly start: LogEntry;
  readonly end: LogEntry;
  readonly steps: readonly LogEntry[];
}

/** Formats the duration of a run, by its node's own clock. */
export function tookText({ start, end }: Pick<Run, "start" | "end">): string {
  return spanText(end.record.at - start.record.at);
}

export function spanText(spanMs: number): string {
  const ms = Math.max(1, Math.round(spanMs));
  return ms < 1000 ? `${ms} ms` : `${(ms / 1000).toFixed(1)} s`;
}

const numbers = new Intl.NumberFormat("en");

export function countText(count: number, one: string, many = `${one}s`): string {
  return `${numbers.format(count)} ${count === 1 ? one : many}`;
}

/** Returns the texts in a traced list. A recording may hold anything in its place. */
export function textsIn(list: unknown): string[] {
  return Array.isArray(list) ? list.filter((item) => typeof item === "string") : [];
}

/** Returns how many keys an exchange has copied. Releases up to 0.6.0 count only objects, with internal ones. */
export function copiedKeys({ record: { context } }: LogEntry): number {
  return Number(context["userKeys"] ?? context["pulled"] ?? 0);
}
