/** Replaces the user's values in the expectations of a plan. */
import type { Expectation, SearchedPlan } from "./plan.ts";

/** @param replace gets each value with the name of its place, such as `context.user`, and whether the start has it */
export function withExpectedValues(
  plan: SearchedPlan,
  replace: (value: unknown, place: string, isStart: boolean) => unknown,
): SearchedPlan {
  const each = (values: object, prefix: string, isStart: boolean): Record<string, unknown> =>
    Object.fromEntries(Object.entries(values).map(([key, one]) => [key, replace(one, prefix + key, isStart)]));
  const convert = (expect: Expectation, isStart = false): Expectation => ({
    ...expect,
    changes: each(expect.changes, "context.", isStart),
    effects: expect.effects.map((one) =>
      one.params === undefined ? one : { ...one, params: replace(one.params, `a parameter of ${one.type}`, isStart) },
    ),
    ...(expect.output !== undefined && { output: replace(expect.output, "the output", isStart) }),
    ...(expect.meta !== undefined && { meta: each(expect.meta, "the meta of ", isStart) }),
  });
  const tests = plan.tests.map((test) => ({
    ...test,
    first: convert(test.first, true),
    steps: test.steps.map((step) => ({ ...step, expect: convert(step.expect) })),
  }));
  return { ...plan, tests };
}
