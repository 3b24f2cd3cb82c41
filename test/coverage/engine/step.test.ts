/** docs/internals/TEST_GENERATOR.md, "Steps": a label and its step say the same, whatever the names contain. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { argumentsOf, baseOf, formatStep, labelOfCall, parseStep, type StepSpec, waits } from "#coverage/engine/step";

const word = fc.string({ unit: fc.constantFrom("a", "b", ":", "=", " ", "20 ms", "wait 5", "\n"), minLength: 1 });
const outsideGuards = ["is a=b", "isOpen", "a|GO:now|0"];
const guards = fc
  .shuffledSubarray(outsideGuards)
  .chain((names) => fc.tuple(...names.map((name) => fc.tuple(fc.constant(name), fc.boolean()))))
  .map((pairs) => (pairs.length === 0 ? undefined : Object.fromEntries(pairs)));
const ms = fc.oneof(fc.nat(), fc.constantFrom(0.5, 1e21, Infinity));
const kind = <T extends StepSpec["kind"]>(one: T) => fc.constant(one);
const none = fc.constant("");
const written = fc.oneof(
  fc.record({ kind: kind("send"), target: word, case: fc.oneof(none, word), guards }),
  fc.record({ kind: kind("settle"), target: word, case: word, guards }),
  fc.record({ kind: kind("advance"), target: none, case: none, ms, guards }),
);
const others = fc.oneof(
  fc.record({ kind: kind("start"), target: none, case: fc.oneof(none, word), guards }),
  fc.record({ kind: kind("advance"), target: none, case: fc.constant(waits.listed), ms: fc.nat(), guards }),
  fc.record({ kind: kind("advance"), target: none, case: fc.constantFrom(waits.timer, waits.moment), guards }),
);

it("a label gives its step back to a reader that knows the step's names", () => {
  fc.assert(
    fc.property(fc.oneof(written, others), (step: StepSpec) => {
      const sends = new Map(step.kind === "send" ? [[baseOf(step), { type: step.target }]] : []);
      const names = { outsideGuards, sends, actors: [step.target] };
      expect(parseStep(formatStep(step), names, step.kind === "start" ? "start" : undefined)).toEqual(step);
    }),
  );
});

it("the call of a written test has the label of its step", () => {
  fc.assert(
    fc.property(written, (step: StepSpec) => {
      expect(labelOfCall(step.kind, argumentsOf(step))).toBe(formatStep(step));
    }),
  );
});

it.each([
  ["PAY:large", { kind: "send", target: "PAY", case: "large" }],
  ["x:7=done, n=1", { kind: "settle", target: "x:7", case: "done, n=1" }],
  ["20 ms if lost", { kind: "advance", target: "", case: "", ms: 20 }],
])("reads %s although the chart has lost its names", (label, step) => {
  expect(parseStep(label)).toEqual(step);
});
