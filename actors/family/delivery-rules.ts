/** The rules for starts and duplicates, which a stored delivery (messages.ts) shares with the dry runs in memory. */
import type { Step } from "../step/step.ts";
import { type ActorRecord, type Child, type JobOf, newRecord } from "../storage/actor-record.ts";
import { type Address, childAddress, parentOf } from "../storage/keys.ts";

type MessageJob = JobOf<"message">;
type Start = Extract<MessageJob["message"], { type: "start" }>;

export function childAt(record: ActorRecord, address: Address, wanted: Address): Child | undefined {
  return record.children.find((child) => childAddress(address, record.life, child) === wanted);
}

/** Returns the record of the child that this message starts, before its first step. */
export function unstartedRecord(life: string, { id, src, fingerprints }: Start): ActorRecord {
  return { ...newRecord(life, id, src), ...(fingerprints && { fingerprints }) };
}

/** Makes the first step of a child. */
export function startChild(step: Step, job: MessageJob, { input }: Start, due: number): Step {
  return step.causedBy(job).begin(step.refs.unpack(input), due);
}

/** Returns the number of the last message that the receiver has taken from this sender, if it remembers one. */
export function lastHeard(receiver: ActorRecord, from: Address, job: MessageJob): number | undefined {
  return isFromChild(from, job)
    ? childAt(receiver, job.to, from)?.heard
    : receiver.heard.find(([sender]) => sender === from)?.[1];
}

/** Whether the receiver has taken this message, which stays in its sender's record for one commit after its delivery. */
export function isDuplicate(receiver: ActorRecord, from: Address, job: MessageJob): boolean {
  const heard = lastHeard(receiver, from, job);
  // A child is forgotten only after its last message.
  return heard === undefined ? isFromChild(from, job) : job.seq <= heard;
}

function isFromChild(from: Address, job: MessageJob): boolean {
  return parentOf(from) === job.to && job.isAfterEnd !== true;
}
