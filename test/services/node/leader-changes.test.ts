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

const offline = { kind: "connection", cause: "NATS was lost" };

it.each([
  ["a winner that has lost the leader before the others", report("n2", { ...offline, heardAtMs: 10 })],
  ["a winner that has missed a leadership", report("n2", { previous: "n3", previousEpoch: 0, heardAtMs: 99 })],
  ["a voter", report("n2", { kind: "election", cause: "another member has begun an election", heardAtMs: 99 })],
])("does not take the cause of %s", (_, other) => {
  const witness = report("n3", { kind: "silence", previousEpoch: 1, heardAtMs: 90 });
  expect(mergeLeaderChanges([{ previousEpoch: 1, ...other }, witness])).toEqual([witness]);
});

it.each([
  ["the followers", report("n1", { kind: "quorum" }), report("n2", offline)],
  ["the previous leader, however late", report("n1", { ...offline, lostAtMs: 900 }), report("n2", { kind: "silence" })],
])("says that NATS was lost if %s had lost it", (_, ...reports) => {
  expect(mergeLeaderChanges(reports)).toEqual([report("n2", offline)]);
});
