/** Both bounds of a TTL (T1, T4) in the simulator. */
import { expect, it } from "vitest";
import { sized } from "#test/support/short-run";
import { runAlone } from "../../alone.ts";

it.each(Array.from({ length: sized(4, 100) }, (_, index) => index + 1))("seed %i keeps both bounds", async (seed) => {
  const { violations, counts } = await runAlone("expiry", { seed });
  expect(violations).toEqual([]);
  expect(counts["reads"]).toBeGreaterThan(3);
});
