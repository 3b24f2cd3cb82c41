// @module-tag sweeps
/** The chain of one key, with all parts of decision 0043 and without each of them. */
import { expect, it } from "vitest";
import { type ChainPart, chainParts, exploreChain } from "./chain-model.ts";
import { sized } from "#test/support/short-run";

it("no failover loses an answered write, or hides a change from a watcher (R2, W5)", () => {
  expect(exploreChain({ writes: sized(3, 5) })).toMatchObject({ violation: null, complete: true });
});

it.each(Object.entries(chainParts) as [ChainPart, string][])("something goes wrong without %s: %s", (part) => {
  expect(exploreChain({ writes: 3, without: [part] }).violation?.rule).toBe(part === "quorum" ? "lost" : "watch");
});
