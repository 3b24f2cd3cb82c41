/** A copy is unfinished from its first object to its end, and reports its progress. */
import { expect, it, vi } from "vitest";
import { CopyProgress } from "#services/consensus/copy-progress";
import { ManualClock } from "#test/support/manual-clock";
import { objectOf } from "../runtime/fakes.ts";

it("logs the start, every two seconds, and the end of a copy that has fetched something", () => {
  const [clock, write] = [new ManualClock(), vi.fn()];
  const progress = new CopyProgress("demo/a", clock, { write } as never);
  progress.finished();
  for (let second = 0; second < 4; second += 1) {
    progress.fetched([objectOf("k", 1, 1, "four"), objectOf("gone", 1, 2, null)]);
    clock.pass(1000);
  }
  expect(progress.isUnfinished).toBe(true);
  progress.finished();
  expect(progress.isUnfinished).toBe(false);
  expect(write.mock.calls.map((call) => call.slice(1))).toEqual([
    ["demo/a begins to copy data from other members"],
    ["demo/a has copied 6 keys so far", { keys: 6, bytes: 12, ms: 2000, keysPerSecond: 3, bytesPerSecond: 6 }],
    ["demo/a has finished its copy of 8 keys", { keys: 8, bytes: 16, ms: 4000, keysPerSecond: 2, bytesPerSecond: 4 }],
  ]);
});
