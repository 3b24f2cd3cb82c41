/** A new leader hands over only if the rest of its copy takes longer than that. PROTOCOL R29. */
import { expect, it } from "vitest";
import { segmentCount } from "#machines/protocol/consensus/tree";
import { SyncPace } from "#services/consensus/transfer/sync-pace";
import { segmentOf } from "#services/storage/tree/shape";

function keyAt(percent: number): string {
  for (let n = 0; ; n += 1) if (Math.floor((100 * segmentOf(`k${n}`)) / segmentCount) === percent) return `k${n}`;
}

it.each([
  [1, 100, 3],
  [50, 100, 9],
  [50, 1500, 16],
  [99, 0, -1],
])(
  "at %i percent, with a limit of %i ms, the first slow fetch from each source is number %i",
  (percent, limitMs, first) => {
    const [pace, key] = [new SyncPace(), keyAt(percent)];
    let nowMs = 5000;
    for (const source of "bc")
      expect(Array.from({ length: 20 }, () => pace.isTooSlow(source, key, (nowMs += 100), limitMs)).indexOf(true)).toBe(
        first,
      );
  },
);
