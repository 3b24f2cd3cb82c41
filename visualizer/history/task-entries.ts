/** The records of tasks are many, so the limits of the history and of the pages do not count them. */
import { isTask } from "../application/task-chart.ts";
import type { StreamEntry } from "./stream.ts";

export function countWithoutTasks(entries: readonly StreamEntry[]): number {
  return entries.filter((entry) => entry.what !== "record" || !isTask(entry.record)).length;
}
