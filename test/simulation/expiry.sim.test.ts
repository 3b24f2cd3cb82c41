/** Both bounds of a TTL (T1, T4) in the simulator, and the proof that the checker notices a breach of each. */
import { afterEach, expect, it, vi } from "vitest";
import { Expiries } from "#services/features/expiry/expiries";
import { ExpiryClock } from "#services/features/expiry/expiry-clock";
import { sized } from "#test/support/short-run";
import { runAlone } from "./alone.ts";

afterEach(() => void vi.restoreAllMocks());

it.each(Array.from({ length: sized(4, 100) }, (_, index) => index + 1))("seed %i keeps both bounds", async (seed) => {
  const { violations, counts } = await runAlone("expiry", { seed });
  expect(violations).toEqual([]);
  expect(counts["reads"]).toBeGreaterThan(3);
});

const { timeOf, keep } = ExpiryClock.prototype;
const faults = {
  "a new leader starts each TTL again": [
    "late",
    () => vi.spyOn(ExpiryClock.prototype, "timeOf").mockReturnValue(Infinity),
  ],
  "a leader hands over without storing the clock": [
    "late",
    () => vi.spyOn(Expiries.prototype, "handOver").mockReturnValue(),
  ],
  "a leader does not store the clock while it leads": [
    "late",
    () => vi.spyOn(ExpiryClock.prototype, "keep").mockReturnValue(),
  ],
  "a leader takes every TTL for a long one": [
    "late",
    () =>
      vi.spyOn(ExpiryClock.prototype, "keep").mockImplementation(function (this: ExpiryClock) {
        keep.call(this, 86_400_000);
      }),
  ],
  "a leader counts 50 ms that have not passed": [
    "early",
    () =>
      vi.spyOn(ExpiryClock.prototype, "timeOf").mockImplementation(function (this: ExpiryClock, stamp) {
        return timeOf.call(this, stamp) - 50;
      }),
  ],
} as const;

it.each(Object.entries(faults))("the checker fails if %s", async (_, [end, plant]) => {
  plant();
  let found = "";
  for (let seed = 1; seed <= 60 && found === ""; seed += 1) {
    found = (await runAlone("expiry", { seed })).violations[0]?.what ?? "";
    vi.clearAllMocks();
  }
  expect(found).toMatch(new RegExp(`ms ${end}$`));
});
