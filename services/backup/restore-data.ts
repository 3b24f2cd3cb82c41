/**
 * Writes one data line of a backup. Each write can be repeated, and none undoes what a client has written during
 * the restore.
 */
import { isDeepStrictEqual } from "node:util";
import { toCodedError } from "#common/coded-error";
import { QuorateError } from "#common/errors";
import type { EnsembleName } from "#protocol/identifiers";
import type { SavedCounter } from "#protocol/operations/saved-locks";
import { internalsOf } from "../cluster/client-internals.ts";
import type { CallOptions, EnsembleClient, Keyspace } from "../types/public-types.ts";
import { decodeValue } from "../rpc/values/values.ts";
import type { DataLine, EntryLine } from "./file-format.ts";
import { repeat, type Timing } from "./job.ts";

/**
 * @param isContinued whether an interrupted restore may have written the line.
 * @param receivers the ensembles that can hold the counter of a receipt, whose key does not name it.
 * @returns false if a client has written the key, so that it does not have the value of the backup.
 */
export function restoreDataLine(
  store: EnsembleClient | Keyspace,
  line: DataLine,
  isContinued: boolean,
  timing: Timing,
  receivers: readonly EnsembleName[],
): Promise<boolean> {
  const write = async (call: CallOptions): Promise<boolean> => {
    if ("key" in line) return writeEntry(store, line, call);
    if ("semaphore" in line) await store.semaphore(line.semaphore, line.permits).resize(line.permits, call);
    else if (!("receipt" in line)) return writeCounter(store, line, isContinued, call);
    else for (const name of receivers) await internalsOf(internalsOf(store).open(name)).restoreCount(line, call);
    return true;
  };
  return repeat(timing, write).catch((cause: unknown) => {
    const { code, message } = toCodedError(cause);
    const name = JSON.stringify(
      "key" in line ? line.key : "semaphore" in line ? line.semaphore : "receipt" in line ? "once keys" : line.counter,
    );
    if (message.includes(name)) throw cause;
    throw new QuorateError(code, `writing ${name} to ${store.name} failed: ${message}`, { cause });
  });
}

async function writeEntry(
  store: EnsembleClient | Keyspace,
  { key, value: text, ttlMs }: EntryLine,
  call: CallOptions,
): Promise<boolean> {
  const value = decodeValue(Buffer.from(text, "base64"), key);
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

/** The saved count is added to whatever clients have added, so a counter never goes back. */
async function writeCounter(
  store: EnsembleClient | Keyspace,
  line: SavedCounter,
  isContinued: boolean,
  call: CallOptions,
): Promise<boolean> {
  const { counter: name, count, once } = line;
  // A release up to 0.3.0 may have added the total, and has then forgotten that after a day.
  const mayBeDone = async (): Promise<boolean> => isContinued && (await store.counter(name).get(call)) === count;
  if (once === undefined && (count === 0 || (await mayBeDone()))) return true;
  const { open, ensembleOf } = internalsOf(store);
  return (await internalsOf(open(await ensembleOf(name, call))).restoreCount(line, call)) === count;
}
