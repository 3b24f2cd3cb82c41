/** docs/operations/MONITORING.md, "Health", in the simulator: an operator who wipes a node at each healthy verdict loses nothing. */
import { expect, it, vi } from "vitest";
import { RingPart } from "#services/ring/ring-part";
import { sized } from "#test/support/short-run";
import { runAlone } from "./alone.ts";

it.each(Array.from({ length: sized(2, 40) }, (_, index) => index + 1))("seed %i loses nothing", async (seed) => {
  const { violations, counts } = await runAlone("wipes", { seed });
  expect(violations).toEqual([]);
  expect(Math.min(counts["wipe"] ?? 0, counts["ringWrites"] ?? 0, counts["entries"] ?? 0)).toBeGreaterThanOrEqual(3);
});

it("keys are lost if the ring's problems are left out of the nodes' lists", async () => {
  vi.spyOn(RingPart.prototype, "findings").mockReturnValue({});
  const judges = new Set<string>();
  for (let seed = 5; seed <= 100 && !judges.has("ring-lost"); seed += 1) {
    for (const { judge } of (await runAlone("wipes", { seed, settings: { ringHandoffRate: 50 } })).violations)
      judges.add(judge);
    vi.clearAllMocks();
  }
  expect(judges).toContain("ring-lost");
});

it("a ring write that a silent node has applied has an unknown outcome, although the next node refuses it", async () => {
  expect((await runAlone("wipes", { seed: 5 })).violations).toEqual([]);
});
