/** A write that a complete copy of a later leader lacks never comes back. PROTOCOL R24. */
import { expect, it } from "vitest";
import { newestOf, supersedes } from "#protocol/consensus/copied-epoch";

const ballotIn = (epoch: number) => ({ epoch, seq: 1 });

it.each([
  [4, 3, 0, 0, true],
  [3, 4, 0, 0, false],
  [4, 4, 0, 0, false],
  [4, 3, 4, 0, true],
  [4, 3, 5, 0, false],
  [3, 4, 5, 5, false],
  [4, 3, 5, 6, true],
  [3, 4, 0, 5, true],
  [3, 4, 0, 4, false],
  [4, 4, 0, 5, false],
])(
  "epoch %i replaces epoch %i, if the reader has copied %i and the member %i: %s",
  (remote, local, base, copied, expected) => {
    expect(supersedes(ballotIn(remote), ballotIn(local), base, copied)).toBe(expected);
  },
);

it.each([
  [0, 4],
  [4, 4],
  [5, 3],
])("of the epochs 3 and 4, if the holder of 3 has copied %i, %i counts", (copiedEpoch, epoch) => {
  const replicas = [
    { object: { ballot: ballotIn(3) }, copiedEpoch },
    { object: { ballot: ballotIn(4) }, copiedEpoch: 0 },
  ];
  expect([replicas, replicas.toReversed(), []].map((list) => newestOf(list)?.ballot.epoch)).toEqual([
    epoch,
    epoch,
    undefined,
  ]);
});
