/**
 * Finds the promises that the pending steps of a family would stop. The steps are made in memory, because storing
 * them one by one could use up the timeout of a promise that does not depend on them.
 */
import { hasCode, isJobFailure } from "../errors.ts";
import type { Step } from "../step/step.ts";
import { type JobOf, removeJob } from "../storage/actor-record.ts";
import type { Call } from "../storage/call.ts";
import { type Address, childAddress } from "../storage/keys.ts";
import type { Listed } from "../storage/records.ts";
import type { Input } from "../storage/schedule.ts";
import { childAt, isDuplicate, startChild, unstartedRecord } from "./delivery-rules.ts";
import { eventRank, maxReadings, oldestJob, type Pending } from "./family-order.ts";
import { FanOuts, mustPassFanOuts } from "./fan-outs.ts";
import type { Stepper } from "./rehearsal.ts";
import { lineageOf, maxWholeFamily, Relatives } from "./relatives.ts";

/** A forecast ends after this many steps, because its promise waits, and an exchange of messages may be endless. */
const maxSteps: Readonly<Record<Scope, number>> = { near: 100, whole: 1000 };
/** A forecast yields after this long, because those of many families would block the renewal of the worker's session. */
const sliceMs = 5;

interface Forecaster extends Stepper {
  apply(step: Step, job: Input): Step;
}

/** A `near` forecast may leave out fan-outs. A `whole` one reads every member of the family. */
export type Scope = "near" | "whole";

export interface Forecast {
  /** The promises and child machines that would be stopped. */
  readonly stops: ReadonlySet<Address>;
  /** Whether a fan-out was left out, whose steps could prevent a stop. */
  readonly isPartial: boolean;
  /** The time on the monotonic clock at which the forecast was finished. */
  readonly madeAt: number;
}

/** Whether a promise would be stopped, alone or with its actor or an ancestor of that. */
export function isStopped({ stops }: Forecast, { address, record }: Listed, promise: JobOf<"promise">): boolean {
  return lineageOf(childAddress(address, record.life, { seq: promise.child })).some((one) => stops.has(one));
}

/** Looks at the jobs that were due until `time`. Returns undefined if they stop nothing. */
export async function forecast(
  runtime: Forecaster,
  actor: Listed,
  time: number,
  scope: Scope,
  call: Call,
): Promise<Forecast | undefined> {
  const { records } = runtime;
  const { clock } = records;
  const { address, record } = actor;
  const fanOuts = scope === "near" && mustPassFanOuts(record) ? new FanOuts(actor) : undefined;
  const relatives = new Relatives(records, address, record.life, call, record, fanOuts);
  await (scope === "near" ? readNear(relatives, time) : relatives.readInFull());
  const stops = new Set<Address>();
  for (let steps = 1, resumedAt = clock.now(); steps <= maxSteps[scope]; steps += 1) {
    const pending = oldestJob(relatives, { time, rank: eventRank }, clock.wall());
    if (pending === undefined) break;
    try {
      for (const stopped of rehearse(runtime, relatives, pending)) stops.add(stopped);
    } catch (error) {
      // The real step meets the same error, and reports it.
      if (!isJobFailure(error) && !hasCode(error, "ACTOR_MISMATCH", "CORRUPT")) throw error;
    }
    removeJob(pending.record, pending.job);
    if (clock.now() - resumedAt < sliceMs) continue;
    await new Promise<void>((resolve) => clock.defer(resolve));
    resumedAt = clock.now();
  }
  return stops.size === 0 ? undefined : { stops, isPartial: fanOuts?.isEmpty === false, madeAt: clock.now() };
}

/**
 * A message can move from an unread member to its parent, which was read before, so two readings must agree. One is
 * enough if only the root has children, because a claim reads the root again, and in a large family, where it is slow.
 */
async function readNear(relatives: Relatives, time: number): Promise<void> {
  const { members } = relatives;
  for (let readings = 0; readings < maxReadings; readings += 1) {
    const isUnchanged = await relatives.readAll(
      { start: 0, end: time + 1 },
      members.size === 0 ? undefined : [...members.keys()],
    );
    if (isUnchanged || members.size > maxWholeFamily || [...members.values()].every(({ src }) => src.length <= 1))
      break;
  }
}

/** Applies a job to the records of the relatives, and returns the children that its step stops. */
function rehearse(runtime: Forecaster, { members }: Relatives, { address, record, job }: Pending): Address[] {
  if (job.kind !== "message") return stoppedBy(runtime.open(address, record), (step) => runtime.apply(step, job));
  const { to, message, due } = job;
  const receiver = members.get(to);
  if (message.type === "start" && receiver === undefined && message.error === undefined)
    members.set(to, startChild(runtime.open(to, unstartedRecord(record.life, message)), job, message, due).record);
  if (message.type === "stop") members.delete(to);
  if (message.type === "start" || message.type === "stop" || receiver?.status !== "active") return [];
  if (isDuplicate(receiver, address, job)) return [];
  return stoppedBy(runtime.open(to, receiver), (step) =>
    message.type === "end"
      ? step.causedBy(job).endChild(childAt(receiver, to, address)?.seq ?? 0, message, due)
      : step.receive(job, message.event, due, address),
  );
}

function stoppedBy(step: Step, make: (step: Step) => unknown): Address[] {
  const { address, record } = step;
  const running = record.children.filter(({ state }) => state === "running");
  make(step);
  return running.filter(({ state }) => state !== "running").map((child) => childAddress(address, record.life, child));
}
