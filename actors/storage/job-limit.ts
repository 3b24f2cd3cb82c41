/** Limits the pending jobs of an actor. */
import { invalid } from "#services/rpc/arguments";
import { BacklogError, describeActor } from "../errors.ts";
import type { Address } from "./keys.ts";
import { type ActorRecord, type Job, maxJobs } from "./actor-record.ts";

/** The messages that end actors do not count, so that an actor at the limit can still finish. */
export function countJobs({ jobs }: ActorRecord, except?: Job["kind"]): number {
  const isEnding = (job: Job): boolean => job.kind === "message" && ["stop", "end"].includes(job.message.type);
  return jobs.filter((job) => job.kind !== except && !isEnding(job)).length;
}

/** @throws QuorateError INVALID_ARGUMENT if a change has taken the actor's jobs past their limit (A10). */
export function checkJobs(address: Address, record: ActorRecord, before: number, except?: Job["kind"]): void {
  if (record.jobs.length <= maxJobs || countJobs(record, except) <= Math.max(maxJobs, before)) return;
  const added = countJobs(record, except) - before;
  const advice =
    added > before
      ? `this step alone starts ${added} children, timers, messages and effects, so start them in batches`
      : `it has ${before} already, which wait for their time, for a worker or for a failing job`;
  const message = `${describeActor(address)} would pass the limit of ${maxJobs} pending jobs: ${advice}`;
  const actions = record.jobs.slice(0, -added).filter(({ kind }) => kind === "action").length;
  throw countJobs(record, except) - actions <= maxJobs ? new BacklogError(message) : invalid(message);
}
