/** The gate wants the exit code of a release from `coverage` and `check`, in at most three times its CPU time. */
import { expect, it } from "vitest";
import { isBroken, problemOf } from "./tools-rule.mjs";

const done = { end: "done", code: 0, seconds: 2 } as const;

it("accepts three times the CPU time, and no more", () => {
  expect(problemOf({ ...done, seconds: 6 }, done)).toBeUndefined();
  expect(problemOf({ ...done, seconds: 6.1 }, done)).toContain("6.1 s");
});

it("wants the same exit code, also if it is that of a finding", () => {
  const found = { ...done, code: 1 };
  expect(problemOf(found, found)).toBeUndefined();
  expect(problemOf(found, done)).toContain("exits with 1");
  expect(problemOf(done, found)).toContain("exits with 0");
});

it.each(["absent", "stalled", "crashed", "no report"] as const)("a release is no yardstick after: %s", (end) => {
  expect(problemOf(done, { end, code: 2, seconds: 0.1 })).toBeUndefined();
});

it.each(["absent", "stalled", "crashed", "no report"] as const)("refuses %s, even if the release does alike", (end) => {
  expect(problemOf({ ...done, end }, { ...done, end })).toContain("The candidate");
});

it("refuses a release that fails to load most charts", () => {
  const failed = { ...done, end: "no report" } as const;
  expect(isBroken([done, done, failed])).toBe(false);
  expect(isBroken([done, failed, failed])).toBe(true);
});
