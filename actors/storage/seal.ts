/**
 * Maintains the key `indexed`, the seal of a kind's index (A11). While it exists, `start` refuses the code that would
 * leave an actor out of the index. So one reading of all actors serves all later searches.
 */
import type { CallOptions } from "#services/types/public-types";
import type { Call } from "./call.ts";
import type { Records } from "./records.ts";
import { untilUncontested } from "./shared-key.ts";

/** This is a released format. */
export interface Seal {
  /** The `version` of the code that has the index. */
  readonly version: number;
  /** A random name that `migrateAll` has drawn, because it has changed terms under this version. */
  readonly revision?: string;
  /** A reading that began after the seal was set has found each actor stored with the terms of that code. */
  readonly isComplete: boolean;
  /** `migrateAll` has begun under this version, so the deployment is over. */
  readonly isMigrated: boolean;
}

export async function readSeal({ store, keys }: Records, options?: CallOptions): Promise<Seal | undefined> {
  return (await store.get(keys.seal, options))?.value as Seal | undefined;
}

/** Replaces the seal, or deletes it if `change` returns undefined. Returns the seal as it is stored afterwards. */
export function changeSeal(
  records: Records,
  call: Call,
  change: (stored: Seal | undefined) => Seal | undefined,
): Promise<Seal | undefined> {
  const { store, keys } = records;
  return untilUncontested(records, call, async () => {
    const entry = await store.get(keys.seal, call.next());
    const next = change(entry?.value as Seal | undefined);
    if (JSON.stringify(next) === JSON.stringify(entry?.value)) return next;
    const commit = store.atomic().check(keys.seal, entry?.version);
    await (next === undefined ? commit.delete(keys.seal) : commit.put(keys.seal, next)).commit(call.next());
    return next;
  });
}
