/**
 * Slows down an actor that keeps returning to a date that has passed. Its timer gets a later deadline and no failure, so
 * it blocks no input, and earlier releases keep to the pause too.
 */
import { createHash } from "node:crypto";
import { QuorateError } from "#common/errors";
import { formatArgument } from "#services/rpc/arguments";
import { encodeValue } from "#services/rpc/values/values";
import { dateText } from "./at.ts";
import { nameOf } from "../storage/drops.ts";
import { describeActor } from "../errors.ts";
import { type Address, parentOf } from "../storage/keys.ts";
import { type ActorRecord, type DateLoop, type Job, type JobOf, pauseAfter } from "../storage/actor-record.ts";

const maxFirings = 10;
const backoff = { delayMs: 1000, maxDelayMs: 3_600_000 };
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
  const [name, print] = [nameOf(job, record), contextPrint(record) ?? ""];
  const former = loops.find((loop) => isOf(loop, job, record));
  const count = former?.print === print ? former.count + 1 : 1;
  const others = loops.filter((loop) => loop !== former && (loop.name !== name || loop.print === print));
  record.loops = [...others.slice(1 - maxLoops), { name, date, print, count, seq, due: job.due }];
}

/** Delays the timers after `lastSeq` that continue a loop, and returns a report for each. It follows a saved step. */
export function slowLoops(record: ActorRecord, address: Address, lastSeq: number): QuorateError[] {
  return (record.loops ?? []).flatMap((loop) => {
    const added = record.jobs.filter(({ seq }) => seq > lastSeq);
    if (added.some((job) => job.kind === "message" && parentOf(job.to) === address)) loop.hasSent = true;
    const timers = added.filter((job) => isOf(loop, job, record));
    if (timers.length === 0 || loop.count < maxFirings || loop.print !== contextPrint(record)) return [];
    const pauseMs = pauseAfter(loop.count - maxFirings + 1, backoff);
    for (const timer of timers) Object.assign(timer, { due: Math.ceil(record.at) + pauseMs });
    const what = `the timer ${formatArgument(loop.name)} of ${describeActor(address)}`;
    const message = `${what} has fired ${loop.count} times in a row for the past date ${dateText(loop.date)}, with an unchanged context, so it now waits ${pauseMs} ms: move the date, or do not return to its state`;
    return new QuorateError("CONFIG", message);
  });
}
