/** Repeats the tests of a plan in a second run with altered variables, and gives up the values that differ in it. */
import { withFormerNames } from "../engine/calls.ts";
import { readChart } from "../engine/chart.ts";
import { Inputs } from "../engine/inputs.ts";
import type { AnyModel } from "../engine/model.ts";
import { followed, type SecondRun } from "../engine/second-run.ts";
import { anything, isRecord, matches } from "../engine/values.ts";
import { type Step, Stepper, type World } from "../engine/world.ts";
import { withValuesOf } from "../plan/expected-values.ts";
import { type Expectation, expectationOf, type PlanStep, type PlanTest, type SearchedPlan } from "../plan/plan.ts";

/** Receives a value that differs, with the name of its place, such as `context.user`. */
type OnDiffering = (value: unknown, place: string) => void;

/** Returns `value` with `anything` for each part that `other` lacks. */
function common(value: unknown, other: unknown, note: (part: unknown) => void, above: unknown[] = []): unknown {
  if (matches(other, value)) return value;
  const isList = Array.isArray(value) && Array.isArray(other);
  const keysOf = (one: unknown): string[] => Object.keys(one as object).sort();
  const isAlike = (isList || (isRecord(value) && isRecord(other))) && matches(keysOf(other), keysOf(value));
  if (!isAlike || above.includes(value)) return (note(value), anything);
  const entries = Object.entries(value).map(
    ([key, part]) => [key, common(part, Reflect.get(other, key), note, [...above, value])] as const,
  );
  return isList ? entries.map(([, part]) => part) : Object.fromEntries(entries);
}

class Follower {
  readonly #second: SecondRun;
  readonly #model: AnyModel;
  readonly #stepper: Stepper;
  readonly #inputs: Inputs;

  constructor(plan: SearchedPlan, second: SecondRun, isOwnModel: boolean) {
    this.#second = second;
    // The payloads of an owner's model can come from the environment too.
    this.#model = isOwnModel ? second.model : { ...plan.model, machine: second.model.machine };
    const chart = readChart(this.#model.machine);
    this.#stepper = new Stepper(chart, this.#model);
    this.#inputs = new Inputs(chart, this.#model);
  }

  /** Lists what a test meets at its start and after each step, as far as the second run can follow it. */
  expectationsOf(test: PlanTest, takenAtStart: readonly string[]): Expectation[] {
    const { inputs, input } = this.#model;
    const given: unknown = inputs?.[test.start] ?? input ?? test.input;
    return this.#second.alteration.during(() => {
      const met: Expectation[] = [];
      let step = followed(takenAtStart, (stubs) =>
        this.#stepper.decided(stubs, () => this.#stepper.start(given, test.start)),
      );
      for (let at = 0; step !== undefined; at += 1) {
        const one = expectationOf(this.#model, null, step);
        // The second run has another loader, which gives a default import another name.
        const calls = withFormerNames([step], one.calls, (test.steps[at - 1]?.expect ?? test.first).calls);
        met.push(one.calls === undefined ? one : { ...one, calls: calls as NonNullable<Expectation["calls"]> });
        const planned = test.steps[at];
        step = planned && this.#take(step.world, planned);
      }
      return met;
    });
  }

  #take(world: World, planned: PlanStep): Step | undefined {
    const stepper = this.#stepper;
    const follow = (take: () => Step | undefined): Step | undefined =>
      followed(planned.taken, (stubs) => stepper.decided({ ...planned.guards, ...stubs }, take));
    // A delay can come from a variable.
    if (planned.kind === "advance")
      return follow(() => stepper.wait(world, planned.ms)) ?? follow(() => stepper.wait(world));
    const input = this.#inputs.named(world, planned.label);
    if (planned.kind === "settle")
      return follow(() => stepper.settle(world, planned.child, (input?.kind === "settle" ? input : planned).outcome));
    return follow(() =>
      stepper.send(world, (input?.kind === "send" && this.#inputs.eventOf(world, input)) || planned.event),
    );
  }
}

/** The tests compare no value behind a step that the second run cannot take. */
export function withoutDifferingValues(
  plan: SearchedPlan,
  second: SecondRun,
  isOwnModel: boolean,
  note: OnDiffering,
): SearchedPlan {
  const follower = new Follower(plan, second, isOwnModel);
  const first = new Stepper(plan.graph.chart, plan.model);
  const tests = plan.tests.map((test) => {
    const { taken } = first.start(test.input, test.start);
    const met = follower.expectationsOf(test, taken);
    if (met.length <= test.steps.length)
      second.lose(
        (other) => new Follower(plan, other, isOwnModel).expectationsOf(test, taken).length > test.steps.length,
      );
    const hide = (expect: Expectation, other: Expectation | undefined): Expectation => {
      const effects = other?.effects.length === expect.effects.length ? expect.effects : [];
      for (const [at, { type }] of effects.entries())
        if (other?.effects[at]?.type !== type) note(type, "an action's name");
      return withValuesOf(expect, (value, place, valueIn) =>
        common(value, other && valueIn(other), (part) => note(other && part, place)),
      );
    };
    return {
      ...test,
      first: hide(test.first, met[0]),
      steps: test.steps.map((step, at) => ({ ...step, expect: hide(step.expect, met[at + 1]) })),
    };
  });
  return { ...plan, tests };
}
