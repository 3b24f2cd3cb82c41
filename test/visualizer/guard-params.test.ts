/** A label shows a guard's params whole or not at all. Source: docs/reference/INSPECTOR_PAGE.md. */
import fc from "fast-check";
import { expect, it, vi } from "vitest";
import { and, createMachine, or } from "xstate";
import { chartWithParams } from "#visualizer/chart/definition";
import { worded } from "#visualizer/chart/wording";

function labelOf(guard) {
  return worded(chartWithParams(createMachine({ on: { go: { guard } } })))[0];
}

it("no part of a long text is shown, whatever stands beside it", () => {
  const drawn = fc.record({
    length: fc.integer({ min: 61, max: 600 }),
    texts: fc.integer({ min: 1, max: 30 }),
    flags: fc.integer({ min: 0, max: 80 }),
    isList: fc.boolean(),
  });
  fc.assert(
    fc.property(drawn, ({ length, texts, flags, isList }) => {
      const values = [...Array(texts).fill("§".repeat(length)), ...Array(flags).fill(true)];
      const params = isList ? values : Object.fromEntries(values.map((value, n) => [`f${n}`, value]));
      expect(labelOf({ type: "k", params }).guard).toBe("k(…)");
    }),
    { seed: 1 },
  );
});

it("params are shown up to 60 characters", () => {
  const [fits, longer] = [58, 59].map((length) => labelOf({ type: "k", params: "x".repeat(length) }).shownGuard);
  expect([fits, longer]).toEqual([`k("${"x".repeat(58)}")`, "k(…)"]);
});

it("params push no name off a label", () => {
  const operand = fc.record({
    type: fc.constantFrom("isPaid", "shipsTo", "hasEnoughStock"),
    params: fc.oneof(fc.constant(undefined), fc.nat(), fc.array(fc.constant("AT"), { maxLength: 30, size: "max" })),
  });
  fc.assert(
    fc.property(fc.constantFrom(and, or), fc.array(operand, { minLength: 2, maxLength: 4 }), (join, operands) => {
      const { shownGuard } = labelOf(join(operands));
      expect(shownGuard.match(/isPaid|shipsTo|hasEnoughStock/g)).toEqual(operands.map(({ type }) => type));
    }),
    { seed: 1 },
  );
  expect(labelOf(and([{ type: "isOver", params: 18 }, "isPaid"])).shownGuard).toBe("isOver(18) and isPaid");
});

it("a route's destination counts towards the length of its label", () => {
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 40 }), fc.integer({ min: 1, max: 70 }), (idLength, length) => {
      const guard = and([{ type: "k", params: "x".repeat(length) }, "isPaid"]);
      const states = { a: {}, b: { id: "b".repeat(idLength), route: { guard } } };
      const [{ shownGuard }] = worded(chartWithParams(createMachine({ initial: "a", states })));
      expect(shownGuard).toMatch(/^to #b+ and k(\("x+"\)|\(…\))? and isPaid$/);
    }),
    { seed: 1 },
  );
});

it("a getter of params is not called", () => {
  const get = vi.fn(() => 1);
  const machine = createMachine({ on: { go: { guard: Object.defineProperty({ type: "k" }, "params", { get }) } } });
  get.mockClear();
  expect(chartWithParams(machine).transitions[0].guard).toMatch(/^k/);
  expect(get).not.toHaveBeenCalled();
});

it("a guard behind a proxy shows its name", () => {
  expect(labelOf(new Proxy({ type: "k" }, {})).guard).toBe("k");
});
