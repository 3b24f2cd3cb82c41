/** An episode is a view of the history: the steps of one chart that have one cause and one result. */
import { placeOf } from "../history/active-state.ts";
import type { LogEntry, PutOutcome } from "../history/stream.ts";

export interface Episode {
  /** The serial of the entry at which the server has found it. Steps that a person has chosen have none. */
  readonly id?: number;
  /** Rises when late steps or a better cause have arrived. */
  readonly revision?: number;
  /** `return` is a peer's way back to its leader, and `log` is any steps that a person has chosen. */
  readonly kind: "put" | "election" | "return" | "exchange" | "join" | "leave" | "members" | "request" | "log";
  /** The record of its result, which gives its chart, ensemble, node and time. */
  readonly end: LogEntry;
  readonly title: string;
  /** Its cause and its result. */
  readonly sentence: string;
  /** Its records, in order within each actor. */
  readonly steps: readonly LogEntry[];
  /** The node that led before an election. */
  readonly formerLeader?: string | undefined;
  /** How a put has ended, and why if it has failed. */
  readonly put?: PutOutcome & { readonly reason: string };
}

export type KeptEpisode = Episode & { readonly id: number };

/** Names an episode as it is now, so that a page can say which ones it has. */
export const versionOf = ({ id, revision }: Episode): string => `${id}.${revision}`;

/** Consecutive records of one actor. */
export interface Run {
  readonly start: LogEntry;
  readonly end: LogEntry;
  readonly steps: readonly LogEntry[];
}

/** Whether a peer's search for a leader begins with this step. */
export function beginsWay({ record }: LogEntry): boolean {
  return ["following", "leading", "setup"].includes(placeOf(record.before));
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
