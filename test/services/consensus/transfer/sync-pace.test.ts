/** A new leader hands over only if the rest of its copy takes longer than that. PROTOCOL R29. */
import { expect, it } from "vitest";
import { segmentCount } from "#protocol/consensus/tree";
import { SyncPace } from "#services/consensus/transfer/sync-pace";
import { segmentOf } from "#services/storage/tree/shape";

function keyAt(percent: number): string {
  for (let n = 0; ; n += 1) if (Math.floor((100 * segmentOf(`k${n}`)) / segmentCount) === percent) return `k${n}`;
}

it.each([
  { copy: "has far to go", from: 0, step: 1, firstMs: 100, laterMs: 100, limitMs: 1500, slow: 3 },
  { copy: "ends within the limit", from: 0, step: 5, firstMs: 50, laterMs: 50, limitMs: 1500, slow: -1 },
  { copy: "ends sooner than an election", from: 0, step: 11, firstMs: 900, laterMs: 900, limitMs: 100, slow: -1 },
  { copy: "fills a narrow link", from: 0, step: 11, firstMs: 50, laterMs: 450, limitMs: 1500, slow: 3 },
  { copy: "continues an earlier one", from: 60, step: 1, firstMs: 100, laterMs: 100, limitMs: 1500, slow: 3 },
])("if the copy $copy, the first slow fetch from each source is number $slow", (row) => {
  const pace = new SyncPace();
  let nowMs = 5000;
  for (const source of "bc") {
    const verdicts = Array.from({ length: 9 }, (_, n) => {
      nowMs += n === 1 ? row.firstMs : row.laterMs;
      return pace.isTooSlow(source, keyAt(row.from + n * row.step), nowMs, row.limitMs);
    });
    expect(verdicts.indexOf(true)).toBe(row.slow);
  }
});
