/** The test of a planted bug: one of its seeds must catch it, and the same seed must pass without it. */
import { describe, expect, it } from "vitest";
import { isFull } from "#test/support/short-run";
import { isCaught, type Plant } from "./plant.ts";
import { plants } from "./plants.ts";
import { buildSimulator } from "./simulator.ts";

const sound = await buildSimulator([]);

/** The control run, without the plant, doubles the cost, so the short run has it only for some plants. */
const hasControl = (plant: Plant): boolean => isFull || plant.control !== undefined || plants.indexOf(plant) % 4 === 0;

/** Returns the first of the plant's seeds that catches it. */
async function hunt(plant: Plant): Promise<number> {
  let mustRun = plant.edits.some(([, , after]) => /\bran\b/.test(after));
  const simulate = await buildSimulator(plant.edits, () => (mustRun = false));
  for (const seed of plant.seeds) {
    const result = await simulate({ ...plant.run(seed), seed }, plant.script);
    // An edit is not type-checked, and one that uses a name which is gone must not count as caught.
    expect(JSON.stringify(result.violations)).not.toMatch(/is not (defined|a function)|Cannot read properties/);
    if (isCaught(plant, result)) {
      expect(mustRun, "the planted code never ran").toBe(false);
      return seed;
    }
    if (plant.isFirst === true) expect(result.violations, `seed ${seed}`).toEqual([]);
  }
  throw new Error("no seed has caught the plant");
}

/** `npm test` hunts these. */
export const sample: readonly Plant[] = plants.filter((_, index) => index % 24 === 1);

/** Defines one test for each plant of `some`. */
export function describePlants(some: readonly Plant[]): void {
  describe.each(some.map((plant) => [plant.name, plant] as const))("%s", (_, plant) => {
    it(`is caught: ${plant.what}`, { timeout: 1_200_000 }, async () => {
      const seed = await hunt(plant);
      if (!hasControl(plant)) return;
      const result = await sound({ ...plant.run(seed), seed }, plant.script);
      expect(result.violations, `seed ${seed} without the plant`).toEqual([]);
      expect(isCaught(plant, result)).toBe(false);
      if (typeof plant.control === "function") expect(plant.control(result)).toBe(true);
    });
  });
}
