/** docs/internals/TEST_GENERATOR.md, "How payloads are found": the tracer leaves the inner loops of a costly action alone. */
import { assign, createMachine } from "xstate";
import { expect, it } from "vitest";
import { defineModel, planTests } from "#coverage/coverage";

it("runs the originals of an action's indirect helpers once a step has made many comparisons", () => {
  const calls = { all: 0 };
  // An instrumented copy has its own copy of this variable, but shares `calls`.
  let originalCalls = 0;
  const isEven = (n: number): boolean => {
    calls.all += 1;
    originalCalls += 1;
    return n % 2 === 0;
  };
  const countEven = (length: number): number => Array.from({ length }).filter((_, n) => isEven(n)).length;
  const count = assign({ even: () => countEven(10_000) });
  planTests(defineModel(createMachine({ on: { count: { actions: count } } })), { cover: ["conditions"] });
  const copyCalls = calls.all - originalCalls;
  expect(copyCalls).toBeGreaterThan(0);
  expect(copyCalls).toBeLessThan(originalCalls / 5);
});
