/** The changes of an actor that need no machine, so that the command line can make them too. */
import type { AnyEventObject } from "xstate";
import { formatArgument, invalid } from "#services/rpc/arguments";
import type { Atomic } from "#services/types/public-types";
import { Call } from "./call.ts";
import { actorFinished, noSuchActor } from "./errors.ts";
import { type Address, escapeName } from "./keys.ts";
import { type ActorRecord, addJob, endActor, type Job, removeJob, unlessExpired } from "./record.ts";
import type { Records } from "./records.ts";
import { checkJobs, countJobs } from "./step.ts";
import { pack } from "./values.ts";

const maxIdBytes = 256;
const maxNameBytes = 64;
const maxOnceLength = 256;
const receiptTtlMs = 24 * 3600 * 1000;

function checkText(what: string, text: unknown, maxBytes: number): asserts text is string {
  if (typeof text !== "string" || text === "" || Buffer.byteLength(text) > maxBytes)
    throw invalid(`${what} must be a string of 1 to ${maxBytes} bytes of UTF-8, not ${formatArgument(text)}`);
}

/** @throws QuorateError INVALID_ARGUMENT */
export function checkedAddress(id: unknown): Address {
  checkText("the id of an actor", id, maxIdBytes);
  return escapeName(id);
}

export function checkKindName(name: unknown): asserts name is string {
  checkText("the name of a kind of actor", name, maxNameBytes);
}

export function checkEvent(event: unknown): asserts event is AnyEventObject {
  const type: unknown = typeof event === "object" ? (event as AnyEventObject | null)?.type : undefined;
  if (type === "") throw invalid("the type of an event cannot be empty");
  if (typeof type !== "string")
    throw invalid(`an event is an object with a type, such as { type: "PAY" }, not ${formatArgument(event)}`);
  // Such an event could fire a timer early, or stand in for the result of a promise.
  if (type === "*" || type.startsWith("xstate.")) throw invalid(`the type ${formatArgument(type)} is XState's own`);
}

export function checkOnce(once: unknown): asserts once is string | undefined {
  if (once !== undefined && (typeof once !== "string" || once === "" || once.length > maxOnceLength))
    throw invalid(`once must be a string of 1 to ${maxOnceLength} characters, not ${formatArgument(once)}`);
}

/** The receipt of an idempotency key. Read it after the actor: the actor's version then guards its absence too. */
export class Receipt {
  readonly #records: Records;
  readonly #key: string;

  constructor(records: Records, address: Address, once: string) {
    this.#records = records;
    this.#key = records.keys.receipt(address, once);
  }

  async exists(call: Call): Promise<boolean> {
    return (await this.#records.store.get(this.#key, call.next())) !== undefined;
  }

  readonly write = (commit: Atomic): void => void commit.put(this.#key, null, { ttlMs: receiptTtlMs });
}

/** @throws QuorateError NO_SUCH_ACTOR */
export function existing(records: Records, address: Address, record: ActorRecord | undefined): ActorRecord {
  const kept = unlessExpired(record, records.clock.wall());
  if (kept === undefined) throw noSuchActor(address);
  return kept;
}

/**
 * Stores an event as a job, which a worker applies.
 * @param life refuses an actor that has taken the id since.
 * @returns false if `once` was used before.
 * @throws QuorateError NO_SUCH_ACTOR, ACTOR_FINISHED.
 */
export async function post(
  records: Records,
  address: Address,
  event: unknown,
  call: Call,
  { once, life }: { readonly once?: string | undefined; readonly life?: string },
): Promise<boolean> {
  checkEvent(event);
  checkOnce(once);
  const receipt = once === undefined ? undefined : new Receipt(records, address, once);
  let isNew = true;
  await records.update(address, call, async (stored) => {
    isNew = (await receipt?.exists(call)) !== true;
    if (!isNew) return undefined;
    const record = existing(records, address, life === undefined || stored?.life === life ? stored : undefined);
    if (record.status !== "active") throw actorFinished(address, record);
    const before = countJobs(record);
    addJob(record, records.clock.wall(), { kind: "event", event: pack(event) });
    checkJobs(address, record, before);
    return { record, also: receipt?.write };
  });
  return isNew;
}

/**
 * Makes the failing jobs of an actor due at once, or drops them.
 * @param seq selects one job.
 * @returns the jobs that were failing.
 */
export async function resolveFailing(
  records: Records,
  address: Address,
  how: "retry" | "skip",
  call: Call,
  seq?: number,
): Promise<Job[]> {
  let failing: Job[] = [];
  await records.update(address, call, (stored) => {
    const record = existing(records, address, stored);
    failing = record.jobs.filter((job) => job.failure !== undefined && (seq === undefined || job.seq === seq));
    for (const job of failing) {
      if (how === "skip") removeJob(record, job);
      else if (job.failure !== undefined) job.failure.retryAt = Math.min(job.failure.retryAt, records.clock.wall());
    }
    return failing.length === 0 ? undefined : { record };
  });
  return failing;
}

export async function erase(records: Records, address: Address, life: string, call: Call): Promise<void> {
  await records.update(address, call, (record) => (record?.life === life ? { record: null } : undefined));
}

/**
 * Deletes an actor with its jobs, its history and its descendants. No commit spans two actors, so it first stops an
 * actor that has children. If this process then dies, workers stop the children, and all of them expire.
 * @returns whether the actor existed.
 */
export async function deleteActor(records: Records, address: Address, call: Call): Promise<boolean> {
  let existed = false;
  const stopped = await records.update(address, call, (record) => {
    if (record === undefined) return undefined;
    existed = unlessExpired(record, records.clock.wall()) !== undefined;
    if (record.seq === 0) return { record: null };
    record.jobs = record.jobs.filter((job) => job.kind === "message" && job.message.type === "stop");
    if (record.status === "active")
      endActor(record, address, { status: "stopped", value: undefined }, records.clock.wall());
    return { record };
  });
  if (stopped === undefined) return existed;
  const prefix = records.keys.descendants(address, stopped.life);
  // A child can start another one until it is deleted itself.
  for (let isEmpty = false; !isEmpty;) {
    isEmpty = true;
    for await (const child of records.list(prefix)) {
      isEmpty = false;
      await erase(records, child.address, stopped.life, call.hasTimeout ? call : new Call(records.clock, call.next()));
    }
  }
  await erase(records, address, stopped.life, call);
  return existed;
}
