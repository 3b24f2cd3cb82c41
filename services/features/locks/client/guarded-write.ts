/** Maps a user's `Lock` object to its claim at the leader, which a guarded write has to name. */
import { QuorateError } from "#machines/protocol/errors";
import type { EnsembleName } from "#machines/protocol/identifiers";
import { invalid } from "../../../rpc/arguments.ts";
import type { Lock } from "#machines/protocol/public-types";

interface HeldLock {
  readonly ensemble: EnsembleName;
  readonly key: string;
  readonly id: string;
}

const held = new WeakMap<Lock, HeldLock>();

export function registerLock(lock: Lock, claim: HeldLock): void {
  held.set(lock, claim);
}

/** @throws QuorateError INVALID_ARGUMENT, LOCK_LOST (the write is not sent). */
export function guardOf(lock: Lock, ensemble: EnsembleName): HeldLock {
  const claim = held.get(lock);
  if (claim?.ensemble !== ensemble) throw invalid("guard takes a lock of the same ensemble, as acquire() returned it");
  if (!lock.isHeld)
    throw new QuorateError("LOCK_LOST", `the lock ${lock.name} is not held any more: nothing was written`);
  return claim;
}
