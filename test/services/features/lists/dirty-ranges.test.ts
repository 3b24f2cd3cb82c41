/** Which key ranges a member scans in the background, and when. */
import { expect, it } from "vitest";
import { afterAllKeys, keyAfter } from "#machines/protocol/operations/key-order";
import { maxListed } from "#machines/protocol/operations/list";
import { DirtyRanges } from "#services/features/lists/dirty-ranges";
import { KeyRanges } from "#services/features/lists/key-ranges";

const boundaries = ["b", "d", "f", "h", "j"];
const second = { start: keyAfter("b"), end: keyAfter("d") };

/** Gives the second range so many new keys. `step` runs one background step after a number of writes to other ranges. */
function withNewKeys(count: number) {
  const [ranges, dirty] = [new KeyRanges(boundaries), new DirtyRanges()];
  const range = ranges.at(1);
  for (let seq = 1; seq <= count; seq += 1) {
    range.add(`c${seq}`, { epoch: 1, seq }, false);
    range.revision = seq;
    dirty.add(ranges, range, `c${seq}`);
  }
  let revision = count;
  return (writes: number) => dirty.take(ranges, (revision += writes));
}

it("scans a range of new keys under a light load", () => {
  const step = withNewKeys(100);
  expect([step(1), step(1), step(1)]).toEqual([null, second, null]);
});

it("leaves it alone under a heavy load, and scans it when that ends", () => {
  const step = withNewKeys(100);
  expect(Array.from({ length: 50 }, () => step(100))).toEqual(Array.from({ length: 50 }, () => null));
  expect(step(0)).toEqual(second);
});

it("scans a very large range under any load", () => {
  expect(withNewKeys(maxListed)(100)).toEqual(second);
});

it("finds the range of a key after ranges were merged and split", () => {
  const ranges = new KeyRanges(boundaries);
  ranges.drop(1);
  const keys = Array.from({ length: 2000 }, (_, n) => `x${1000 + n}`);
  const scanned = keys.map((key, seq) => ({ key, ballot: { epoch: 1, seq }, isDeleted: false }));
  ranges.recut(ranges.length - 1, ranges.length - 1, scanned, true);
  expect(ranges.length).toBeGreaterThan(10);
  for (const key of ["a", "b", "c", "d", "e", "f", "g", ...keys]) {
    const index = ranges.indexOf(key);
    expect([key, ranges.at(index).start <= key, key < ranges.endOf(index)]).toEqual([key, true, true]);
  }
  expect(ranges.endOf(ranges.length - 1)).toBe(afterAllKeys);
});

it("forgets a range that a list has replaced, also under a heavy load", () => {
  const [ranges, dirty] = [new KeyRanges(boundaries), new DirtyRanges()];
  for (let n = 0; n < 20; n += 1) dirty.add(ranges, ranges.at(1), "c");
  expect(dirty.isEmpty).toBe(false);
  ranges.recut(1, 1, []);
  expect([dirty.take(ranges, 100), dirty.isEmpty]).toEqual([null, true]);
});
