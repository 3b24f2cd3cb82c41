/** Validates the name of a lock, an election, a semaphore or a counter, and returns its stored key. */
import { maxKeyBytes } from "#protocol/consensus/object";
import { lockKey, type LockKind } from "#protocol/operations/lock";
import { checkKey, invalid } from "../../../rpc/arguments.ts";

/** @throws QuorateError INVALID_ARGUMENT */
export function checkedLockKey(kind: LockKind, name: string): string {
  checkKey(name);
  const key = lockKey(kind, name);
  if (Buffer.byteLength(key) > maxKeyBytes)
    throw invalid(`the name of a ${kind} takes at most ${maxKeyBytes - lockKey(kind, "").length} bytes`);
  return key;
}
