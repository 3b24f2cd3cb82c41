// @module-tag sweeps
/** The design of the expiry clock (decision 0020; T1) in the exhaustive model, first whole and then without each of its parts. */
import { expect, it } from "vitest";
import { type ClockPart, clockParts, exploreClock } from "./clock-model.ts";
import { sized } from "#test/support/short-run";

it("no leader takes an entry for older than it is", { timeout: 1_800_000 }, () => {
  const result = exploreClock(sized({ epochs: 3, readings: 1 }, { epochs: 4, readings: 1 }));
  expect(result).toMatchObject({ violation: null, complete: true });
});

it.each(Object.keys(clockParts) as ClockPart[])("an entry ends early without %s", { timeout: 600_000 }, (part) => {
  expect(exploreClock({ epochs: 3, readings: 1, without: [part] }).violation?.rule).toBe("early");
});
