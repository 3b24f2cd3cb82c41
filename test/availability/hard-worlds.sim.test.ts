/** Source: docs/reference/GUARANTEES.md, "Availability". */
import { expect, test } from "vitest";
import { hardWorlds } from "./hard-worlds.mjs";
import { brokenLaws } from "./laws.mjs";
import * as sources from "./sources.ts";

test.each(Object.entries(hardWorlds))("the laws hold when %s", async (_, world) => {
  expect(await brokenLaws(sources, world)).toEqual([]);
});
