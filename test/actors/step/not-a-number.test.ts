/** A step that makes a NaN out of none fails (A12). */
import fc from "fast-check";
import { expect, it } from "vitest";
import { assign, fromPromise, raise, spawnChild } from "xstate";
import type { Code } from "#actors/step/code";
import { newRecord } from "#actors/storage/actor-record";
import { runtimeIn } from "../made-records.ts";
import { machineOf } from "../support.ts";

const implementations = { actors: { charge: fromPromise(async () => 1) }, actions: { mail: () => undefined } };

/** Starts an actor, and opens it with the code that has these parts. */
function opened(context: object, config: object, code: Partial<Code> = {}) {
  const open = (more: object, record = newRecord("L", "a", []), options = {}) => {
    const machine = machineOf({ context: () => structuredClone(context), ...more }, implementations);
    return runtimeIn({} as never, machine, options).runtime.open("a", record);
  };
  return open(config, open({}).begin(undefined, 0).record, code);
}

const wrappers = [
  (inner: unknown) => [0, inner],
  (inner: unknown) => ({ inner }),
  (inner: unknown) => new Map([["key", inner]]),
  (inner: unknown) => new Set([inner]),
];
const places = [
  (made: unknown) => assign({ made: () => made }),
  (made: unknown) => assign(({ context }) => Object.assign(context, { made })),
  (made: unknown) => ({ type: "mail", params: () => made }),
  (made: unknown) => spawnChild("charge", { input: () => made }),
  (made: unknown) => raise(() => ({ type: "LATER", made }), { delay: 5 }),
];

it("wherever a step puts a number, it fails exactly if that is a NaN which it was not given", () => {
  const drawn = fc.record({
    number: fc.constantFrom(Number.NaN, Number.NaN, Infinity, 0),
    wrap: fc.array(fc.constantFrom(...wrappers), { maxLength: 3 }),
    place: fc.constantFrom(...places),
    source: fc.constantFrom("none", "none", "context", "event"),
  });
  fc.assert(
    fc.property(drawn, ({ number, wrap, place, source }) => {
      const made = () => wrap.reduce<unknown>((inner, outer) => outer(inner), number);
      const step = opened({ given: source === "context" ? made() : 0 }, { on: { GO: { actions: place(made()) } } });
      const go = () => step.apply({ type: "GO", given: source === "event" ? made() : 0 }, 0);
      if (Number.isNaN(number) && source === "none") expect(go).toThrow(/has thrown.*would be NaN/);
      else expect(go().record.steps).toBe(2);
    }),
  );
});

it("a migration and an added invoke make none either", () => {
  const migrate: Code["migrate"] = ({ value }) => ({ value, context: { cents: Number.NaN } });
  expect(() => opened({}, {}, { version: 2, migrate })).toThrow('"context.cents" would be NaN');
  const invoke = { src: "charge", input: () => Number.NaN };
  expect(() => opened({}, { invoke }, { version: 2 })).toThrow('"charge.input" would be NaN');
});
