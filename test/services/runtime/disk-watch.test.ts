/** A node's estimate of its disk follows today's disk, however seldom it writes. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { DiskWatch } from "#services/runtime/disk-watch";

function after(durationsMs: number[], gapMs: number, restMs: number) {
  let nowMs = 0;
  const disk = new DiskWatch({ now: () => nowMs } as never);
  for (const durationMs of durationsMs) {
    nowMs += gapMs;
    disk.tick(12, () => false);
    disk.began();
    nowMs += durationMs;
    disk.ended();
  }
  nowMs += restMs;
  disk.tick(12, () => false);
  return disk;
}

const slowMs = fc.integer({ min: 100, max: 20_000 });
const gaps = fc.integer({ min: 0, max: 60_000 });

test("stalls are forgotten after 10 s", () => {
  fc.assert(
    fc.property(fc.array(slowMs, { maxLength: 7 }), gaps, (stalls, gapMs) => {
      expect(after([1, 1, ...stalls], gapMs, 10_001).writeMs).toBe(1);
    }),
  );
});

test("a disk that has become slow for good keeps its estimate", () => {
  fc.assert(
    fc.property(slowMs, gaps, gaps, (ms, gapMs, restMs) => {
      expect(after([1, ...Array.from({ length: 8 }, () => ms)], gapMs, restMs).writeMs).toBe(ms);
    }),
  );
});
