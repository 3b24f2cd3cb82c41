/** The workloads `gateway` and `locks`, which compete for one lock. */
import { expect, it } from "vitest";
import { sized } from "#test/support/short-run";
import { runAlone } from "../../alone.ts";

it.each(Array.from({ length: sized(3, 100) }, (_, index) => index + 1))("seed %i is clean", async (seed) => {
  const { violations, counts } = await runAlone("gateway", { seed, minutes: 0.1, workloads: ["gateway", "locks"] });
  expect(violations).toEqual([]);
  expect(counts["acquire: ok"]).toBeGreaterThan(0);
});
