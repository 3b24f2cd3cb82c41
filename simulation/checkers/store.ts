/**
 * Checks that a store reports damage only if a disk has had some. Otherwise the parity, the log and the other members
 * would repair what a bug of the store has lost, and no client would see it.
 */
import type { StorageEvent } from "#services/storage/storage-options";
import type { SimulatedDisk } from "../disk.ts";

/** A crash between the two writes of a batch revokes the trust that this batch has claimed (services/storage/store.ts). */
const interruptedBatch = /, which completed it, never arrived$/;

/** Whether an event of the store on the disk `own` reports damage that no fault has caused. */
export function isUnexplained(
  { type, what }: StorageEvent,
  own: SimulatedDisk,
  all: readonly SimulatedDisk[],
): boolean {
  if (own.wasDamaged) return false;
  // A placeholder reads as damaged, and stands for an object that another disk has lost (PROTOCOL R26).
  if (type === "valueDamaged") return !all.some(({ wasDamaged }) => wasDamaged);
  return type === "indexRestored" || (type === "distrusted" && !interruptedBatch.test(what));
}
