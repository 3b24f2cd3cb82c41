/**
 * Skips the generated tests that fail in a new process. Planning cannot foresee them if a machine depends on state
 * outside its context, such as a variable of its module, because the search has changed that state.
 */
import { writtenTests } from "../suite/emit.ts";
import { type SearchedPlan, withFewerSteps } from "../plan/plan.ts";

const remark = "  // This test gave another result in a new process, so it depends on more than context and event.\n";
const testStart = new RegExp(`^(?:${remark})?  it(\\.skip)?\\(`, "gm");

/** Returns a generated file in which exactly the tests at these positions are skipped. */
export function withSkipped(text: string, positions: readonly number[]): string {
  let at = -1;
  return text.replaceAll(testStart, () => (positions.includes((at += 1)) ? `${remark}  it.skip(` : "  it("));
}

/** Reduces a plan to the steps that the remaining tests assert. `notices` names the skipped tests. */
export function withoutSkipped(
  plan: SearchedPlan,
  positions: readonly number[],
): { plan: SearchedPlan; notices: string[] } {
  if (positions.length === 0) return { plan, notices: [] };
  const written = writtenTests(plan);
  const tests = written.flatMap(({ start, steps }, at) => {
    const test = plan.tests.find((one) => one.start === start);
    const asserted = steps.filter(({ isAsserted }) => isAsserted).map(({ step }) => step);
    return test === undefined || positions.includes(at) ? [] : [{ ...test, steps: asserted }];
  });
  const notices = positions.map(
    (at) => `the test "${written[at]?.title}" is skipped: it gave another result in a new process`,
  );
  return { plan: withFewerSteps(plan, tests, "its test is skipped"), notices };
}
