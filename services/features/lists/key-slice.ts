/**
 * A slice is an up-to-date list of the keys between two bounds. A disk read is asynchronous, so the slice also collects the writes that happen
 * meanwhile.
 */
import { compareKeys, isBetween } from "#protocol/operations/key-order";
import type { ScannedKey } from "#protocol/ports";

export class KeySlice {
  /** The slice covers the keys from `start` to the exclusive `end`. */
  start: string;
  end: string;
  /** The latest write of each key since the slice was opened; null for a removal. */
  readonly #written = new Map<string, ScannedKey | null>();
  #read: readonly ScannedKey[] = [];

  constructor(start: string, end: string) {
    this.start = start;
    this.end = end;
  }

  narrow({ start, end }: { readonly start: string; readonly end: string }): void {
    this.start = start;
    this.end = end;
  }

  noteWrite(key: string, now: ScannedKey | null): void {
    if (isBetween(key, this.start, this.end)) this.#written.set(key, now);
  }

  /** Sets the result of the disk read. @param read the stored keys in key order, at some time after the slice was opened. */
  fill(read: readonly ScannedKey[]): this {
    this.#read = read;
    return this;
  }

  /** Returns the keys from disk, merged with later writes, in key order. */
  keys(): readonly ScannedKey[] {
    const written = [...this.#written].filter(([key]) => isBetween(key, this.start, this.end));
    if (written.length === 0) return this.#read;
    const kept = this.#read.filter(({ key }) => !this.#written.has(key));
    for (const [, now] of written) if (now !== null) kept.push(now);
    return kept.sort((a, b) => compareKeys(a.key, b.key));
  }
}
