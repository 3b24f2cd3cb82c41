/**
 * The stored form of an actor, and the changes of it that need no machine. The form is a released format: add fields,
 * but do not rename or remove any.
 */
import { type Address, childAddress, latestTime, parentOf } from "./keys.ts";

export const format = 1;
/** The number of steps that an actor's history keeps. */
export const historyLength = 100;
/** With this many jobs and a full history, one commit can still delete the actor. */
export const maxJobs = 800;
/** A finished child outlasts every call that could still deliver its start again, which would revive it. */
const minChildKeepMs = 120_000;
const minBackoffMs = 250;
const maxBackoffMs = 30_000;
const maxFailureLength = 500;

/** A value of the user, with its errors and references replaced as values.ts describes. */
export type Packed = unknown;
export type StateValue = string | { readonly [key: string]: StateValue };
export type Status = "active" | "done" | "error" | "stopped";

/** How a promise or a child machine has ended. `value` is its output or its error. */
export interface Outcome {
  readonly status: Exclude<Status, "active">;
  readonly value: Packed;
}

export type Message =
  | { readonly type: "start"; readonly src: readonly string[]; readonly id: string; readonly input: Packed }
  | { readonly type: "event"; readonly event: Packed }
  | { readonly type: "stop" }
  /** This is the last message of a child to its parent. */
  | ({ readonly type: "end" } & Outcome);

type JobBody =
  /** `to` is absent if the actor sends the event to itself. */
  | { readonly kind: "timer"; id?: string | undefined; event: Packed; readonly to?: Address | undefined }
  /** A sender without the machine has stored this event. */
  | { readonly kind: "event"; readonly event: Packed }
  | { readonly kind: "message"; readonly to: Address; readonly message: Message }
  /** Its `ActionPayload` has a key of its own, so that waiting actions do not enlarge each step. */
  | { readonly kind: "action"; readonly name: string }
  /** `outcome` is stored only if the worker that has it cannot make the step that takes it. */
  | { readonly kind: "promise"; readonly child: number; readonly input: Packed; outcome?: Outcome };

export type Job = JobBody & {
  readonly seq: number;
  /** The deadline of a timer. For other jobs, the time of their cause. */
  readonly due: number;
  /** How often a worker has started this effect. */
  attempts?: number;
  failure?: { readonly message: string; readonly count: number; retryAt: number };
};
export type JobOf<Kind extends Job["kind"]> = Extract<Job, { readonly kind: Kind }>;

export interface ActionPayload {
  readonly version: number;
  readonly value: StateValue;
  readonly context: Packed;
  readonly event: Packed;
  readonly params: Packed;
}

/** An invoked or spawned actor. It is listed while the snapshot names it, or until it has ended. */
export interface Child {
  readonly seq: number;
  id: string;
  src: string;
  readonly isMachine: boolean;
  /** Its name in the snapshot's `children`. */
  key?: string | undefined;
  isInvoked: boolean;
  state: "running" | "stopping" | "ended";
  /** The number of the last message that was taken from it. */
  heard: number;
}

export interface ActorRecord {
  readonly format: number;
  /** A random name that an actor shares with its descendants. It differs each time that an id is used. */
  readonly life: string;
  /** The id that XState knows the actor by. */
  readonly id: string;
  /** The names of the child machines that lead from the kind's machine to this actor's. */
  readonly src: readonly string[];
  version: number;
  keepMs: number;
  /** The number of commits. */
  rev: number;
  /** The last commit of each recent writer, as writer, its number for the commit, and `rev`. Oldest first. */
  writers: (readonly [string, number, number])[];
  steps: number;
  /** The time of the last step. */
  at: number;
  /** The last number that was given to a job or a child. */
  seq: number;
  status: Status;
  value: StateValue;
  context: Packed;
  /** The output or the error of a finished actor. */
  result?: Packed;
  /** The states that each history state remembers, by their ids. */
  remembered: (readonly [string, readonly string[]])[];
  /** The ids of the active states. Their order decides between the transitions of parallel states. */
  order?: readonly string[] | undefined;
  /** The `after` timers of active states that have fired. */
  spent: string[];
  children: Child[];
  /** The number of the last message that was taken from each sender other than a child. */
  heard: [Address, number][];
  jobs: Job[];
  expiresAt?: number;
}

export interface HistoryRecord {
  readonly life: string;
  readonly step: number;
  readonly at: number;
  readonly event: Packed;
  readonly value: StateValue;
}

export function newRecord(life: string, id: string, src: readonly string[]): ActorRecord {
  const counts = { version: 0, keepMs: 0, rev: 0, steps: 0, at: 0, seq: 0 };
  const lists = { writers: [], remembered: [], spent: [], children: [], heard: [], jobs: [] };
  return { format, life, id, src, status: "active", value: {}, context: undefined, ...counts, ...lists };
}

