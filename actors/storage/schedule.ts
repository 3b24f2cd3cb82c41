/** Decides which job of an actor is next, and which jobs wait for others. All functions only read the record. */
import type { Address, Keys } from "./keys.ts";
import type { ActorRecord, Job, JobOf } from "./actor-record.ts";

export type StepJob = JobOf<"message" | "timer" | "event">;
export type EffectJob = JobOf<"action" | "promise">;
/** A job that causes a step of its own actor. A promise is one if its outcome is stored. */
export type Input = JobOf<"timer" | "event" | "promise">;

export function wakeTime(job: Job): number {
  return job.failure?.retryAt ?? job.due;
}

/** A promise that has ended needs no turn for its step, so it leaves the lane of its rate. */
export function wakeKeyOf(keys: Keys, address: Address, job: EffectJob): string {
  const lane = job.kind === "promise" && job.outcome !== undefined ? undefined : job.lane;
  return keys.wake(lane ?? "effects", wakeTime(job), address, job.seq);
}

/** Returns the time that orders an input among the others. */
export function timeOf(job: Job): number {
  return job.kind === "promise" ? (job.endedAt ?? job.due) : job.due;
}

export function earliestTimer({ jobs }: ActorRecord, which: "known" | "unknown"): JobOf<"timer"> | undefined {
  let first: JobOf<"timer"> | undefined;
  for (const job of jobs)
    if (
      job.kind === "timer" &&
      (job.isUnknown === true) === (which === "unknown") &&
      job.due < (first?.due ?? Infinity)
    )
      first = job;
  return first;
}

const isWaitingEvent = (job: Job): job is JobOf<"event"> => job.kind === "event" && job.isSetAside === undefined;
const isResult = (job: Job): job is JobOf<"promise"> => job.kind === "promise" && job.outcome !== undefined;

/** Returns the oldest stored event that was not set aside. */
export function waitingEvent({ jobs }: ActorRecord): JobOf<"event"> | undefined {
  return jobs.find(isWaitingEvent);
}

/** Returns the next timer, unless it waits for a failing result that the actor had before its deadline. */
function nextTimer(record: ActorRecord): JobOf<"timer"> | undefined {
  const timer = earliestTimer(record, "known");
  if (timer === undefined) return undefined;
  return record.jobs.some((job) => isResult(job) && job.failure !== undefined && timeOf(job) < timer.due)
    ? undefined
    : timer;
}

/** Returns the first of the inputs that the actor has until `time`. A timer never overtakes an event or a result. */
export function firstInput(record: ActorRecord, time: number, now: number): Input | undefined {
  const timer = nextTimer(record);
  const isOverdue = timer !== undefined && timer.due <= Math.min(time, now);
  const limit = isOverdue ? timer.due - 1 : Math.ceil(time);
  // A time in the future comes from a fast clock. It counts as earlier if that error exceeds the timer's delay.
  const isEarlier = (job: Job): boolean => timeOf(job) <= limit || (isOverdue && timeOf(job) - now > now - limit);
  const event = record.jobs.some((job) => isWaitingEvent(job) && isEarlier(job)) ? waitingEvent(record) : undefined;
  const result = record.jobs.find(
    (job): job is JobOf<"promise"> => isResult(job) && job.failure === undefined && isEarlier(job),
  );
  if (result !== undefined && (event === undefined || timeOf(result) < event.due)) return result;
  return event ?? (isOverdue ? timer : undefined);
}

/** Returns the waiting messages with a number above `lastSeq`, oldest first. */
export function messagesOf({ jobs }: ActorRecord, lastSeq = 0): JobOf<"message">[] {
  return jobs.filter((job): job is JobOf<"message"> => job.kind === "message" && job.seq > lastSeq);
}

/** Returns the oldest message for a receiver, which its other messages wait for. */
export function firstMessageTo({ jobs }: ActorRecord, to: Address): JobOf<"message"> | undefined {
  return jobs.find((job): job is JobOf<"message"> => job.kind === "message" && job.to === to);
}

/** Returns the jobs of the lane `steps` that wait for no other. A failing message holds back only its own receiver's. */
function stepJobs(record: ActorRecord): StepJob[] {
  const found: StepJob[] = [];
  let blocked: Set<Address> | undefined;
  for (const job of record.jobs) {
    if (job.kind !== "message" || blocked?.has(job.to) === true) continue;
    found.push(job);
    if (job.failure === undefined) break;
    (blocked ??= new Set()).add(job.to);
  }
  for (const job of [nextTimer(record), waitingEvent(record)]) if (job !== undefined) found.push(job);
  for (const job of record.jobs) if (job.kind === "event" && job.isSetAside === true) found.push(job);
  return found;
}

/** Returns the next job of the lane `steps`. At equal times a message is first, as XState delivers it at once. */
export function nextStepJob(record: ActorRecord): StepJob | undefined {
  let next: StepJob | undefined;
  for (const job of stepJobs(record)) if (next === undefined || wakeTime(job) < wakeTime(next)) next = job;
  return next;
}

/** Returns an event or a message that can be done at once, whatever its time says. */
export function immediateJob(record: ActorRecord): StepJob | undefined {
  return stepJobs(record).find(({ kind, failure }) => kind !== "timer" && failure === undefined);
}

/** Returns the next job that is due at `until`, or whose sender's clock is ahead of `now`. */
export function dueStepJob(record: ActorRecord, until: number, now: number): StepJob | undefined {
  const next = nextStepJob(record);
  if (next === undefined || wakeTime(next) <= until) return next;
  const immediate = immediateJob(record);
  return immediate !== undefined && immediate.due > now ? immediate : undefined;
}

/** Returns the effects that may run side by side: all promises, and the oldest action. */
export function runnableEffects({ jobs }: ActorRecord): EffectJob[] {
  const action = jobs.find(({ kind }) => kind === "action");
  return jobs.filter((job): job is EffectJob => job.kind === "promise" || job === action);
}

/** Returns the time of the wake key in the lane `steps`. In format 1, only the first job of each kind counts. */
export function stepsWakeTime(record: ActorRecord): number | undefined {
  const first = (kind: Job["kind"]): Job | undefined => record.jobs.find((job) => job.kind === kind);
  const jobs =
    record.format === 1 ? [first("message"), earliestTimer(record, "known"), first("event")] : [nextStepJob(record)];
  let time: number | undefined;
  for (const job of jobs) if (job !== undefined) time = Math.min(time ?? Infinity, wakeTime(job));
  return time;
}
