/** Source: docs/reference/GUARANTEES.md, "Availability". */
import { beforeAll, describe, expect, test } from "vitest";
import { hardWorlds } from "./hard-worlds.mjs";
import { brokenLaws } from "./laws.mjs";
import * as sources from "./sources.ts";
import { drawWorld } from "./worlds.mjs";

test.each(Object.entries(hardWorlds))("the laws hold when %s", async (_, world) => {
  expect(await brokenLaws(sources, world)).toEqual([]);
});

/** These are faults: each world breaks a law. Where a node causes the delay, its log must name the cause. */
describe.each([
  // The late vote raises the backoff to the length of the hang, and a split election waits that long.
  ["candidates collide after a hung disk has sent a late vote", 395_251_573, /extends its timeouts/],
  // The recovery of the dead leader's last commit takes the failover past its bound.
  ["a new leader has a commit to complete, on fsyncs of 2 s", 742_101_820, /has completed the last commits/],
  ["a new leader has a commit to complete, on fsyncs of 300 ms", 210_508_585, /has completed the last commits/],
  ["a new leader has a commit to complete, over round trips of 80 ms", 488_766_344, /has completed the last commits/],
  // With fixed members, a watch's page waits 2 s for copies, and its rewrites then fill the leader's link.
  ["a watch reads old values from a new leader on a slow link", 345_790_090, /replicates the keys of earlier leaders/],
  ["a watch does so after two failovers", 210_508_504, /replicates the keys of earlier leaders/],
])("when %s", (_, seed, cause) => {
  const messages = [];
  let broken;
  beforeAll(async () => {
    broken = await brokenLaws(sources, drawWorld(seed), ({ message }) => messages.push(message));
  });

  test.fails("the laws hold", () => expect(broken).toEqual([]));
  test("the log names the cause", () => expect(messages).toContainEqual(expect.stringMatching(cause)));
});

// These are faults: other writes delay a candidate's request into its rival's turn, and a commit's recovery then ends after the bound.
test.fails.each([
  [3, 210_508_502],
  [4, 986_350_828],
])("the laws hold when a failover on fsyncs of 2 s takes %i elections", async (_, seed) => {
  expect(await brokenLaws(sources, drawWorld(seed))).toEqual([]);
});

// These are faults: a read that the new leader refuses waits another second. See refused-reads.sim.test.ts.
test.fails.each([218_281_508, 488_766_274, 488_766_343, 768_749_010])(
  "the laws hold when a new leader refuses the open gets of world %i",
  async (seed) => expect(await brokenLaws(sources, drawWorld(seed))).toEqual([]),
);
