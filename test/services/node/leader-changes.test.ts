/** Merging the nodes' reports of a change of leader. Source: docs/operations/MONITORING.md, "Why the leader changed". */
import { expect, it } from "vitest";
import { type LeaderChange, mergeLeaderChanges } from "#protocol/consensus/leader-change";

const report = (seenBy: string, part: Partial<LeaderChange> = {}): LeaderChange => ({
  ...{ ensemble: "demo", leader: "n2", epoch: 2, previous: "n1", cause: "the leader was silent" },
  ...{ lostAtMs: 100, electedAtMs: 200, seenBy, ...part },
});

it("takes the winner's times and the previous leader's cause, newest change first", () => {
  const older = report("n3", { epoch: 1, electedAtMs: 50 });
  const reports = [older, report("n3", { electedAtMs: 190 }), report("n1", { cause: "the node stops" }), report("n2")];
  expect(mergeLeaderChanges(reports)).toEqual([report("n2", { cause: "the node stops" }), older]);
});

it("ignores the cause of a previous leader that noticed its end only after the election", () => {
  const late = report("n1", { cause: "a leader has sent a newer state", lostAtMs: 900, electedAtMs: 900 });
  expect(mergeLeaderChanges([late, report("n2")])).toEqual([report("n2")]);
});

it("ignores the cause of a node that speaks of another leadership", () => {
  const others = ["n1", "n3"].map((seenBy) => report(seenBy, { previous: "n3", cause: "the node stops" }));
  expect(mergeLeaderChanges([...others, report("n2")])).toEqual([report("n2")]);
});
