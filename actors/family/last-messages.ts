/**
 * Finds out which messages the last step of an actor has sent. A record of release 0.3 does not say so, and a message
 * that was delivered between the backups of two shards leaves no other trace.
 */
import type { AnyEventObject } from "xstate";
import { activeNodes } from "#common/xstate-internals";
import { isJobFailure, NewerActorError } from "../errors.ts";
import type { Address } from "../storage/keys.ts";
import { hasComputedActions } from "../step/logic.ts";
import type { ActorRecord } from "../storage/actor-record.ts";
import type { Listed, Records } from "../storage/records.ts";
import type { Step } from "../step/step.ts";

export type Open = (address: Address, record: ActorRecord) => Step;

/**
 * Repeats the last step without storing it, and returns the receivers and numbers of its events. The history has no
 * contexts, so it returns none if a guard or `enqueueActions` could have decided otherwise.
 */
export async function lastMessages(
  records: Records,
  open: Open,
  { address, record }: Listed,
): Promise<{ readonly to: Address; readonly seq: number }[]> {
  const [previous, last] = (await records.history(address, record)).slice(-2);
  if (previous === undefined || last?.step !== record.steps || record.jobs.some(({ kind }) => kind === "event"))
    return [];
  try {
    const step = open(address, { ...structuredClone(record), value: previous.value, order: undefined, jobs: [] });
    const event = step.refs.unpack(last.event) as AnyEventObject;
    const before = activeNodes(step.snapshot);
    const { jobs, seq, value } = step.apply(event, last.at).record;
    const choices = [...before, ...activeNodes(step.snapshot)].flatMap((node) => [
      ...(node.transitions.get(event.type) ?? []),
      ...(node.always ?? []),
    ]);
    const isCertain = choices.every(({ guard }) => guard === undefined) && !hasComputedActions(step.machine);
    if (!isCertain || step.record.version !== record.version || JSON.stringify(value) !== JSON.stringify(record.value))
      return [];
    return jobs.flatMap((job) =>
      job.kind === "message" && job.message.type === "event" ? [{ to: job.to, seq: job.seq - seq + record.seq }] : [],
    );
  } catch (error) {
    if (isJobFailure(error) || error instanceof NewerActorError) return [];
    throw error;
  }
}
