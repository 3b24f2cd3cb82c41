// @module-tag slow
/** What a new version of msgpackr must keep: the bytes of each value, and that each accepted value can be read. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { largestValueBytes } from "#protocol/consensus/object";
import { decodeValue, encodeValue } from "#services/rpc/values/values";

const hex = (value: number | bigint, bytes: number): string =>
  BigInt.asUintN(8 * bytes, BigInt(value))
    .toString(16)
    .padStart(2 * bytes, "0");

/** The timestamp of the MessagePack specification, whose 64-bit form Quorate uses only for seconds of 32 bits. */
function timestampOf(ms: number): string {
  const seconds = Math.floor(ms / 1000);
  const nanoseconds = (ms - 1000 * seconds) * 1e6;
  if (seconds < 0 || seconds >= 2 ** 32) return `c70cff${hex(nanoseconds, 4)}${hex(seconds, 8)}`;
  return nanoseconds === 0 ? `d6ff${hex(seconds, 4)}` : `d7ff${hex(4 * nanoseconds, 4)}${hex(seconds, 4)}`;
}

test("a Date has the bytes that every release has stored", () => {
  const edges = [0, 2 ** 32, 2 ** 33, 2 ** 34].flatMap((seconds) => [-1, 0, 1].map((ms) => 1000 * seconds + ms));
  const times = fc.oneof(fc.integer({ min: -8.64e15, max: 8.64e15 }), fc.integer({ min: 0, max: 2 ** 35 * 1000 }));
  fc.assert(
    fc.property(times, (ms) => {
      const bytes = encodeValue(new Date(ms), 100);
      expect(Buffer.from(bytes).toString("hex")).toBe(timestampOf(ms));
      expect(decodeValue(bytes, "k")).toEqual(new Date(ms));
    }),
    { examples: edges.map((ms) => [ms]), numRuns: 1000 },
  );
});

const times = <T>(count: number, make: (index: number) => T): T[] => Array.from({ length: count }, (_, at) => make(at));

/** The budget of msgpackr for expansion is 64 MiB, at 32 bytes for an item of a Set and 24 for a digit of a bigint. */
test.each<[string, () => unknown]>([
  ["one byte for each item", () => times(largestValueBytes - 5, () => 0)],
  ["the same Set again and again", () => Array<unknown>(63_000).fill(new Set(times(124, (at) => at)))],
  ["the same Map with a long bigint as its key", () => Array<unknown>(8000).fill(new Map([[2n ** 8000n, 0]]))],
  ["the same object with a long name", () => Array<unknown>(8000).fill({ ["n".repeat(1000)]: 0 })],
])("a value of nearly the largest size with %s is read", (_, make) => {
  const bytes = Buffer.from(encodeValue(make(), largestValueBytes));
  expect(bytes.length).toBeGreaterThan(0.95 * largestValueBytes);
  expect(bytes.equals(encodeValue(decodeValue(bytes, "k"), largestValueBytes))).toBe(true);
});
