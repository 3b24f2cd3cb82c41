/** A set of keys in at most 128 KiB. It has one bit for each tree segment, so it can report a key that was never added. */
import { segmentCount } from "#machines/protocol/tree";
import { segmentOf } from "./tree/shape.ts";

export class KeyFilter {
  #bits: Uint8Array | undefined;

  get isEmpty(): boolean {
    return this.#bits === undefined;
  }

  add(key: string): void {
    const segment = segmentOf(key);
    this.#bits ??= new Uint8Array(segmentCount / 8);
    this.#bits[segment >>> 3] = (this.#bits[segment >>> 3] ?? 0) | (1 << (segment & 7));
  }

  mayHave(key: string): boolean {
    const segment = segmentOf(key);
    return ((this.#bits?.[segment >>> 3] ?? 0) & (1 << (segment & 7))) !== 0;
  }
}
