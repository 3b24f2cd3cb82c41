/** Source: docs/reference/GUARANTEES.md, "Availability". */
import { expect, test } from "vitest";
import { hardWorlds } from "./hard-worlds.mjs";
import { brokenLaws } from "./laws.mjs";
import * as sources from "./sources.ts";
import { drawWorld } from "./worlds.mjs";

test.each(Object.entries(hardWorlds))("the laws hold when %s", async (_, world) => {
  expect(await brokenLaws(sources, world)).toEqual([]);
});

// This is a fault: the late vote raises the backoff to the length of the hang, and a split election waits that long.
test.fails("the laws hold when candidates collide after a hung disk has sent a late vote", async () => {
  expect(await brokenLaws(sources, drawWorld(395_251_573))).toEqual([]);
});

// This is a fault: on fsyncs of 2 s, the recovery of the dead leader's last commit takes the failover past its bound.
test.fails("the laws hold when a new leader with a slow disk has a commit to complete", async () => {
  expect(await brokenLaws(sources, drawWorld(742_101_820))).toEqual([]);
});

// This is a fault: with fixed members, a watch's page waits 2 s for copies, and its rewrites then fill the leader's link.
test.fails("the laws hold when a watch reads old values from a new leader on a slow link", async () => {
  expect(await brokenLaws(sources, drawWorld(345_790_090))).toEqual([]);
});

// This is a fault: after a watch's large page, the client expects each get to be as large, and sends few at a time.
test.fails("the laws hold when a watch catches up between the gets of a failover", async () => {
  expect(await brokenLaws(sources, drawWorld(218_281_508))).toEqual([]);
});
