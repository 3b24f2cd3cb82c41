/**
 * Reports an actor that keeps returning to a date that has passed. The loop is not slowed down, because it may be
 * correct: its effects can make progress that the context does not show, as those of a batch job do.
 */
import { createHash } from "node:crypto";
import { QuorateError } from "#common/errors";
import { formatArgument } from "#services/rpc/arguments";
import { encodeValue } from "#services/rpc/values/values";
import { dateText } from "./at.ts";
import { nameOf } from "../storage/drops.ts";
import { asNotice, describeActor } from "../errors.ts";
import { type Address, parentOf } from "../storage/keys.ts";
import type { ActorRecord, DateLoop, Job, JobOf } from "../storage/actor-record.ts";

const maxFirings = 10;
/** A record counts the firings of this many timers, and forgets the one that has not fired for longest. */
const maxLoops = 32;

/** Returns undefined for a context that cannot be stored. The commit refuses it, and names its path. */
function contextPrint({ context }: ActorRecord): string | undefined {
  try {
    return createHash("sha256")
      .update(encodeValue([context], Infinity))
      .digest("base64url")
      .slice(0, 12);
  } catch {
    return undefined;
  }
}

function isOf(loop: DateLoop, job: Job, record: ActorRecord): boolean {
  return job.kind === "timer" && job.pastDate === loop.date && nameOf(job, record) === loop.name;
}

/** Starts the count anew, as after an event from outside. */
export function endLoops(record: ActorRecord, hasEnded?: (loop: DateLoop) => boolean): void {
  if (record.loops === undefined) return;
  record.loops = record.loops.filter((loop) => hasEnded?.(loop) === false);
  if (record.loops.length === 0) delete record.loops;
}

/** Counts a timer with a past date, or ends the loops that have not caused this input. It precedes the input's step. */
export function noteInput(record: ActorRecord, address: Address, job: Job, from: Address): void {
  if (job.kind === "timer" && job.pastDate !== undefined) return countFiring(record, job, job.pastDate);
  endLoops(record, (loop) => {
    if (job.kind === "event") return job.isExternal === true;
    // A reply has the time of its cause, unless it has waited for an effect, as that of a child which sends the mail.
    if (job.kind === "message") return job.due !== loop.due && !(loop.hasSent === true && parentOf(from) === address);
    // A loop that waits for another timer in each round has a pace of its own, such as a daily reminder.
    const isInRound = job.seq > loop.seq && !record.jobs.some((other) => isOf(loop, other, record));
    return isInRound && job.due > Math.ceil(record.at);
  });
}

function countFiring(record: ActorRecord, job: JobOf<"timer">, date: number): void {
  const { loops = [], seq } = record;
  const name = nameOf(job, record);
  const print = contextPrint(record) ?? "";
  const former = loops.find((loop) => isOf(loop, job, record));
  const count = former?.print === print ? former.count + 1 : 1;
  const others = loops.filter((loop) => loop !== former && (loop.name !== name || loop.print === print));
  const loop: DateLoop = { name, date, print, count, seq, due: job.due };
  if (former?.isReported === true) loop.isReported = true;
  record.loops = [...others.slice(1 - maxLoops), loop];
}

/** Returns a report for each loop that a timer after `lastSeq` continues, but only once. It follows a saved step. */
export function reportLoops(record: ActorRecord, address: Address, lastSeq: number): QuorateError[] {
  return (record.loops ?? []).flatMap((loop) => {
    const added = record.jobs.filter(({ seq }) => seq > lastSeq);
    if (added.some((job) => job.kind === "message" && parentOf(job.to) === address)) loop.hasSent = true;
    if (loop.isReported === true || loop.count < maxFirings) return [];
    if (!added.some((job) => isOf(loop, job, record)) || loop.print !== contextPrint(record)) return [];
    loop.isReported = true;
    const what = `the timer ${formatArgument(loop.name)} of ${describeActor(address)}`;
    const message = `${what} has fired ${loop.count} times in a row for the past date ${dateText(loop.date)}, with an unchanged context, and goes on. If that is a mistake, move the date or do not return to its state. If not, count the rounds in the context`;
    return asNotice(new QuorateError("CONFIG", message));
  });
}
