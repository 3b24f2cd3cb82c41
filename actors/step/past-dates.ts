/**
 * Gives the timer of a past date the place that it would have had if its step had not been late (A3). Such a timer
 * precedes all later inputs, so a chain of them is limited, or an endless one would hold those inputs back for ever.
 */
import type { ActorRecord } from "../storage/actor-record.ts";

const maxPastDates = 100;

/** Places the timers after `lastSeq`. It follows a saved step, whose cause has the time `causedAt` and `pastDates`. */
export function placePastDates(record: ActorRecord, lastSeq: number, causedAt: number, pastDates: number): void {
  for (const job of record.jobs) {
    if (job.seq <= lastSeq) continue;
    if (job.kind === "message" && pastDates > 0) job.pastDates = pastDates;
    if (job.kind !== "timer" || job.pastDate === undefined) continue;
    job.pastDates = pastDates + 1;
    const due = Math.max(job.pastDate, Math.ceil(causedAt));
    if (pastDates < maxPastDates && due < job.due) Object.assign(job, { due });
  }
}
