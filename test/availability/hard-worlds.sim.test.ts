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

// This is a fault: while the nodes store the ages of their directories, a leader sheds commits that could have finished.
test.fails.each([6_100_014, 395_251_528])("the laws hold in the world %i", async (seed) => {
  expect(await brokenLaws(sources, drawWorld(seed))).toEqual([]);
});
