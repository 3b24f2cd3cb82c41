/** Each change of leader is reported once, with its cause. */
import { expect, it } from "vitest";
import type { LeaderChange } from "#protocol/consensus/leader-change";
import { leaderLog } from "#services/consensus/leader-log";
import { ManualClock } from "#test/support/manual-clock";

interface Step {
  readonly cause?: object;
  readonly offlineUntil?: number;
  readonly context?: object;
}

const members = ["a", "b", "c"];

/** Each step takes a millisecond, and has the leader that the peer `a` knows, and its epoch. It has heard a leader at 1 ms. */
function after(...steps: [leader: string, epoch: number, step?: Step][]) {
  const clock = new ManualClock(0, 0);
  const lines: string[] = [];
  const changes: LeaderChange[] = [];
  let offline = -Infinity;
  const moved = leaderLog({
    log: { write: (_, line) => void lines.push(line) },
    clock,
    offlineUntil: () => offline,
    changed: (one) => changes.push(one),
  });
  for (const [leader, epoch, { cause = null, offlineUntil = -Infinity, context: given = {} } = {}] of steps) {
    clock.pass(1);
    offline = offlineUntil;
    const gate = {
      serving: leader === "a",
      replicating: leader !== "a" && leader !== "",
      leader,
      epoch,
      state: epoch === 0 ? "stopped" : "probe",
    };
    const context = { promised: { candidate: leader }, fact: { epoch, leader, views: [members] }, ...given };
    moved({
      ensemble: "demo",
      self: "a",
      committed: { views: [["a", "b"]] },
      cause,
      gate,
      context,
      heardAt: 1,
    } as never);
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
  ["b", {}, "silence", "the leader was silent"],
  ["a", {}, "quorum", "no quorum has confirmed the leader"],
  ["b", { cause: { type: "handover" } }, "handover", "the leader has handed over"],
  ["a", { cause: { type: "stepDown", reason: "its disk is full" } }, "handover", "its disk is full"],
  ["a", { offlineUntil: Infinity }, "connection", "a had lost its connection to NATS"],
  ["b", { offlineUntil: 1.5 }, "connection", "a had lost its connection to NATS"],
  ["b", { offlineUntil: 0.5 }, "silence", "the leader was silent"],
  [
    "b",
    { cause: { type: "handover" }, context: { fact: { epoch: 1, views: [["a", "c"]] } } },
    "members",
    "the members have changed, and b is none of them any more",
  ],
])("reports the end of %s by %j as %s", (previous, step, kind, cause) => {
  expect(after([previous, 1], ["", 1, step], ["", 2], ["c", 2]).changes.at(-1)).toEqual({
    ...{ ensemble: "demo", leader: "c", epoch: 2, previous, previousEpoch: 1, kind, cause },
    ...{ lostAtMs: 2, electedAtMs: 4, seenBy: "a", ...(previous === "b" && { heardAtMs: 1 }) },
  });
});

it("takes no epoch for that of a leader which a probe has only named", () => {
  const context = { promised: { candidate: "b" }, fact: { epoch: 1, leader: "b", views: [members] } };
  expect(after(["b", 1], ["", 1], ["c", 1, { context }], ["c", 2]).changes).toMatchObject([
    { previous: "b", leader: "c", epoch: 2, kind: "silence" },
  ]);
});

it("names the leader of the fact that it has adopted, if it has missed that leadership", () => {
  const context = { fact: { epoch: 2, leader: "c", views: [members] } };
  expect(after(["b", 1], ["", 1], ["", 3, { context }], ["a", 3]).changes).toMatchObject([
    { previous: "c", previousEpoch: 2, kind: "unseen" },
  ]);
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
