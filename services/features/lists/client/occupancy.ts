/** Finds out whether an ensemble holds anything, which a restore must know, or a counter, which an export lacks. */
import type { EnsembleName } from "#protocol/identifiers";
import { afterAllKeys } from "#protocol/operations/key-order";
import { maxListed } from "#protocol/operations/list";
import { countersStart, fromJsonBytes, type LockHolders, lockKey } from "#protocol/operations/lock";
import type { CallOptions } from "../../../types/public-types.ts";
import { afterInternalKeys } from "#protocol/operations/stored-key";
import { commandOf, throwFailure } from "../../../rpc/command.ts";
import type { RequestSender } from "../../../rpc/requests.ts";
import { type PageOptions, readPage } from "./list.ts";
import type { Range } from "./selector.ts";

export interface Occupancy {
  /** The stored key of an entry, a counter or a held lock; undefined if the ensemble has none. */
  readonly key: string | undefined;
  /** The leader's epoch. */
  readonly epoch: number;
}

const data: Range = { prefix: "", start: countersStart, end: "" };
/** Of the keys that can have holders, those of elections sort first. */
export const lockRange: Range = { prefix: "", start: lockKey("election", ""), end: afterInternalKeys };

/** @param ignored the stored keys that do not count. */
export async function readOccupancy(
  requests: RequestSender,
  ensemble: EnsembleName,
  ignored: readonly string[],
  call: CallOptions,
): Promise<Occupancy> {
  async function* keysIn(range: Range, kind: Pick<PageOptions, "limit" | "locks">): AsyncGenerator<string> {
    let after = "";
    do {
      const page = await readPage(requests, ensemble, range, { after, reverse: false, values: false, ...kind }, call);
      for (const { key } of page.entries) yield key;
      after = page.next;
    } while (after !== "");
  }
  const holdersOf = (key: string): Promise<{ readonly isHeld: boolean; readonly epoch: number }> => {
    const command = commandOf(ensemble, "holders", key);
    return requests.call(command, call, (response) => {
      throwFailure(response, command);
      return { isHeld: (fromJsonBytes(response.value) as LockHolders).holders.length > 0, epoch: response.epoch };
    });
  };
  // The epoch is read first, so that everything that an earlier epoch has granted is found below.
  const { epoch } = await holdersOf(lockKey("lock", "any"));
  for await (const key of keysIn(data, { limit: ignored.length + 1 }))
    if (!ignored.includes(key)) return { key, epoch };
  // The record of a lock can outlast its holders' sessions.
  for await (const key of keysIn(lockRange, { limit: maxListed, locks: true }))
    if ((await holdersOf(key)).isHeld) return { key, epoch };
  return { key: undefined, epoch };
}

export async function hasCounter(
  requests: RequestSender,
  ensemble: EnsembleName,
  prefix: string,
  call: CallOptions,
): Promise<boolean> {
  const start = lockKey("counter", prefix);
  const range = { prefix: "", start, end: start + afterAllKeys };
  for (let after = ""; ;) {
    const page = await readPage(requests, ensemble, range, { after, reverse: false, values: false, limit: 1 }, call);
    if (page.entries.length > 0 || page.next === "") return page.entries.length > 0;
    after = page.next;
  }
}
