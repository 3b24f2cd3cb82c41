/** Replaces the user's values in the expectations of a plan. */
import type { Expectation, SearchedPlan } from "./plan.ts";

/** Gets a value with its place, such as `context.user`. `valueIn` reads that place of another expectation. */
type Replace = (value: unknown, place: string, valueIn: (other: Expectation) => unknown) => unknown;

export function withValuesOf(expect: Expectation, replace: Replace): Expectation {
  const each = (part: "changes" | "meta", prefix: string): Record<string, unknown> =>
    Object.fromEntries(
      Object.entries(expect[part] ?? {}).map(([key, one]) => [
        key,
        replace(one, prefix + key, (other) => other[part]?.[key]),
      ]),
    );
  return {
    ...expect,
    changes: each("changes", "context."),
    effects: expect.effects.map((one, at) => {
      const valueIn = (other: Expectation): unknown => other.effects[at]?.params;
      return one.params === undefined
        ? one
        : { ...one, params: replace(one.params, `a parameter of ${one.type}`, valueIn) };
    }),
    ...(expect.calls !== undefined && { calls: replace(expect.calls, "a call of an action", (other) => other.calls) }),
    ...(expect.output !== undefined && { output: replace(expect.output, "the output", (other) => other.output) }),
    ...(expect.meta !== undefined && { meta: each("meta", "the meta of ") }),
  };
}

/** @param replace gets each value with the name of its place, and whether the start has it */
export function withExpectedValues(
  plan: SearchedPlan,
  replace: (value: unknown, place: string, isStart: boolean) => unknown,
): SearchedPlan {
  const convert = (expect: Expectation, isStart = false): Expectation =>
    withValuesOf(expect, (value, place) => replace(value, place, isStart));
  const tests = plan.tests.map((test) => ({
    ...test,
    first: convert(test.first, true),
    steps: test.steps.map((step) => ({ ...step, expect: convert(step.expect) })),
  }));
  return { ...plan, tests };
}
