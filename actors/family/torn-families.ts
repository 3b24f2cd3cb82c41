/**
 * Finds torn families: a parent and a child whose records are from different times. That happens to the families that
 * release 0.3 has spread over the shards of a keyspace, because a backup reads each shard at its own time.
 */
import { QuorateError } from "#common/errors";
import { formatArgument } from "#services/rpc/arguments";
import { Call, workerTimeoutMs } from "../storage/call.ts";
import { asNotice, describeActor } from "../errors.ts";
import { type Address, childAddress, isColocated, parentOf } from "../storage/keys.ts";
import { lastMessages, type Open } from "./last-messages.ts";
import { type ActorRecord, type Child, type Message, shortened } from "../storage/actor-record.ts";
import type { Change, Listed, Records } from "../storage/records.ts";
import type { Surroundings } from "../step/step.ts";

/** A worker's search ends after this many records in a row without a spread family. */
const maxWholeInARow = 10_000;
const checkedAtOnce = 32;

type Reporting = Pick<Surroundings, "report">;

export function tornError(address: Address, why: string): QuorateError {
  const message = `the family of ${describeActor(address)} is torn, as by a restore of shards from different times`;
  return new QuorateError("ACTOR_FAILED", `${message}: ${why}`);
}

export function markTorn(runtime: Reporting, address: Address, record: ActorRecord, why: string): Change {
  const error = tornError(address, why);
  record.alert = shortened(error.message);
  return { record, committed: () => runtime.report(asNotice(error), address) };
}

function isSending({ jobs }: ActorRecord, to: Address, type: Message["type"]): boolean {
  return jobs.some((job) => job.kind === "message" && job.to === to && job.message.type === type);
}

export function spreadChildren({ children, status }: ActorRecord): Child[] {
  return status === "active"
    ? children.filter((one) => one.isMachine && one.isColocated !== true && one.state === "running")
    : [];
}

function isSpreadChild({ address, record }: Listed): boolean {
  return record.status === "active" && record.src.length > 0 && !isColocated(address);
}

/** Returns the contradiction between an actor and its relatives. It counts only if the actor has not changed meanwhile. */
async function contradiction(records: Records, open: Open, { address, record }: Listed): Promise<string | undefined> {
  const read = (other: Address) => records.read(other, new Call(records.clock, { timeoutMs: workerTimeoutMs }));
  const relatives = new Map<Address, { readonly stored: ActorRecord; readonly heard: number }>();
  for (const child of spreadChildren(record)) {
    const at = childAddress(address, record.life, child);
    const name = `its child ${formatArgument(child.id)}`;
    const stored = await read(at);
    if (stored === undefined) {
      if (isSending(record, at, "start")) continue;
      return `${name} is missing`;
    }
    if (child.heard > stored.seq) return `${name} is from an earlier time`;
    const hasLostEnd = stored.status !== "active" && !isSending(stored, address, "end");
    const heard = stored.heard.find(([from]) => from === address)?.[1] ?? 0;
    if (hasLostEnd || heard > record.seq) return `${name} is from a later time`;
    relatives.set(at, { stored, heard });
  }
  if (isSpreadChild({ address, record })) {
    const above = parentOf(address) ?? "";
    const parent = await read(above);
    const entry = parent?.children.find((child) => childAddress(above, parent.life, child) === address);
    if (parent === undefined || (entry?.state !== "running" && !isSending(parent, address, "stop")))
      return "its parent does not know that it runs";
    relatives.set(above, { stored: parent, heard: entry?.heard ?? Infinity });
  }
  const lastHeard = Math.max(0, ...Array.from(relatives.values(), ({ heard }) => heard));
  const mayHaveMissed = (to: Address): boolean => {
    const stored = relatives.get(to)?.stored;
    return stored?.status === "active" && stored.hasForgotten !== true && stored.at <= record.at;
  };
  const isAtRest = record.dropped === undefined && record.jobs.every(({ kind }) => kind !== "message");
  if (!isAtRest || lastHeard >= record.seq || ![...relatives.keys()].some(mayHaveMissed)) return undefined;
  const sent = await lastMessages(records, open, { address, record });
  return sent.some(({ to, seq }) => mayHaveMissed(to) && seq > lastHeard)
    ? "its last message has not arrived"
    : undefined;
}

/** Returns why the family of an actor is torn, or undefined if its records agree. */
export async function findTear(records: Records, open: Open, listed: Listed): Promise<string | undefined> {
  const why = await contradiction(records, open, listed);
  if (why === undefined) return undefined;
  const current = await records.read(listed.address, new Call(records.clock));
  return current?.life === listed.record.life && current.rev === listed.record.rev ? why : undefined;
}

/** Shows each torn family as failing. Such a family may have no job, so nothing else would wake a worker for it. */
export async function reportTornFamilies(
  runtime: Reporting & { open: Open },
  records: Records,
  signal: AbortSignal,
): Promise<void> {
  const check = async ({ address, record }: Listed): Promise<void> => {
    const why = await findTear(records, (at, one) => runtime.open(at, one), { address, record });
    if (why === undefined) return;
    await records.update(address, new Call(records.clock, { signal }), (current) =>
      current?.life === record.life && current.alert === undefined
        ? markTorn(runtime, address, current, why)
        : undefined,
    );
  };
  for (const prefix of [records.keys.roots, records.keys.children]) {
    const batch: Listed[] = [];
    let whole = 0;
    for await (const listed of records.list(prefix, () => undefined)) {
      whole = spreadChildren(listed.record).length > 0 || isSpreadChild(listed) ? 0 : whole + 1;
      if (signal.aborted || whole === maxWholeInARow) break;
      if (whole === 0 && batch.push(listed) === checkedAtOnce) await Promise.all(batch.splice(0).map(check));
    }
    await Promise.all(batch.map(check));
  }
}
