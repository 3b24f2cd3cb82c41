/** Decides which entries a pane lists. The server searches all that it holds by it, and a page what has come since. */
import type { ClientOp } from "#protocol/operations/operations";
import { isTask } from "../application/task-chart.ts";
import { type Fates, isOfOwner, isPolling, isRoutine, rowsOf } from "../cluster/sequence.ts";
import { groupOfRecord, isMove, messageMachine } from "./active-state.ts";
import { parseFilter } from "./filter.ts";
import type { LineText } from "./line-text.ts";
import type { Found, LineQuery, StreamEntry } from "./stream.ts";

/** In the log, the limit holds once for steps inside states, and once for all other lines, which those must not displace. */
const maxLines = 5000;
/** The sequence has fewer entries, because its causal order reads all of them. */
const maxDrawn = 3000;
/** A node publishes at most this many records at once, so the receipt of a message arrives no further before its sending. */
export const receiptReach = 4096;
const maxSkewMs = 2000;

export const isSequence = ({ lists }: LineQuery): boolean => lists === "messages" || lists === "heartbeats";

/** Whether a list of moves can have the entry. */
export const isHeadline = (entry: StreamEntry): boolean => entry.what !== "record" || isMove(entry.record);

const writes: ReadonlySet<unknown> = new Set<ClientOp>([
  "put",
  "create",
  "update",
  "modify",
  "delete",
  "safeDelete",
  "touch",
  "guarded",
  "commit",
]);

/** Whether the entry is a client's request to change a key. The whole log lists those among its moves. */
export function isWrite(entry: StreamEntry): boolean {
  const { machine, event, data } = entry.what === "record" ? entry.record : {};
  return machine === messageMachine && event === "request" && writes.has(data?.["op"]);
}

/** Without `fates`, the matcher takes each message that a step has sent for one that needs a row there. */
export function matcherOf(query: LineQuery, lines: LineText): (entry: StreamEntry, fates?: Fates) => boolean {
  const { filter, lists, chart, owner, hasAllMachines = false, upTo = Infinity } = query;
  const holds = parseFilter(filter, lines);
  const isDrawn = (entry: StreamEntry, fates?: Fates): boolean => {
    if (isPolling(entry) || (lists === "messages" && isRoutine(entry)) || (owner && !isOfOwner(entry, owner)))
      return false;
    const isSender = entry.what === "record" && ["peer", "exchange", messageMachine].includes(entry.record.machine);
    if (!hasAllMachines && !isSender && !isHeadline(entry)) return false;
    return rowsOf(entry, fates).some((row) => lists === "heartbeats" || !row.isHeartbeat);
  };
  const isLogged = (entry: StreamEntry): boolean => {
    const isWhole = chart === undefined && lines.names === undefined;
    if (entry.what !== "record")
      return isWhole || (entry.what === "note" && entry.kind !== "lapse" && entry.kind !== "unlisted");
    const { record } = entry;
    if (record.kind === "snapshot" || isTask(record) || (lists === "moves" && !isHeadline(entry) && !isWrite(entry)))
      return false;
    return chart === undefined || (record.machine === chart.machine && groupOfRecord(record) === chart.group);
  };
  const isListed = isSequence(query) ? isDrawn : isLogged;
  return (entry, fates) => entry.serial <= upTo && isListed(entry, fates) && holds(entry);
}

/** Returns the limit of a query, and which of its two rooms an entry takes. */
export function roomsOf(query: LineQuery): { readonly size: number; of(entry: StreamEntry): number } {
  const of = (entry: StreamEntry): number =>
    Number(!isSequence(query) && entry.what === "record" && !isMove(entry.record));
  return { size: isSequence(query) ? maxDrawn : maxLines, of };
}

export type Lines = Pick<Found, "entries" | "older">;

/** Joins lists of entries that overlap. @returns the newest ones that have room, in the order of their arrival. */
export function newestLines(query: LineQuery, earlier: Lines, later: readonly StreamEntry[] = []): Lines {
  const distinct = new Map([...earlier.entries, ...later].map((entry) => [`${entry.serial}${entry.what}`, entry]));
  const rooms = roomsOf(query);
  const counts = [0, 0];
  let { older } = earlier;
  const entries = [...distinct.values()]
    .sort((a, b) => b.serial - a.serial)
    .filter((entry) => {
      const hasRoom = (counts[rooms.of(entry)]! += 1) <= rooms.size;
      if (!hasRoom) older = Math.max(older, entry.serial);
      return hasRoom;
    });
  return { entries: entries.reverse(), older };
}

/** Adds the answer to a search for the entries after `earlier`. It has judged the last ones of that again. */
export function continuedBy(query: LineQuery, earlier: Found, next: Found): Found {
  const kept = earlier.entries.filter(({ serial }) => serial <= firstJudged(query, earlier.serial));
  const lines = newestLines(query, { entries: kept, older: Math.max(earlier.older, next.older) }, next.entries);
  return { ...next, ...lines, untold: earlier.untold + next.untold };
}

/** A message that was under way at one search may have arrived by the next, which then moves its row. */
export function firstJudged(query: LineQuery, after: number): number {
  return isSequence(query) ? after - receiptReach : after;
}

/** Nodes send their records in batches, so their own times order them, unless a clock is far off. */
export function inOrderOfTime(entries: readonly StreamEntry[]): StreamEntry[] {
  const timeOf = (entry: StreamEntry): number =>
    entry.what === "record" && Math.abs(entry.record.at - entry.time) < maxSkewMs ? entry.record.at : entry.time;
  return entries.toSorted((a, b) => timeOf(a) - timeOf(b));
}
