/** Removes from a plan what does not repeat, so that the tests written from it pass in every run. */
import { readChart } from "../engine/chart.ts";
import { frozenUses } from "../engine/freeze.ts";
import { unseededDraws } from "../frozen/chance.ts";
import { MachineFailure } from "../plan/explore.ts";
import {
  type Expectation,
  expectationOf,
  type PlanStep,
  type PlanTest,
  type SearchedPlan,
  withFewerSteps,
} from "../plan/plan.ts";
import { anything, isLong, isRecord, loosened, matches } from "../engine/values.ts";
import { Stepper, type Step, type World } from "../engine/world.ts";
import { isAsExpected, repeat } from "./run.ts";

/**
 * Libraries such as nanoid hand out values from a pool, which the search has used too. One repetition can meet the
 * same place in the pool by chance.
 */
const repetitions = 2;

const partAt = (value: unknown, path: readonly string[]): unknown =>
  path.reduce((owner, key) => (owner as Readonly<Record<string, unknown>> | null | undefined)?.[key], value);

/**
 * Removes nondeterminism from a plan by running its tests again. A value that differs becomes `anything`. A test is cut
 * before a step that reaches other states, or that uses a random generator without a seed. `notices` lists all these.
 * Pass a reloaded `machine` to detect values computed at load time.
 * @throws MachineFailure if the machine uses a random generator without a seed when it starts
 */
export function steadyPlan(
  plan: SearchedPlan,
  machine = plan.model.machine,
): { readonly plan: SearchedPlan; readonly notices: readonly string[] } {
  const repeater = new Repeater(plan, new Stepper(readChart(machine), plan.model));
  const uses = frozenUses();
  let { tests } = plan;
  for (let count = 0; count < repetitions; count += 1) tests = tests.map((test) => repeater.steadyTest(test));
  const shorter = withFewerSteps(plan, tests, "the tests end before a step that does not repeat");
  return { plan: frozenUses() === uses ? shorter : { ...shorter, needsSeed: true }, notices: [...repeater.notices] };
}

class Repeater {
  readonly notices = new Set<string>();
  readonly #plan: SearchedPlan;
  readonly #stepper: Stepper;

  constructor(plan: SearchedPlan, stepper: Stepper) {
    this.#plan = plan;
    this.#stepper = stepper;
  }

  steadyTest(test: PlanTest): PlanTest {
    const draws = unseededDraws();
    let step = this.#stepper.start(test.input, test.start);
    if (unseededDraws() > draws)
      throw new MachineFailure(
        "the machine generates a key or a prime with node:crypto when it starts, so no test can repeat. Pass that value as its input",
      );
    const first = this.#steady(test.first, null, step);
    const steps: PlanStep[] = [];
    for (const planned of first === null ? [] : test.steps) {
      const { label } = planned;
      const before = step.world;
      const event = planned.kind === "send" ? this.#plan.graph.inputs.eventAgain(before, label, planned.event) : null;
      step = repeat(this.#stepper, before, event === null ? planned : ({ ...planned, event } as PlanStep));
      const isSeeded = unseededDraws() === draws;
      const expect = isSeeded ? this.#steady(planned.expect, before, step) : null;
      if (expect === null) {
        const why = isSeeded
          ? `does not always lead to ${planned.expect.states.join(", ")}`
          : "generates a key or a prime with node:crypto, which takes no seed";
        this.notices.add(`${label} ${why}: tests end before it`);
        break;
      }
      steps.push({ ...planned, expect });
    }
    return { ...test, first: first ?? test.first, steps };
  }

  /** Returns the expectation with `anything` for the values that differ, or null if the step differs in more. */
  #steady(expect: Expectation, before: World | null, step: Step): Expectation | null {
    if (step.error !== null) return null;
    const { model } = this.#plan;
    const actual = expectationOf(model, before, step);
    const note = (path: readonly string[]): void => {
      const why = isLong(partAt(expect, path)) ? "too long to be written down" : "different in every run";
      this.notices.add(`${path.join(".").replace(/^changes/, "context")} is ${why}: it is not compared`);
    };
    /** Gives up the objects whose keys differ, such as a table by random ids. */
    const withSameKeys = (value: unknown, path: readonly string[]): unknown => {
      const other = partAt(actual, path);
      if (matches(other, value) || (!Array.isArray(value) && !isRecord(value))) return value;
      const isData = path.length > (path[0] === "effects" ? 2 : /^(output|calls)$/.test(path[0] ?? "") ? 0 : 1);
      const keysOf = (one: unknown): string[] => Object.keys(one ?? {}).sort();
      if (isData && !matches(keysOf(other), keysOf(value))) return (note(path), anything);
      // The depth ends the descent into a cycle.
      if (path.length > 8) return value;
      const entries = Object.entries(value).map(([key, one]) => [key, withSameKeys(one, [...path, key])] as const);
      return Array.isArray(value) ? entries.map(([, one]) => one) : Object.fromEntries(entries);
    };
    const same = (value: unknown, path: readonly string[]): boolean =>
      !isLong(value) && matches(partAt(actual, path), value);
    const { states, status, tags, ...values } = expect;
    const loose = loosened(withSameKeys(values, []), same, note) as Expectation;
    const steadied = { ...loose, states, status, ...(tags === undefined ? {} : { tags }) };
    return isAsExpected(model, before, step, steadied) ? steadied : null;
  }
}
