/** Finds the locks in a leader's store, so that the inspector also shows those that no client has asked this leader about. */
import { isHoldable, lockKey } from "#protocol/operations/lock";
import type { LeaderContext } from "../../consensus/feature-interfaces.ts";

/** Calls `use` with the first live keys from `start` to the exclusive `end`, or with null if they cannot be read now. */
export type ReadKeys = (
  start: string,
  end: string,
  limit: number,
  use: (keys: readonly string[] | null) => void,
) => void;

/** The most locks that are loaded. Each costs a read and, if its record is from an earlier epoch, a write. */
const maxLoaded = 1000;

/**
 * @returns a function that makes the leader read its stored locks, and tells whether it has them all. A call reads
 *   nothing while a load is running, or after one has succeeded.
 */
export function storedLockLoader(readKeys: ReadKeys, submit: LeaderContext["submit"]): () => boolean {
  let isNeeded = true;
  let reading = 0;
  // This range covers the keys of all kinds of locks that have holders: elections sort first, and semaphores last. "0" is the character after "/", so
  // `end` sorts after every semaphore.
  const start = lockKey("election", "");
  const end = lockKey("semaphore", "").replace("/", "0");
  const ended = (isOk: boolean): void => {
    reading -= 1;
    isNeeded ||= !isOk;
  };
  const load = (): void => {
    isNeeded = false;
    reading += 1;
    readKeys(start, end, maxLoaded, (keys) => {
      for (const key of keys?.filter(isHoldable).slice(0, maxLoaded) ?? []) {
        reading += 1;
        submit({ key, op: "holders" }, ({ code }) => ended(code === "ok"));
      }
      ended(keys !== null);
    });
  };
  return () => {
    if (isNeeded) load();
    return !isNeeded && reading === 0;
  };
}
