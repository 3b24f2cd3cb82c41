// @module-tag quick
/** Source: docs/internals/SIMULATOR.md, "Laws of availability". The gate's step `worlds` draws more. */
import { expect, test } from "vitest";
import { brokenLaws } from "./laws.mjs";
import * as sources from "./sources.ts";
import { drawWorld } from "./worlds.mjs";

test.each([1, 2, 3])("the laws hold in world %i", async (seed) => {
  expect(await brokenLaws(sources, drawWorld(seed))).toEqual([]);
});
