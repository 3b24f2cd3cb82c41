/** The epochs of a recovered or restored ensemble. Decision 0015. */
import { expect, it } from "vitest";
import { initialFact } from "#protocol/consensus/fact";
import {
  firstEpochIn,
  isRecoveredBetween,
  isRecoveredSince,
  maxFirstEpoch,
  recoveredRecord,
} from "#protocol/consensus/recovery";

it.each([
  [9, 4],
  [4, 9],
])("counts from the higher of the promise %i and the fact %i", (promised, accepted) => {
  const record = {
    promised: { epoch: promised, candidate: "b" },
    fact: { ...initialFact(["a", "b"]), epoch: accepted },
    trusted: false,
    restartWaitMs: 300,
  };
  const epoch = 9 + 2 ** 20 + 7;
  expect(recoveredRecord(record, "a", 7)).toMatchObject({
    promised: { epoch, candidate: "a" },
    fact: { epoch, views: [["a"]] },
    trusted: true,
    restartWaitMs: 300,
  });
  expect([8, 9].map((base) => isRecoveredSince(record, base + 2 ** 19))).toEqual([false, true]);
  expect(isRecoveredBetween(epoch, 9)).toBe(false);
});

it("takes only a first epoch that leaves room in a fencing token", () => {
  const given = [undefined, 0, maxFirstEpoch, maxFirstEpoch + 1, -1, 1.5, "1"];
  expect(given.map((firstEpoch) => firstEpochIn(JSON.stringify({ firstEpoch })))).toEqual([
    0,
    0,
    maxFirstEpoch,
    null,
    null,
    null,
    null,
  ]);
});

it("reads the first epoch of an ensemble that 0.10.0 has emptied", () => {
  expect(firstEpochIn('{"firstEpoch":5,"emptiedAt":9}')).toBe(5);
});
