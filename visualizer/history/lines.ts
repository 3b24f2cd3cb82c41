/** Decides which entries a pane lists. The server searches all that it holds by it, and a page what has come since. */
import { isTask } from "../application/task-chart.ts";
import { isPolling, isRoutine } from "../cluster/sequence.ts";
import { groupOfRecord, isMove } from "./active-state.ts";
import { parseFilter } from "./filter.ts";
import type { LineText } from "./line-text.ts";
import type { LineQuery, StreamEntry } from "./stream.ts";

/** The limit holds once for steps inside states, and once for all other lines, which those must not displace. */
export const maxLines = 5000;
const maxSkewMs = 2000;

export function matcherOf({ filter, lists, chart }: LineQuery, lines: LineText): (entry: StreamEntry) => boolean {
  const holds = parseFilter(filter, lines);
  const isListed = (entry: StreamEntry): boolean => {
    if (lists === "messages" || lists === "heartbeats")
      return !isPolling(entry) && (lists === "heartbeats" || !isRoutine(entry));
    const isWhole = chart === undefined && lines.names === undefined;
    if (entry.what !== "record") return isWhole || (entry.what === "note" && entry.kind !== "lapse");
    const { record } = entry;
    if (record.kind === "snapshot" || isTask(record) || (lists === "moves" && !isMove(record))) return false;
    return chart === undefined || (record.machine === chart.machine && groupOfRecord(record) === chart.group);
  };
  return (entry) => isListed(entry) && holds(entry);
}

export const isInnerStep = (entry: StreamEntry): boolean => entry.what === "record" && !isMove(entry.record);

/** Joins lists of entries that overlap. @returns the newest `maxLines` of each kind, in the order of their arrival. */
export function joinedLines(...parts: readonly (readonly StreamEntry[])[]): StreamEntry[] {
  const distinct = new Map(parts.flat().map((entry) => [`${entry.serial}${entry.what}`, entry]));
  const counts = [0, 0];
  return [...distinct.values()]
    .sort((a, b) => b.serial - a.serial)
    .filter((entry) => (counts[Number(isInnerStep(entry))]! += 1) <= maxLines)
    .reverse();
}

/** Nodes send their records in batches, so their own times order them, unless a clock is far off. */
export function inOrderOfTime(entries: readonly StreamEntry[]): StreamEntry[] {
  const timeOf = (entry: StreamEntry): number =>
    entry.what === "record" && Math.abs(entry.record.at - entry.time) < maxSkewMs ? entry.record.at : entry.time;
  return entries.toSorted((a, b) => timeOf(a) - timeOf(b));
}
