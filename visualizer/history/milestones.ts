/** The records that the server and the page keep longer than heartbeats and messages. Episodes consist of them. */
import type { TraceRecord } from "#protocol/trace";
import { isTask } from "../application/task-chart.ts";
import { isMove, messageMachine } from "./active-state.ts";
import type { LogEntry, StreamEntry } from "./stream.ts";

/**
 * A milestone is a move, a step in a change of members, an inner step of an exchange, a manager or a request, or a
 * message of a followed put.
 */
export function isMilestone(entry: StreamEntry): entry is LogEntry {
  if (entry.what !== "record" || isTask(entry.record)) return false;
  const { record } = entry;
  if (isMove(record)) return true;
  if (record.kind !== "step") return false;
  if (record.machine === "peer") return membersStageOf(record.before) !== membersStageOf(record.after);
  if (record.machine === "exchange" || record.machine === "manager") return record.before[0] !== record.after[0];
  return record.machine === "request" || (record.machine === messageMachine && "followed" in record.data);
}

/** Returns the path of a leader's state in its region `views`. */
export function membersStageOf(paths: TraceRecord["after"]): string | undefined {
  return paths.find((path) => path.startsWith("leading.views."));
}

/**
 * Keeps the newest milestones. Requests, and exchanges that copy nothing, get at most a quarter of the room. A busy ring
 * or the failover of many ensembles would otherwise displace all else.
 */
export function newestMilestones(all: readonly LogEntry[], max: number): LogEntry[] {
  if (all.length <= max) return [...all];
  const copiers = new Set(
    all.filter(({ record }) => Number(record.context["pulled"]) > 0).map(({ record }) => record.actor),
  );
  const isRoutine = ({ record }: LogEntry): boolean =>
    record.machine === "request" ||
    record.machine === messageMachine ||
    (record.machine === "exchange" && !copiers.has(record.actor));
  const from = all.filter(isRoutine).at(-max / 4)?.serial ?? 0;
  return all.filter((entry) => entry.serial >= from || !isRoutine(entry)).slice(-max);
}
