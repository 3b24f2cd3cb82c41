/** Keeps the secrets of the environment out of written tests. */
import { QuorateError } from "#common/errors";
import { withExpectedValues } from "../plan/expected-values.ts";
import type { SearchedPlan } from "../plan/plan.ts";
import { noteDerived, Secrets } from "../engine/secrets.ts";
import { anything, isRecord, literal, quoted } from "../engine/values.ts";
import type { SecondRun } from "../engine/second-run.ts";
import { withoutDifferingValues } from "../run/differing-values.ts";
import type { LoadedModel } from "./load.ts";

function keysIn(value: unknown, seen = new Set<unknown>()): string[] {
  if (seen.has(value) || !(Array.isArray(value) || isRecord(value))) return [];
  seen.add(value);
  return Object.entries(value).flatMap(([key, part]) => [key, ...keysIn(part, seen)]);
}

/** Lists the names that only a run shows: those of enqueued actions, and the fields of payloads. */
function namesInTests({ tests }: SearchedPlan): string[] {
  const steps = tests.flatMap((test) => test.steps);
  const effects = [...tests.map(({ first }) => first), ...steps.map(({ expect }) => expect)].flatMap(
    (one) => one.effects,
  );
  const payloads = steps.map((step) =>
    step.kind === "send" ? step.event : step.kind === "settle" && Object.values(step.outcome),
  );
  const actions = effects.map(({ type }) => type).filter((type) => type !== "spawn" && type !== "stop");
  return [...new Set([...actions, ...keysIn([payloads, tests.map(({ input }) => input)])])];
}

/** @throws QuorateError CONFIG if a test file has a name with a secret, for which no wildcard can stand */
export function checkNamesIn(text: string, plan: SearchedPlan, source: string): void {
  const secrets = Secrets.inData(source).inSteps();
  const name = secrets.names(namesInTests(plan)).find((one) => text.includes(quoted(one).slice(1, -1)));
  if (name !== undefined)
    throw new QuorateError(
      "CONFIG",
      `the name ${quoted(secrets.masked(name))} in the chart has the value of an environment variable, which its tests would contain: give it a fixed name`,
    );
}

const payloadsIn = ({ model: { input, inputs, events, outcomes } }: SearchedPlan): string =>
  literal([input, inputs, events, outcomes]);

/** Gives up the values that differ in the second run, and those in which a secret can be read. */
export function withoutSecretValues(
  plan: SearchedPlan,
  { text, from }: LoadedModel,
  second: SecondRun | undefined,
): { plan: SearchedPlan; notices: string[] } {
  const notices = new Set<string>();
  const notice = (place: string): unknown => notices.add(`${place} holds a secret: that value is not compared`);
  // A secret can also choose between values that are public.
  const source = second === undefined || from.isModel ? text : text + payloadsIn(plan);
  const noteDiffering = (value: unknown, place: string): void => {
    notice(place);
    noteDerived(value, source);
  };
  const common = second === undefined ? plan : withoutDifferingValues(plan, second, from.isModel, noteDiffering);
  const secrets = Secrets.inData(text);
  const hide = (sought: Secrets, value: unknown, place: string, above: readonly unknown[] = []): unknown => {
    if (!sought.areIn(value)) return value;
    notice(place);
    if (above.includes(value)) return anything;
    const inner = (part: unknown): unknown => hide(sought, part, place, [...above, value]);
    if (Array.isArray(value)) return value.map(inner);
    if (!isRecord(value) || sought.areIn(Object.keys(value))) return anything;
    return Object.fromEntries(Object.entries(value).map(([key, part]) => [key, inner(part)]));
  };
  const inSteps = secrets.inSteps();
  const safe = withExpectedValues(common, (value, place, isStart) => hide(isStart ? secrets : inSteps, value, place));
  return { plan: notices.size === 0 ? plan : safe, notices: [...notices] };
}
