/** The keys that the benchmarks write. They are the same for all systems. */
import { forEachOf } from "#cli/bench/load";
import { required } from "./part.ts";
import { type Store, untilItWorks } from "./systems/system.ts";

export const keyCount = 1000;
export const keyOf = (n: number): string => `k${n % keyCount}`;

/** Maps the 32-bit numbers one to one onto themselves, in an order that looks random. */
function shuffled(n: number): number {
  const mixed = Math.imul(n ^ (n >>> 16), 0x2c_1b_3c_6d);
  const again = Math.imul(mixed ^ (mixed >>> 15), 0x29_7a_2d_39);
  return (again ^ (again >>> 16)) >>> 0;
}

/** Returns a source of keys that never repeat, in random order. */
export function newKeys(): () => string {
  let count = 0;
  return () => `n${shuffled(count++).toString(16).padStart(8, "0")}`;
}

/** Returns a source of random keys out of `k0` to `k${count - 1}`. */
export function randomKeys(count: number): () => string {
  let drawn = 0;
  return () => `k${shuffled(drawn++) % count}`;
}

/** Returns the keys `k0` to `k${count - 1}` in an order that looks random, and differs with `seed`. */
export function permutedKeys(count: number, seed: number): (n: number) => string {
  const order = Uint32Array.from({ length: count }, (_, n) => n);
  for (let n = count - 1; n > 0; n--) {
    const other = shuffled(seed * count + n) % (n + 1);
    [order[n], order[other]] = [order[other] as number, order[n] as number];
  }
  return (n) => `k${order[n]}`;
}

/** Stores `count` keys before a measurement, by default `k0` and those after it. */
export async function fill(
  { put, putMany }: Store,
  count: number,
  nameOf = (n: number): string => `k${n}`,
): Promise<void> {
  if (putMany === undefined) return forEachOf(0, count, 256, (n) => untilItWorks(() => required(put)(nameOf(n))));
  const size = 100;
  return forEachOf(0, Math.ceil(count / size), 8, (batch) => {
    const keys = Array.from({ length: Math.min(size, count - batch * size) }, (_, n) => nameOf(batch * size + n));
    return untilItWorks(() => putMany(keys));
  });
}
