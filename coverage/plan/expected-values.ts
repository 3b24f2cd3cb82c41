/** Replaces the user's values in the expectations of a plan. */
import type { Expectation, SearchedPlan } from "./plan.ts";

/** @param replace gets each value with the name of its place, such as `context.user` */
export function withExpectedValues(
  plan: SearchedPlan,
  replace: (value: unknown, place: string) => unknown,
): SearchedPlan {
  const each = (values: object, prefix: string): Record<string, unknown> =>
    Object.fromEntries(Object.entries(values).map(([key, one]) => [key, replace(one, prefix + key)]));
  const convert = (expect: Expectation): Expectation => ({
    ...expect,
    changes: each(expect.changes, "context."),
    effects: expect.effects.map((one) =>
      one.params === undefined ? one : { ...one, params: replace(one.params, `a parameter of ${one.type}`) },
    ),
    ...(expect.output !== undefined && { output: replace(expect.output, "the output") }),
    ...(expect.meta !== undefined && { meta: each(expect.meta, "the meta of ") }),
  });
  const tests = plan.tests.map((test) => ({
    ...test,
    first: convert(test.first),
    steps: test.steps.map((step) => ({ ...step, expect: convert(step.expect) })),
  }));
  return { ...plan, tests };
}
