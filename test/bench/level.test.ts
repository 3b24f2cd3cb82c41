/** The warm-up of "Method" in docs/reference/PERFORMANCE.md. */
import { expect, it } from "vitest";
import { untilLevel } from "../../bench/level.ts";

it.each([
  ["ends after four periods of a constant rate", [100, 100, 100, 100, 100], 4, true],
  ["goes on until a rising rate is level", [80, 120, 180, 245, 250, 248, 252], 6, true],
  ["does not take one slow period for a plateau", [80, 120, 180, 20, 250, 250, 250, 250], 7, true],
  ["ends at its time limit if the rate keeps rising", [1, 2, 3, 4, 5, 6, 7, 8, 9], 8, false],
  ["does not call an outage level", [0, 0, 0, 0, 0, 0, 0, 0, 0], 8, false],
])("a warm-up %s", async (_, rates, periods, isLevel) => {
  let seconds = 0;
  const result = await untilLevel(
    async () => rates[seconds++] ?? Number.NaN,
    8000,
    () => 1000 * seconds,
  );
  expect(result).toEqual({ rates: rates.slice(0, periods), isLevel });
});
