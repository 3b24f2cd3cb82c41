/** Remembers which events the attempts of an effect have sent, so that a later attempt leaves them out. */
import { createHash } from "node:crypto";
import { encodeValue } from "#services/rpc/values/values";
import type { Job, Packed } from "../storage/actor-record.ts";
import { salvage } from "../storage/values.ts";

/** A job keeps the fingerprints of this many events of each stream. */
const maxPrints = 1000;
const printLength = 8;
const unknown = "?";

export interface SentEvent {
  /** Names the receiver and the type. */
  readonly stream: string;
  /** The position among the attempt's events of that stream, from 1 on. */
  readonly number: number;
  readonly print: string;
}

export function printOf(event: Packed): string {
  const bytes = encodeValue(salvage(event, Infinity), Infinity);
  return createHash("sha256").update(bytes).digest("base64url").slice(0, printLength);
}

/** Compares an event with the one that was sent at its position. It is "new" if there was none. */
export function compareSent({ sent }: Job, event: SentEvent): "new" | "same" | "differs" | "may differ" {
  const [, count = 0, prints = ""] = sent?.find(([stream]) => stream === event.stream) ?? [];
  if (count < event.number) return "new";
  const earlier = prints.slice((event.number - 1) * printLength, event.number * printLength);
  if (earlier === "" || earlier.startsWith(unknown)) return "may differ";
  return earlier === event.print ? "same" : "differs";
}

export function noteSent(job: Job, { stream, number, print }: SentEvent): void {
  const { sent = [] } = job;
  const earlier = sent.find(([one]) => one === stream)?.[2] ?? "";
  const prints = number > maxPrints ? earlier : earlier.padEnd((number - 1) * printLength, unknown) + print;
  job.sent = [...sent.filter(([one]) => one !== stream), [stream, number, prints]];
}
