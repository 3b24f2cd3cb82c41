/** Keeps the secrets of the environment out of written tests. */
import { QuorateError } from "#common/errors";
import { withExpectedValues } from "../plan/expected-values.ts";
import type { SearchedPlan } from "../plan/plan.ts";
import { Secrets } from "../secrets.ts";
import { anything, isRecord, quoted } from "../values.ts";

/** @throws QuorateError CONFIG if a test file has a name with a secret, for which no wildcard can stand */
export function checkNamesIn(text: string, source: string): void {
  const secrets = Secrets.inData(source);
  const name = secrets.names().find((one) => text.includes(quoted(one).slice(1, -1)));
  if (name !== undefined)
    throw new QuorateError(
      "CONFIG",
      `the name ${quoted(secrets.masked(name))} in the chart has the value of an environment variable, which its tests would contain: give it a fixed name`,
    );
}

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
