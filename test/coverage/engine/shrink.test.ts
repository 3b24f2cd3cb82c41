/** docs/reference/FINDINGS.md: the sequence of a fault is shrunk. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { shrink, type ShrinkOptions } from "#coverage/engine/shrink";

function shrunk(steps: readonly number[], fails: (steps: number[]) => boolean, options: ShrinkOptions<number>) {
  let best = steps;
  for (const fewer of shrink(() => best, options)) if (fails(fewer)) best = fewer;
  return best;
}

it("leaves no step that the fault does not need", () => {
  const drawn = fc.tuple(fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 1, maxLength: 40 }), fc.nat());
  fc.assert(
    fc.property(drawn, fc.constantFrom(1, 8), ([steps, seed], thoroughUpTo) => {
      const sumOf = (some: readonly number[]): number => some.reduce((sum, one) => sum + one, 0);
      const fails = (some: readonly number[]): boolean => sumOf(some) > seed % sumOf(steps);
      const best = shrunk(steps, fails, { thoroughUpTo });
      expect({ fails: fails(best), needless: best.filter((_, at) => fails(best.toSpliced(at, 1))) }).toEqual({
        fails: true,
        needless: [],
      });
    }),
  );
});

it("takes the simplest form of a step that still shows the fault", () => {
  const simpler = (step: number): number[] => [0, 1, 2].filter((one) => one < step);
  expect(shrunk([9, 9, 9], (steps) => steps.length > 1 && steps.at(-1)! > 0, { simpler })).toEqual([0, 1]);
});
