/** Keeps the secrets of the environment out of the expectations of written tests. */
import { withExpectedValues } from "../plan/expected-values.ts";
import type { SearchedPlan } from "../plan/plan.ts";
import type { Secrets } from "../secrets.ts";
import { anything, isRecord } from "../values.ts";

export function withoutSecretValues(plan: SearchedPlan, secrets: Secrets): { plan: SearchedPlan; notices: string[] } {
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
  const safe = withExpectedValues(plan, hide);
  return { plan: notices.size === 0 ? plan : safe, notices: [...notices] };
}