export function addJob(record: ActorRecord, due: number, body: JobBody): number {
  record.seq += 1;
  record.jobs.push({ ...body, seq: record.seq, due: Math.min(Math.ceil(due), latestTime) });
  return record.seq;
}

export function removeJob(record: ActorRecord, job: Job): void {
  record.jobs = record.jobs.filter(({ seq }) => seq !== job.seq);
  if (job.kind === "timer" && isAfterTimer(job.id)) record.spent.push(job.id);
}

/** XState gives the timer of an `after` the type of its event as its id. */
export function isAfterTimer(id: string | undefined): id is string {
  return id?.startsWith("xstate.after.") === true;
}

export function markFailing(job: Job, message: string, now: number): void {
  const count = (job.failure?.count ?? 0) + 1;
  const retryAt = now + Math.min(maxBackoffMs, minBackoffMs * 2 ** (count - 1));
  job.failure = { message: message.slice(0, maxFailureLength).toWellFormed(), count, retryAt };
}

export function wakeTime(job: Job): number {
  return job.failure?.retryAt ?? job.due;
}

/** Returns the job that all others of its kind wait for: the earliest timer, or else the oldest job. */
export function firstJob<Kind extends Job["kind"]>(record: ActorRecord, kind: Kind): JobOf<Kind> | undefined {
  let first: Job | undefined;
  for (const job of record.jobs)
    if (job.kind === kind && (first === undefined || (kind === "timer" && job.due < first.due))) first = job;
  return first as JobOf<Kind> | undefined;
}

/** Returns the oldest stored event. A failing one holds back only the stored events behind it (A5). */
export function waitingEvent(record: ActorRecord): JobOf<"event"> | undefined {
  const job = firstJob(record, "event");
  return job?.failure === undefined ? job : undefined;
}

export type StepJob = JobOf<"message" | "timer" | "event">;

/** Returns the next job of the lane `steps`. At equal times a message is first, as XState delivers it at once. */
export function nextStepJob(record: ActorRecord): StepJob | undefined {
  let next: StepJob | undefined;
  for (const job of [firstJob(record, "message"), firstJob(record, "timer"), firstJob(record, "event")])
    if (job !== undefined && (next === undefined || wakeTime(job) < wakeTime(next))) next = job;
  return next;
}

export type EffectJob = JobOf<"action" | "promise">;

/** Returns the effects that may run side by side: all promises, and the oldest action. */
export function runnableEffects(record: ActorRecord): EffectJob[] {
  const action = firstJob(record, "action");
  return record.jobs.filter((job): job is EffectJob => job.kind === "promise" || job === action);
}

export function stopChild(record: ActorRecord, address: Address, child: Child, at: number): void {
  if (child.state !== "running") return;
  child.state = child.isMachine ? "stopping" : "ended";
  const to = childAddress(address, record.life, child.seq);
  if (child.isMachine) addJob(record, at, { kind: "message", to, message: { type: "stop" } });
  else record.jobs = record.jobs.filter((job) => job.kind !== "promise" || job.child !== child.seq);
}

/** Ends an actor: it cancels its timers, stops its children and tells its parent. Its named actions still run. */
export function endActor(record: ActorRecord, address: Address, outcome: Outcome, at: number): void {
  record.status = outcome.status;
  record.result = outcome.value;
  record.jobs = record.jobs.filter(({ kind }) => kind !== "timer" && kind !== "event");
  for (const child of record.children) stopChild(record, address, child, at);
  const to = parentOf(address);
  if (to !== undefined) addJob(record, at, { kind: "message", to, message: { type: "end", ...outcome } });
}

/** Starts `keepMs` if the actor has finished and has no job left (A10). */
export function startExpiry(record: ActorRecord, now: number): void {
  if (record.status === "active" || record.jobs.length > 0) return;
  const keepMs = record.src.length === 0 ? record.keepMs : Math.max(record.keepMs, minChildKeepMs);
  record.expiresAt ??= Math.min(Math.ceil(now + keepMs), latestTime);
}

/** An expired actor counts as absent, even before a worker has deleted it. */
export function unlessExpired(record: ActorRecord | undefined, now: number): ActorRecord | undefined {
  return record?.expiresAt !== undefined && record.expiresAt <= now ? undefined : record;
}

/** Returns the paths of all active states, such as `paid` and `paid.packing`. */
export function statePaths(value: StateValue, prefix = ""): string[] {
  if (typeof value === "string") return [prefix + value];
  return Object.entries(value).flatMap(([key, inner]) => [prefix + key, ...statePaths(inner, `${prefix}${key}.`)]);
}

/** Names the innermost active states for people. */
export function stateText(value: StateValue): string {
  if (typeof value === "string") return value;
  const leaves = (inner: StateValue): string[] =>
    typeof inner === "string"
      ? [inner]
      : Object.entries(inner).flatMap(([key, below]) => {
          const found = leaves(below);
          return found.length === 0 ? [key] : found.map((leaf) => `${key}.${leaf}`);
        });
  return leaves(value).join(", ");
}
