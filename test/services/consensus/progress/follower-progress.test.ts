/** A leader's account of the puts that one follower lacks. PROTOCOL R28. */
import { expect, it } from "vitest";
import { FollowerProgress, putOverheadBytes } from "#services/consensus/progress/follower-progress";

function withThreePuts() {
  const progress = new FollowerProgress({ bytes: 0 });
  for (const req of [1, 2, 3, 3]) progress.sent(req, { bytes: 10, atMs: 100 * req });
  return progress;
}

it("counts a put once, until it is answered", () => {
  const progress = withThreePuts();
  for (const req of [1, 1, 9]) progress.answered(req, true);
  expect([progress.backlog.bytes, progress.isCurrent]).toEqual([2 * (10 + putOverheadBytes), false]);
  expect([progress.hasOpenBefore(2), progress.hasOpenBefore(3)]).toEqual([false, true]);
  for (const req of [2, 3]) progress.answered(req, true);
  expect([progress.backlog.bytes, progress.isCurrent]).toEqual([0, true]);
});

it("is current only after a copy that includes the newest missed put", () => {
  const progress = withThreePuts();
  for (const req of [3, 2, 1]) progress.answered(req, false);
  progress.copied(3);
  expect([progress.missedReq, progress.isCurrent]).toEqual([3, false]);
  progress.copied(4);
  expect([progress.isCurrent, progress.lag("b", 1000)]).toEqual([
    true,
    { peer: "b", writes: 0, bytes: 0, ms: 0, overdueMs: 0 },
  ]);
});

it.each([1, 2, 3, 4])(
  "has the same lag if the puts before %i are lost, and is not overdue with those that it fetches",
  (req) => {
    const progress = withThreePuts();
    progress.offered(2);
    progress.giveUpBefore(req);
    expect([progress.missedReq, progress.lag("b", 1000)]).toEqual([
      req - 1,
      { peer: "b", writes: 3, bytes: 30, ms: 900, overdueMs: 800 },
    ]);
    progress.offered(4);
    expect(progress.lag("b", 1000).overdueMs).toBe(0);
  },
);
