/** Checksums over ranges of keys. Members and clients compute the same ones, so they can compare many keys by one number. */
import type { Ballot } from "../consensus/ballot.ts";

/**
 * The count of a set of keys, and the sum of a 64-bit hash of each key with its ballot. The sum is independent of order.
 * It detects accidental differences, but not keys that were chosen to collide.
 */
export class KeySum {
  count = 0;
  low = 0;
  high = 0;

  add(key: string, { epoch, seq }: Ballot): void {
    let low = 0x3c_6e_f3_72;
    let high = 0x51_0e_52_7f;
    for (let at = 0; at < key.length; at += 1) {
      low = mix(low ^ key.charCodeAt(at), 0x2c_1b_3c_6d);
      high = mix(high + low, 0x29_7a_2d_39);
    }
    low = mix(mix(mix(low ^ epoch, 0x2c_1b_3c_6d) ^ seq, 0x29_7a_2d_39) + high, 0x7f_eb_35_2d);
    high = mix(mix(mix(high + epoch, 0x7f_eb_35_2d) + low, 0x2c_1b_3c_6d), 0x29_7a_2d_39);
    this.count += 1;
    this.low = (this.low + low) | 0;
    this.high = (this.high + high) | 0;
  }

  include({ count, low, high }: Pick<KeySum, "count" | "low" | "high">): this {
    this.count += count;
    this.low = (this.low + low) | 0;
    this.high = (this.high + high) | 0;
    return this;
  }

  equals({ count, low, high }: Pick<KeySum, "count" | "low" | "high">): boolean {
    return this.count === count && this.low === low && this.high === high;
  }
}

function mix(word: number, factor: number): number {
  const product = Math.imul(word, factor);
  return product ^ (product >>> 15);
}
