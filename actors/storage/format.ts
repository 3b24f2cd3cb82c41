/**
 * Chooses the `format` of a record. A process refuses a higher format than its own, so a record has format 1 for as
 * long as release 0.3 handles it correctly. Both releases then share the actor during a deployment. Likewise, it has
 * format 3 only while release 0.4 would mishandle it, and format 4 only while release 0.5 would.
 */
import { type Address, isColocated } from "./keys.ts";
import type { ActorRecord, Job } from "./actor-record.ts";
import { earliestTimer, nextStepJob, wakeTime } from "./schedule.ts";

export const latestFormat = 4;

/** Returns the time of the wake key in the lane `steps`. In format 1, only the first job of each kind counts. */
export function stepsWakeTime(record: ActorRecord, format = record.format): number | undefined {
  const first = (kind: Job["kind"]): Job | undefined => record.jobs.find((job) => job.kind === kind);
  const jobs =
    format === 1 ? [first("message"), earliestTimer(record, "known"), first("event")] : [nextStepJob(record)];
  let time: number | undefined;
  for (const job of jobs) if (job !== undefined) time = Math.min(time ?? Infinity, wakeTime(job));
  return time;
}

function needsFormat2(job: Job): boolean {
  if (job.kind === "timer") return job.isUnknown === true;
  if (job.kind === "message") return job.isAfterEnd === true || isColocated(job.to) || "error" in job.message;
  // A worker of release 0.3 that lacks the action would let it block the later ones.
  if (job.kind === "action" && job.isOptional === true) return true;
  // Release 0.3 would end the retries of a promise, and would pass the marker of an omitted value to the machine.
  return job.isPartial === true || (job.kind === "promise" && job.failed !== undefined);
}

export function formatOf(address: Address, record: ActorRecord): number {
  // Release 0.5 would not maintain the index. An active actor without a term can get one with its next step.
  if (record.terms !== undefined && (record.terms.length > 0 || record.status === "active")) return 4;
  // Release 0.4 would neither keep to a rate, nor maintain the wake keys of its lane.
  if (record.jobs.some(({ lane }) => lane !== undefined)) return 3;
  const isNew =
    record.hasColocated === true ||
    record.hasForgotten === true ||
    isColocated(address) ||
    record.jobs.some(needsFormat2) ||
    (record.jobs.length > 1 && stepsWakeTime(record, 1) !== stepsWakeTime(record, 2));
  return isNew ? 2 : 1;
}
