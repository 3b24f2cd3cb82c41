/**
 * Finds the `after` timers whose date a step or `migrate` has moved. Such a timer keeps its deadline, as in XState.
 * A date is judged only if its function repeats the known result, so one that depends on the event or on chance raises
 * no false alarm.
 */
import type { AnyMachineSnapshot } from "xstate";
import { QuorateError } from "#common/errors";
import { activeNodes } from "#common/xstate-internals";
import { formatArgument } from "#services/rpc/arguments";
import { delayNamed } from "./adapt-timers.ts";
import { type ComputedDate, dateText, isDated, stepTime } from "./at.ts";
import { asNotice, describeActor } from "../errors.ts";
import { type Address, latestTime } from "../storage/keys.ts";
import type { ActorRecord, JobOf } from "../storage/actor-record.ts";
import type { Refs } from "./refs.ts";
import { withStepTime } from "./step-time.ts";

/** The event that entered a state is not stored, so a date is computed again with this one. */
const checkEvent = { type: "quorate.check" };

interface DatedTimer {
  readonly job: JobOf<"timer">;
  readonly delay: (args: object) => number;
  readonly name: unknown;
  readonly state: string;
}

/** The times of the step that has set a timer. */
interface Times {
  readonly setAt: number;
  readonly causedAt: number;
}

/** Returns the deadline that a timer would have with this context, or null if the date is invalid. */
type Deadline = (context: unknown) => number | null;

function datedTimers({ jobs }: ActorRecord, snapshot: AnyMachineSnapshot): DatedTimer[] {
  const found: DatedTimer[] = [];
  if (!jobs.some(({ kind }) => kind === "timer")) return found;
  for (const node of activeNodes(snapshot))
    for (const { eventType, delay: name } of node.after) {
      const delay = delayNamed(snapshot.machine, name);
      const job = isDated(delay) ? jobs.find((one) => one.kind === "timer" && one.id === eventType) : undefined;
      if (job?.kind === "timer") found.push({ job, delay: delay as DatedTimer["delay"], name, state: node.id });
    }
  return found;
}

export class MovedDates {
  readonly #record: ActorRecord;
  readonly #refs: Refs;
  readonly #lastSeq: number;
  readonly #judged = new Map<JobOf<"timer">, Deadline>();

  /** Looks at the actor before its step, which may change the context in place. A new actor has no snapshot. */
  constructor(record: ActorRecord, refs: Refs, before: AnyMachineSnapshot | undefined) {
    this.#record = record;
    this.#refs = refs;
    this.#lastSeq = record.seq;
    if (before === undefined) return;
    for (const { job, delay } of datedTimers(record, before)) {
      // The time of entry is unknown for a timer from a migration or an earlier release. The last step is the best guess.
      const setAt = (job.setAt ??= record.at);
      const deadline = deadlineOf(refs, delay, checkEvent, { setAt, causedAt: job.causedAt ?? setAt });
      if (deadline(before.context) === lastDateOf(job)) this.#judged.set(job, deadline);
    }
  }

  /** Returns a report for each date that the step has moved, and notes it in the timer, so that it is reported once. */
  find(address: Address, after: AnyMachineSnapshot, times: Times, computed: readonly ComputedDate[]): QuorateError[] {
    return datedTimers(this.#record, after).flatMap((timer) => {
      const { job, delay } = timer;
      const isNew = job.seq > this.#lastSeq;
      if (isNew) job.setAt = times.setAt;
      if (isNew && times.causedAt !== times.setAt) job.causedAt = times.causedAt;
      const date = isNew ? this.#dateOfNew(job, delay, after, times, computed) : this.#judged.get(job)?.(after.context);
      return date === undefined ? [] : noteMove(address, timer, date);
    });
  }

  /** The step that enters a state can move its date too, as in the entry action of a substate. */
  #dateOfNew(
    job: JobOf<"timer">,
    delay: DatedTimer["delay"],
    { context }: AnyMachineSnapshot,
    times: Times,
    computed: readonly ComputedDate[],
  ): number | null | undefined {
    const entry = computed.findLast((one) => one.delay === delay);
    if (entry === undefined || entry.context === context) return undefined;
    const deadline = deadlineOf(this.#refs, delay, entry.event, times);
    const date = deadline(context);
    return deadline(entry.context) === lastDateOf(job) ? date : undefined;
  }
}

/**
 * Looks at an actor before `migrate`, which may change the context in place. The returned function takes the migrated
 * snapshot, and reports like `MovedDates.find`.
 */
export function watchMigration(
  address: Address,
  record: ActorRecord,
  refs: Refs,
): (after: AnyMachineSnapshot) => QuorateError[] {
  const dues = new Map(record.jobs.filter(({ kind }) => kind === "timer").map((job) => [job, job.due]));
  const before = dues.size === 0 ? undefined : structuredClone(record.context);
  return (after) =>
    datedTimers(record, after).flatMap((timer) => {
      const { job, delay } = timer;
      // A timer that the new machine has added or replaced has its date from the migrated context.
      if (dues.get(job) !== job.due) return [];
      const { setAt = record.at, causedAt = setAt } = job;
      const deadline = deadlineOf(refs, delay, checkEvent, { setAt, causedAt });
      const date = deadline(after.context);
      const former = deadline(refs.unpack(before));
      if (date === former) return [];
      // After a field was renamed, the function cannot repeat the known date. It must then need only the context.
      const ofContext = deadlineOf(refs, delay, undefined, { setAt: 0, causedAt: 0 });
      const isCertain = former === lastDateOf(job) || (date !== null && date === ofContext(after.context));
      return isCertain ? noteMove(address, timer, date) : [];
    });
}

function noteMove(address: Address, { job, name, state }: DatedTimer, date: number | null): QuorateError[] {
  if (date === lastDateOf(job)) return [];
  job.movedTo = date;
  if (date === (job.pastDate ?? job.due)) return [];
  const what = `the date ${formatArgument(name)} of the state ${formatArgument(state)}`;
  const message = `${describeActor(address)} has moved ${what} to ${date === null ? "no valid time" : dateText(date)}, but its timer still fires at ${dateText(job.due)}: enter the state again with reenter: true`;
  return [asNotice(new QuorateError("CONFIG", message))];
}

function deadlineOf({ self }: Refs, delay: DatedTimer["delay"], event: unknown, { setAt, causedAt }: Times): Deadline {
  const args = { event, self, system: { [stepTime]: setAt } };
  return (context) => {
    try {
      return Math.min(Math.ceil(setAt + withStepTime(setAt, () => delay({ ...args, context }), causedAt)), latestTime);
    } catch {
      // XState would not call the function here, so its error must not fail the step.
      return null;
    }
  };
}

function lastDateOf({ movedTo, pastDate, due }: JobOf<"timer">): number | null {
  return movedTo === undefined ? (pastDate ?? due) : movedTo;
}
