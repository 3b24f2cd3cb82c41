/** Adds up the size of objects. */
import type { EnsembleSize } from "#machines/protocol/size";
import { isInternalKey } from "#machines/protocol/stored-key";

export class SizeCounter implements EnsembleSize {
  keys = 0;
  tombstones = 0;
  bytes = 0;

  /** @param valueBytes null for a tombstone. */
  add(key: string, valueBytes: number | null, sign: 1 | -1 = 1): void {
    if (valueBytes === null) this.tombstones += sign;
    else if (!isInternalKey(key)) this.keys += sign;
    this.bytes += sign * (Buffer.byteLength(key) + (valueBytes ?? 0));
  }

  merge({ keys, tombstones, bytes }: EnsembleSize): void {
    this.keys += keys;
    this.tombstones += tombstones;
    this.bytes += bytes;
  }

  /** The numbers are clamped, because a count of a damaged store can miss objects that are removed later. */
  snapshot(): EnsembleSize {
    return { keys: Math.max(0, this.keys), tombstones: Math.max(0, this.tombstones), bytes: Math.max(0, this.bytes) };
  }
}
