/** Follows the record of one actor, for `waitFor`, `watch` and the gateway. */
import { forwardAbort } from "#common/waits";
import type { AnyMachineSnapshot } from "xstate";
import { QuorateError } from "#common/errors";
import type { Call } from "../storage/call.ts";
import { actorFinished, checkedVerdict, describeActor, noSuchActor } from "../errors.ts";
import type { Address } from "../storage/keys.ts";
import { type ActorRecord, isUnstarted, stepCount, unlessExpired } from "../storage/actor-record.ts";
import { recordOf, type Records } from "../storage/records.ts";
import type { Runtime } from "../runtime.ts";

/**
 * Yields the current record, and then each one with a new snapshot, until `signal` aborts or `ms` have passed. It
 * yields undefined and ends if the actor does not exist, or is deleted.
 */
export async function* followRecord(
  { store, keys, clock }: Records,
  address: Address,
  signal: AbortSignal | undefined,
  ms?: number,
): AsyncGenerator<ActorRecord | undefined> {
  const watch = store.watch({ key: keys.actor(address) }, { changes: "every", ...(signal && { signal }) });
  const timer = ms === undefined ? undefined : clock.setTimer(() => void watch.close(), ms);
  try {
    let exists = false;
    let last: ActorRecord | undefined;
    for await (const event of watch) {
      if (event.type !== "synced") exists = event.type === "put";
      if (!exists && event.type !== "reset") return yield undefined;
      if (event.type !== "put") continue;
      const record = recordOf(event.entry) as ActorRecord;
      if (last !== undefined && record.life !== last.life) return yield undefined;
      const isSame = last?.status === record.status && stepCount(last) === stepCount(record);
      last = record;
      if (!isSame) yield record;
    }
  } finally {
    if (timer !== undefined) clock.clearTimer(timer);
  }
}

export async function waitFor(
  runtime: Runtime,
  address: Address,
  condition: (snapshot: AnyMachineSnapshot) => boolean,
  call: Call,
): Promise<AnyMachineSnapshot> {
  const { signal } = call;
  for await (const record of followRecord(
    runtime.records,
    address,
    signal,
    call.hasTimeout ? call.leftMs : undefined,
  )) {
    if (record === undefined) throw noSuchActor(address);
    if (isUnstarted(record)) continue;
    // With a `keepMs` of 0 the last snapshot has expired when it arrives, and it still counts.
    const { snapshot } = runtime.open(address, record);
    if (checkedVerdict("the condition of waitFor", condition(snapshot))) return snapshot;
    if (record.status !== "active") throw actorFinished(address, record);
  }
  if (signal?.aborted === true)
    throw new QuorateError("CANCELLED", `the wait for ${describeActor(address)} was cancelled`);
  throw new QuorateError("TIMEOUT", `${describeActor(address)} has not met the condition in time`);
}

/** A reader that is further behind skips the oldest snapshots. */
const maxUnread = 16;

/** It reads ahead of its reader, so it has the last snapshot even if the actor expires before the reader is back. */
export async function* watchSnapshots(
  runtime: Runtime,
  address: Address,
  signal: AbortSignal | undefined,
): AsyncGenerator<AnyMachineSnapshot> {
  const left = new AbortController();
  const stopped = left.signal;
  const forgetSignal = forwardAbort([signal], left);
  const unread: ActorRecord[] = [];
  let wake: (() => void) | undefined;
  let hasEnded = false;
  const readAhead = async (): Promise<void> => {
    let isFirst = true;
    for await (const record of followRecord(runtime.records, address, stopped)) {
      if (isFirst && unlessExpired(record, runtime.now) === undefined) throw noSuchActor(address);
      isFirst = false;
      if (record === undefined || record.status === "stopped") return;
      if (isUnstarted(record)) continue;
      if (unread.push(record) > maxUnread) unread.shift();
      wake?.();
      if (record.status !== "active") return;
    }
  };
  const end = (): void => {
    hasEnded = true;
    wake?.();
  };
  const reading = readAhead();
  reading.then(end, end);
  try {
    while (!stopped.aborted) {
      const record = unread.shift();
      if (record !== undefined) yield runtime.open(address, record).snapshot;
      else if (hasEnded) return await reading;
      else await new Promise<void>((resolve) => (wake = resolve));
    }
  } finally {
    forgetSignal();
    left.abort();
  }
}
