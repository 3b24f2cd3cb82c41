/** The selections of lists and the sums of watches: their results, and the bounds of their work. */
import { describe, expect, it, vi } from "vitest";
import { afterAllKeys } from "#protocol/operations/key-order";
import { KeySum } from "#protocol/operations/key-sum";
import type { KeyScan } from "#protocol/ports";
import type { EnsembleIndex } from "#services/storage/index/ensemble-index";
import { addToSum, selectRows } from "#services/storage/index/key-ranges";
import { leafRows } from "#services/storage/index/sorted-rows";
import { times } from "../trace.ts";
import { entryOf, indexOf, insert, keyOf } from "./indexes.ts";

const all = { start: "", end: afterAllKeys };

/** An index of `count` keys, of which all but `live` are tombstones of epoch 2. */
const queueOf = (count: number, live: readonly number[]) =>
  indexOf(times(count, (n) => entryOf(keyOf(n), 1, live.includes(n) ? "v" : null, 2)));

/** Returns the numbers of the selected keys, and that of the last one passed. */
function select(index: EnsembleIndex, scan: Partial<KeyScan>): [number[], number | null] {
  const { selected, last } = selectRows(index, {
    ...all,
    reverse: false,
    limit: 1000,
    maxBytes: 1e9,
    settledEpoch: 2,
    ...scan,
  });
  const numberOf = (row: number): number => Number(index.rows.key(row).slice(1));
  return [selected.map(numberOf), last === 0 ? null : numberOf(last)];
}

describe("a selection", () => {
  const small = queueOf(8, [1, 2, 4, 6]);

  it.each<[Partial<KeyScan>, number[], number | null]>([
    [{}, [1, 2, 4, 6], null],
    [{ start: keyOf(2), end: keyOf(6) }, [2, 4], null],
    [{ start: keyOf(2), end: keyOf(6), reverse: true }, [4, 2], null],
    [{ start: keyOf(6), end: keyOf(2) }, [], null],
    [{ end: keyOf(0), reverse: true }, [], null],
    [{ limit: 2 }, [1, 2], 3],
    [{ limit: 2, reverse: true }, [6, 4], 3],
    [{ limit: 4 }, [1, 2, 4, 6], null],
    [{ start: keyOf(1), limit: 0 }, [1], 1],
    [{ maxBytes: 19 }, [1, 2], 3],
    [{ maxBytes: 20 }, [1, 2, 4], 5],
    [{ limit: 3, settledEpoch: 3 }, [0, 1, 2, 3, 4], 4],
  ])("with %j has the keys %j, and ends after %j", (scan, keys, last) => {
    expect(select(small, scan)).toEqual([keys, last]);
  });

  it("ends after 4,000 tombstones that are not settled", () => {
    expect(select(queueOf(4001, []), { settledEpoch: 3 })).toEqual([times(4000, (n) => n), 3999]);
  });

  it.each([false, true])(
    "passes a long run of tombstones in bounded steps, and later at once (reverse: %s)",
    (reverse) => {
      const index = queueOf(20_000, reverse ? [5] : [19_990]);
      const [keys, last] = select(index, { reverse });
      expect([keys, Math.round((reverse ? 20_000 - last! : last!) / 1000)]).toEqual([[], 16]);
      expect(select(index, { reverse })).toEqual([reverse ? [5] : [19_990], null]);
      const after = vi.spyOn(index.sorted, "after");
      select(index, {});
      expect(after.mock.calls.length).toBeLessThan(500);
    },
  );

  it.each([false, true])("passes no leaf that has got a value or an older tombstone (reverse: %s)", (reverse) => {
    const index = queueOf(4 * leafRows, []);
    expect(select(index, { reverse })).toEqual([[], null]);
    insert(index, entryOf(keyOf(70), 2, "v", 2));
    insert(index, entryOf(keyOf(200), 1, null, 1));
    insert(index, entryOf(`${keyOf(260)}.0`, 2, "v", 2));
    const [found] = select(index, { reverse });
    expect(reverse ? found.toReversed() : found).toEqual([70, 200, 260]);
  });
});

describe("a sum", () => {
  function sumOf(numbers: readonly number[], seq = 1): KeySum {
    const sum = new KeySum();
    for (const n of numbers) sum.add(keyOf(n), { epoch: 2, seq });
    return sum;
  }
  const summed = (index: EnsembleIndex, range = all, rows = 1e6) => {
    const [sum, allowance] = [new KeySum(), { rows }];
    return { next: addToSum(index, range, sum, allowance), sum, spent: rows - allowance.rows };
  };
  const live = times(128, (n) => 3 * n);

  it("has exactly the values of its range, wherever that cuts the leaves", () => {
    const index = queueOf(3 * leafRows, live);
    for (const from of [0, 1, 126, 128, 129])
      for (const to of [129, 255, 256, 258, 384])
        expect(summed(index, { start: keyOf(from), end: keyOf(to) }).sum).toEqual(
          sumOf(live.filter((n) => n >= from && n < to)),
        );
  });

  it("stops at its allowance, of which a leaf that was summed before takes one row", () => {
    const index = queueOf(3 * leafRows, live);
    expect(summed(index, { ...all, start: keyOf(1) }, 3)).toEqual({ next: keyOf(4), sum: sumOf([3]), spent: 3 });
    expect(summed(index, all, leafRows)).toMatchObject({ next: keyOf(leafRows), spent: leafRows });
    expect([summed(index).spent, summed(index)]).toEqual([257, { next: null, sum: sumOf(live), spent: 3 }]);
  });

  it("follows overwrites, removals and the split of a leaf", () => {
    const index = queueOf(3 * leafRows, live);
    summed(index);
    insert(index, entryOf(keyOf(0), 2, "v", 2));
    index.remove(keyOf(129));
    insert(index, entryOf(`${keyOf(380)}x`, 1, null));
    expect(summed(index).sum).toEqual(sumOf(live.filter((n) => n !== 0 && n !== 129)).include(sumOf([0], 2)));
  });
});
