/** Keeps the secrets of the environment out of the expectations of written tests. */
import type { Expectation, Plan } from "../plan/plan.ts";
import type { Secrets } from "../secrets.ts";
import { anything, isRecord } from "../values.ts";

export function withoutSecretValues(plan: Plan, secrets: Secrets): { plan: Plan; notices: string[] } {
  const notices = new Set<string>();
  const hide = (value: unknown, place: string, above: readonly unknown[] = []): unknown => {
    if (!secrets.areIn(value)) return value;
    notices.add(`${place} holds a secret: that value is not compared`);
    if (above.includes(value)) return anything;
    const inner = (part: unknown): unknown => hide(part, place, [...above, value]);
    if (Array.isArray(value)) return value.map(inner);
    if (!isRecord(value) || secrets.areIn(Object.keys(value))) return anything;
    return Object.fromEntries(Object.entries(value).map(([key, part]) => [key, inner(part)]));
  };
  const loosen = (expect: Expectation): Expectation => ({
    ...expect,
    changes: Object.fromEntries(Object.entries(expect.changes).map(([key, one]) => [key, hide(one, `context.${key}`)])),
    effects: expect.effects.map((one) =>
      one.params === undefined ? one : { ...one, params: hide(one.params, `a parameter of ${one.type}`) },
    ),
    ...(expect.output !== undefined && { output: hide(expect.output, "the output") }),
  });
  const tests = plan.tests.map((test) => ({
    ...test,
    first: loosen(test.first),
    steps: test.steps.map((step) => ({ ...step, expect: loosen(step.expect) })),
  }));
  return { plan: notices.size === 0 ? plan : { ...plan, tests }, notices: [...notices] };
}
