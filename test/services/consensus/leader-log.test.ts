/** Each change of leader is reported once, with its cause. */
import { expect, it } from "vitest";
import type { LeaderChange } from "#protocol/consensus/leader-change";
import { leaderLog } from "#services/consensus/leader-log";
import { ManualClock } from "#test/support/manual-clock";

/** Each step takes a millisecond, and has the leader that the peer `a` knows, its epoch and the event. */
function after(...steps: [leader: string, epoch: number, cause?: object][]) {
  const clock = new ManualClock(0, 0);
  const lines: string[] = [];
  const changes: LeaderChange[] = [];
  const moved = leaderLog({ write: (_: string, line: string) => lines.push(line) } as never, clock, (one) =>
    changes.push(one),
  );
  for (const [leader, epoch, cause = null] of steps) {
    clock.pass(1);
    const gate = {
      serving: leader === "a",
      replicating: leader === "b",
      leader,
      epoch,
      state: epoch === 0 ? "stopped" : "probe",
    };
    moved({ ensemble: "demo", self: "a", committed: { views: [["a", "b"]] }, cause, gate } as never);
  }
  return { lines, changes };
}

it("logs a leader that it finds, loses and finds again, but reports no change", () => {
  expect(after(["", 1], ["b", 1], ["b", 1], ["", 1], ["b", 1], ["", 0])).toEqual({
    lines: [
      "demo has the members a, b",
      "b leads demo",
      "demo has no leader here: b does not lead it any more",
      "b leads demo",
      "demo does not run here any more",
    ],
    changes: [],
  });
});

it.each([
  ["b", {}, "the leader was silent"],
  ["a", {}, "no quorum has confirmed the leader"],
  ["b", { type: "handover" }, "the leader has handed over"],
  ["a", { reason: "its disk is full" }, "its disk is full"],
])("reports the end of %s by %j as: %s", (previous, event, cause) => {
  expect(after([previous, 1], ["", 1, event], ["", 2], ["b", 2]).changes.at(-1)).toEqual({
    ensemble: "demo",
    leader: "b",
    epoch: 2,
    previous,
    cause,
    lostAtMs: 2,
    electedAtMs: 4,
    seenBy: "a",
  });
});

it("reports its own first election, and a new epoch of the same leader", () => {
  const { lines, changes } = after(["a", 1], ["a", 2]);
  expect([lines.length, changes]).toMatchObject([
    2,
    [
      { previous: "", lostAtMs: null },
      { previous: "a", epoch: 2 },
    ],
  ]);
});
