/** An exchange is over before anybody looks, so the live chart shows where the last one of each node has ended. */
import { groupOf, placeOf } from "../history/active-state.ts";
import type { ActorNow, LogEntry } from "../history/stream.ts";
import { copiedKeys } from "./episode.ts";

export interface LastRun extends ActorNow {
  readonly lastStep: LogEntry;
  /** The ids of the transitions that it has taken. */
  readonly taken: readonly string[];
}

/** Returns the last step of the newest exchange that has fetched keys. An empty one usually follows a repair. */
export function lastRepair(moves: readonly LogEntry[], ensemble: string): LogEntry | undefined {
  return moves.findLast(
    (entry) => entry.record.machine === "exchange" && groupOf(entry.record.actor) === ensemble && copiedKeys(entry) > 0,
  );
}

/** Returns the last exchange of each replica of an ensemble, newest first. @param moves milestones, oldest first. */
export function lastExchanges(moves: readonly LogEntry[], ensemble: string): LastRun[] {
  const runs = new Map<string, LastRun>();
  for (const entry of moves) {
    const { actor, machine, node, kind, before, after: at, context, transitions } = entry.record;
    if (machine !== "exchange" || kind !== "step" || groupOf(actor) !== ensemble) continue;
    const earlier = placeOf(before) === "asking" ? [] : (runs.get(node)?.taken ?? []);
    const taken = [...new Set([...earlier, ...transitions])];
    runs.set(node, { actor, machine, node, at, context, lastMove: entry, lastStep: entry, taken });
  }
  return [...runs.values()].sort((a, b) => b.lastStep.serial - a.lastStep.serial);
}
