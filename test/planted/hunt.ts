/** The test of a planted bug: one of its seeds must catch it, and the same seed must pass without it. */
import { describe, expect, it } from "vitest";
import { isFull } from "#test/support/short-run";
import { isCaught, type Plant } from "./plant.ts";
import { plants } from "./plants.ts";
import { importSimulator } from "./simulator.ts";

const sound = await importSimulator([], () => undefined);

/**
 * The control run, without the plant, doubles the cost. The short run has it for a sample of the plants, and
 * `npm run test:full` for all.
 */
const controlEvery = 4;

/** Runs the plant's seeds until one is caught. */
async function hunt(plant: Plant): Promise<{ readonly seed: number; readonly ran: number } | null> {
  let ran = 0;
  const simulate = await importSimulator(plant.variant, () => void (ran += 1));
  for (const seed of plant.seeds) {
    const result = await simulate({ ...plant.run(seed), seed }, plant.script);
    if (isCaught(plant, result)) return { seed, ran };
  }
  return null;
}

/** `npm test` hunts these. */
export const sample: readonly Plant[] = plants.filter((_, index) => index % 24 === 1);

/** Defines one test for each plant of `some`. */
export function describePlants(some: readonly Plant[]): void {
  describe.each(some.map((plant) => [plant.name, plant] as const))("%s left out", (_, plant) => {
    it(`is caught: ${plant.what}`, { timeout: 600_000 }, async () => {
      const caught = await hunt(plant);
      expect(caught, "no seed was caught").not.toBeNull();
      expect(caught?.ran, "the planted code never ran").toBeGreaterThan(0);
      if (!isFull && plants.indexOf(plant) % controlEvery !== 0) return;
      // The same run without it.
      const seed = caught?.seed ?? 0;
      const result = await sound({ ...plant.run(seed), seed }, plant.script);
      expect(result.violations, `seed ${seed} without the plant`).toEqual([]);
      expect(isCaught(plant, result)).toBe(false);
    });
  });
}
