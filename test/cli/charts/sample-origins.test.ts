/** `actors check --samples` finds the fields that the first context has gained, at any depth and from any helper (A12). */
import fc from "fast-check";
import { expect, it } from "vitest";
import { type CheckedCode, openDetached } from "#actors/calls/check";
import { newRecord } from "#actors/storage/actor-record";
import { checkOrigin, originOf, type Sample, sampleAddress, sampleLife } from "#cli/charts/sample-origins";
import { machineOf } from "#test/actors/support";

type Helper = (input: { name: string }) => object;

function codeOf(helper: Helper, more: Partial<CheckedCode> = {}): CheckedCode {
  const machine = machineOf({ context: ({ input }: { input: { name: string } }) => helper(input) });
  return { machine, version: 1, migrate: undefined, ...more };
}

function sampleOf(helper: Helper): Sample {
  const sample: Sample = newRecord(sampleLife, "sample", []);
  sample.origin = originOf(sample, { name: "ann" }, codeOf(helper));
  openDetached(codeOf(helper), sampleAddress(sample), sample, 0).begin({ name: "ann" }, 0);
  return sample;
}

it("a sample is refused exactly if it lacks a field that its input gets now, until migrate supplies it", () => {
  const wrappers = [
    (inner: object) => ({ inner }),
    (inner: object) => ({ "a.b": inner }),
    (inner: object) => ({ list: [inner, inner] }),
    (inner: object) => ({ map: new Map([["key", inner]]) }),
  ];
  const law = fc.property(fc.array(fc.constantFrom(...wrappers), { maxLength: 4 }), (wrap) => {
    const withFields =
      (more: object): Helper =>
      ({ name }) =>
        wrap.reduce((inner, outer) => outer(inner), { name, ...more } as object);
    const next = withFields({ greeting: "Hello" });
    const migrate: CheckedCode["migrate"] = ({ value }) => ({ value, context: next({ name: "ann" }) });
    const problemOf = (code: CheckedCode) => checkOrigin(sampleOf(withFields({})), code).problem;
    expect(problemOf(codeOf(next))).toContain("greeting");
    expect(problemOf(codeOf(next, { version: 2, migrate }))).toBeUndefined();
    expect(problemOf(codeOf(withFields({ note: undefined })))).toBeUndefined();
  });
  fc.assert(law, { numRuns: 30 });
});

it("names that come from the clock or from chance are no new fields", () => {
  const helper: Helper = () => ({ calls: { [`at${Date.now()}`]: 1, [`id${Math.random()}`]: 1 } });
  expect(checkOrigin(sampleOf(helper), codeOf(helper))).toEqual({});
});

it("warns of a sample without an input, and of one whose input is refused now", () => {
  const sample = sampleOf((input) => input);
  const refusing = codeOf(() => JSON.parse("{") as object);
  expect([checkOrigin({ ...sample, origin: undefined }, refusing), checkOrigin(sample, refusing)]).toEqual([
    { doubts: [expect.stringContaining("run --update")] },
    { doubts: [expect.stringContaining("refuses now")] },
  ]);
});
