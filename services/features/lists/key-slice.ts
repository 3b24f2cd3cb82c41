/** The keys between two bounds. A read from disk takes time, so the slice also collects the writes that happen meanwhile. */
import { compareKeys, isBetween } from "#machines/protocol/key-order";
import type { ScannedKey } from "#machines/protocol/ports";

export class KeySlice {
  /** It has the keys from `start` up to, but without, `end`. */
  start: string;
  end: string;
  /** The index was given up meanwhile, so changes may be missing. */
  isStale = false;
  /** Some keys that the tree has, and whose record the store has lost. */
  lost: readonly string[] = [];
  /** The last write of each key; null for a removal. */
  readonly #written = new Map<string, ScannedKey | null>();
  #read: readonly ScannedKey[] = [];

  constructor(start: string, end: string) {
    this.start = start;
    this.end = end;
  }

  narrow({ start, end }: { readonly start: string; readonly end: string }): void {
    [this.start, this.end] = [start, end];
  }

  noteWrite(key: string, now: ScannedKey | null): void {
    if (isBetween(key, this.start, this.end)) this.#written.set(key, now);
  }

  /** @param read what the disk had at some time after the slice was opened. */
  fill(read: readonly ScannedKey[]): this {
    this.#read = read;
    return this;
  }

  /** The keys as they are now. They keep their order, or are sorted if some were written. */
  keys(): readonly ScannedKey[] {
    if (this.#written.size === 0) return this.#read;
    const kept = this.#read.filter(({ key }) => !this.#written.has(key));
    for (const now of this.#written.values())
      if (now !== null && isBetween(now.key, this.start, this.end)) kept.push(now);
    return kept.sort(byKey);
  }
}

export function byKey(a: ScannedKey, b: ScannedKey): number {
  return compareKeys(a.key, b.key);
}
