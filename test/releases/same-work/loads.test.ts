/** The comparison of loads keeps its bounds, and excuses only what is listed. Source: docs/internals/RELIABILITY.md. */
import { expect, it } from "vitest";
import { complaintsAbout } from "./complaints.mjs";
import { differences } from "./differences.mjs";
import { problemOfLoad } from "./loads.mjs";

const old = { completed: 100, medianMs: 10 };
const none = { completed: 0, medianMs: null };

it("a build may complete 98 % of the calls at twice the latency, and no less", () => {
  expect(problemOfLoad({ completed: 98, medianMs: 20 }, old)).toBeUndefined();
  expect(problemOfLoad({ completed: 97, medianMs: 1 }, old)).toContain("97 calls");
  expect(problemOfLoad({ completed: 200, medianMs: 20.1 }, old)).toContain("20.1 ms");
  expect(problemOfLoad(none, old)).toContain("0 calls");
  expect(problemOfLoad(old, none)).toBeUndefined();
});

const listed = { work: "puts", release: "a" };
const differs = { ...listed, problem: "slow" };

it("accepts a listed difference", () => {
  expect(complaintsAbout([differs, { work: "gets", release: "a" }], [listed])).toEqual([]);
});

it.each([
  ["other work", [differs, { ...differs, work: "gets" }], [listed]],
  ["the same work against another release", [differs, { ...differs, release: "b" }], [listed]],
  ["a listed difference that is gone", [listed], [listed]],
  ["an empty run", [], []],
])("refuses %s", (_, results, list) => {
  expect(complaintsAbout(results, list)).toHaveLength(1);
});

it("each difference has a reason", () => {
  expect([...differences.loads, ...differences.tools].filter(({ reason }) => !reason)).toEqual([]);
});
