// @module-tag sweeps
/** Witnessed gets (decision 0046; PROTOCOL R35) in the exhaustive model, first whole and then without each of its parts. */
import { expect, it } from "vitest";
import { sized } from "#test/support/short-run";
import {
  exploreWitnesses,
  witnessChanges,
  type WitnessOptions,
  type WitnessPart,
  witnessParts,
} from "./witness-model.ts";

it.each(Object.keys(witnessChanges) as WitnessOptions["change"][])(
  "no get is stale during a change: %s",
  { timeout: 1_800_000 },
  (change) => {
    expect(exploreWitnesses({ change, epochs: sized(2, 3) })).toMatchObject({ violation: null, complete: true });
  },
);

it.each(Object.keys(witnessParts) as WitnessPart[])("a get is stale without %s", (part) => {
  expect(exploreWitnesses({ epochs: 2, without: [part] }).violation?.rule).toBe("stale");
});
