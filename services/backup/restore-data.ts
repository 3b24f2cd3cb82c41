/** Writes the data lines of a backup. Each write can be repeated, because it changes nothing that exists. */
import { isDeepStrictEqual } from "node:util";
import { toCodedError } from "#common/coded-error";
import { QuorateError } from "#common/errors";
import type { StoredRevision } from "#protocol/operations/history";
import { internalsOf } from "../cluster/client-internals.ts";
import type { CallOptions, EnsembleClient } from "../types/public-types.ts";
import { shardIn } from "../rpc/tags.ts";
import { decodeValue } from "../rpc/values/values.ts";
import type { DataLine, EntryLine, LineOfHistory } from "./file-format.ts";
import { repeat, type Timing } from "./job.ts";
import { isClosingKey, markedHashOf } from "./restore-mark.ts";

/** Where the lines of one saved ensemble go. */
export interface Destination {
  /** The name of the ensemble or keyspace. */
  readonly name: string;
  /** The ensemble, or all shards of the keyspace in their order. */
  readonly stores: readonly EnsembleClient[];
  /** Those of `stores` that can get keys of the saved ensemble. */
  readonly receivers: readonly EnsembleClient[];
  /** Whether the key lies in a shard that this restore fills. */
  isFilling(key: string): boolean;
}

/** @returns false if the key or counter exists with another value. */
export function restoreDataLine(
  { name: target, stores, receivers }: Destination,
  line: DataLine,
  timing: Timing,
): Promise<boolean> {
  const write = async (call: CallOptions): Promise<boolean> => {
    if ("key" in line && !isClosingKey(line.key)) return writeEntry(shardIn(stores, line.key), line, call);
    // The saved ensemble was half restored itself, so all that gets its data stays closed.
    if ("key" in line) for (const store of receivers) await store.put(line.key, markedHashOf(line.key), call);
    else if ("semaphore" in line) await internalsOf(shardIn(stores, line.semaphore)).restoreSize(line, call);
    // The key of a receipt does not name its counter, which can lie in any of the receivers.
    else if ("receipt" in line) for (const store of receivers) await internalsOf(store).restoreCount(line, call);
    else return (await internalsOf(shardIn(stores, line.counter)).restoreCount(line, call)) === line.count;
    return true;
  };
  return repeat(timing, write).catch((cause: unknown) => {
    const { code, message } = toCodedError(cause);
    const name = JSON.stringify(
      "key" in line ? line.key : "semaphore" in line ? line.semaphore : "receipt" in line ? "once keys" : line.counter,
    );
    if (message.includes(name)) throw cause;
    throw new QuorateError(code, `writing ${name} to ${target} failed: ${message}`, { cause });
  });
}

/** Writes lines of histories, whose entries are written already. */
export async function restoreHistories(
  { stores, receivers, isFilling }: Destination,
  lines: readonly LineOfHistory[],
  timing: Timing,
): Promise<void> {
  const byKey = new Map<string, StoredRevision[]>();
  for (const line of lines) {
    if ("history" in line)
      for (const store of receivers) await repeat(timing, (call) => internalsOf(store).keepHistory(line.history, call));
    else if (isFilling(line.revisionOf)) {
      const revision = { ...line, value: Buffer.from(line.value, "base64") };
      byKey.set(line.revisionOf, [...(byKey.get(line.revisionOf) ?? []), revision]);
    }
  }
  await Promise.all(
    Array.from(byKey, ([key, revisions]) =>
      repeat(timing, (call) => internalsOf(shardIn(stores, key)).adoptHistory(key, revisions, call)),
    ),
  );
}

async function writeEntry(store: EnsembleClient, line: EntryLine, call: CallOptions): Promise<boolean> {
  const { key, ttlMs, isReceipt } = line;
  const value = decodeValue(Buffer.from(line.value, "base64"), key);
  if (isReceipt === true) {
    await internalsOf(store).restoreReceipt({ ...line, value }, call);
    return true;
  }
  for (;;) {
    try {
      await store.create(key, value, ttlMs === undefined ? call : { ...call, ttlMs });
      return true;
    } catch (error) {
      if (!(error instanceof QuorateError && error.code === "PRECONDITION_FAILED")) throw error;
    }
    const present = await store.get(key, call);
    if (present !== undefined) return isDeepStrictEqual(present.value, value);
  }
}
