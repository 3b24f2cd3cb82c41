/** The simulator detects each planted bug. See docs/internals/RELIABILITY.md, "Planted bugs". */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { describePlants, sample } from "./hunt.ts";
import { isCaught } from "./plant.ts";
import { plants } from "./plants.ts";
import { buildSimulator } from "./simulator.ts";

describePlants(plants.filter((plant) => !sample.includes(plant)));

describe("the plants", () => {
  const read = (page: string): string =>
    readFileSync(join(import.meta.dirname, "../../../docs/internals", page), "utf8");
  const planted = new Set(plants.map(({ name }) => name.split(" ")[0]));

  it("cover every rule of PROTOCOL.md but those that RELIABILITY.md explains", () => {
    const rulesIn = (page: string): string[] =>
      [...read(page).matchAll(/^\| (R\d+) \|/gm)].map(([, rule = ""]) => rule);
    expect(rulesIn("PROTOCOL.md").length).toBeGreaterThan(20);
    expect(rulesIn("PROTOCOL.md").filter((rule) => !planted.has(rule))).toEqual(rulesIn("RELIABILITY.md"));
  });
});

// With PLANTED_RATES=1, these tests print how many of each plant's seeds catch it.
if (process.env["PLANTED_RATES"] !== undefined)
  describe.each(plants.map((plant) => [plant.name, plant] as const))("%s", (name, plant) => {
    it("is measured", { timeout: 600_000 }, async () => {
      const simulate = await buildSimulator(plant.edits);
      const judges = new Map<string, number>();
      let caught = 0;
      for (const seed of plant.seeds) {
        const result = await simulate({ ...plant.run(seed), seed }, plant.script);
        if (isCaught(plant, result)) caught += 1;
        for (const judge of new Set(result.violations.map((violation) => violation.judge)))
          judges.set(judge, (judges.get(judge) ?? 0) + 1);
      }
      const others = [...judges].map(([judge, count]) => `${judge} ${count}`).join(", ");
      process.stdout.write(`${name}: ${caught} of ${plant.seeds.length} (${others})\n`);
      expect(caught).toBeGreaterThan(0);
    });
  });
