/**
 * Writes one entry or counter of a backup. Each write can be repeated, and none undoes what a client has written during
 * the restore.
 */
import { isDeepStrictEqual } from "node:util";
import { toCodedError } from "#common/coded-error";
import { QuorateError } from "#common/errors";
import type { CallOptions, EnsembleClient, Keyspace } from "../types/public-types.ts";
import { decodeValue } from "../rpc/values/values.ts";
import type { CounterLine, DataLine, EntryLine } from "./file-format.ts";
import { repeat, type Timing } from "./job.ts";

/**
 * @param isContinued whether an interrupted restore may have written the line.
 * @returns false if a client has written the key, so that it does not have the value of the backup.
 */
export function restoreDataLine(
  store: EnsembleClient | Keyspace,
  line: DataLine,
  isContinued: boolean,
  timing: Timing,
): Promise<boolean> {
  const write = (call: CallOptions): Promise<boolean> =>
    "key" in line ? writeEntry(store, line, call) : writeCounter(store, line, isContinued, call);
  return repeat(timing, write).catch((cause: unknown) => {
    const { code, message } = toCodedError(cause);
    const name = JSON.stringify("key" in line ? line.key : line.counter);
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
  { counter: name, count }: CounterLine,
  isContinued: boolean,
  call: CallOptions,
): Promise<boolean> {
  const counter = store.counter(name);
  // A counter forgets the id of an addition after a day, and a restore can be continued later than that.
  if (count === 0 || (isContinued && (await counter.get(call)) === count)) return true;
  return (await counter.add(count, { ...call, once: `restore to ${count}` })) === count;
}
