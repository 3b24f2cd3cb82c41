/** Plans the tests of a model, and checks its rules. */
import { QuorateError } from "#common/errors";
import { checkModel } from "../engine/define-model.ts";
import { findModelIn } from "../infer/infer-model.ts";
import { searchFaults } from "./search.ts";
import { checkCriteria, checkNames } from "../engine/known-names.ts";
import { type AnyModel, hasOnlyRules, hasRules, isModel } from "../engine/model.ts";
import { givenStateOf } from "../plan/named-states.ts";
import {
  type InvariantCheck,
  type Plan,
  planCoverage,
  type PlanOptions,
  type PlanTest,
  type SearchedPlan,
  type SearchOptions,
} from "../plan/plan.ts";
import { withTimerRestarts } from "../plan/timer-restarts.ts";
import { planPathTo } from "../plan/to-state.ts";

const optionNames = ["cover", "maxSteps", "seed", "canDo", "fromState", "toState", "onProgress"];

/**
 * Plans tests that cover a model. If it has rules, `Plan.invariants` lists their violations, for which `runPlan` and
 * `runPath` fail.
 * @throws QuorateError INVALID_ARGUMENT for an option or a name that does not exist, for a wrong entry of
 *   `unreachable`, and if no path leads to `toState`.
 * @throws Error with the name `MachineFailure` when the machine does not start.
 */
export function planTests(model: AnyModel, options: PlanOptions = {}): Plan {
  if (!isModel(model)) throw invalid("planTests takes a model: pass defineModel(machine)");
  checkModel(model);
  checkNames("planTests has no option", Object.keys(options), optionNames);
  checkCriteria(options.cover);
  const { maxSteps = 1 } = options;
  if (!(maxSteps >= 1)) throw invalid("maxSteps must be at least 1");
  const plan = planWithSearch(model, options);
  const { wrongClaims } = plan.coverage;
  if (wrongClaims.length > 0) throw invalid(wrongClaims.join("; "));
  return plan;
}

const invalid = (message: string): QuorateError => new QuorateError("INVALID_ARGUMENT", message);

/** As `planTests`, with the options and the results that reports and generated files need. */
export function planWithSearch(model: AnyModel, options: SearchOptions = {}): SearchedPlan {
  if (hasOnlyRules(model)) {
    const found = findModelIn({ text: "" }, model.machine, {}, model.invariants, model);
    return planWithSearch({ ...found.model, name: model.name }, { ...options, routes: found.routes });
  }
  const { fromState, toState, canDo } = options;
  const started = fromState === undefined ? model : { ...model, givenState: givenStateOf(model.machine, fromState) };
  const covering = toState === undefined ? planCoverage(started, options) : planPathTo(started, toState, options);
  const hasRestarts = toState === undefined && covering.cover.includes("transitions");
  const timed = hasRestarts ? withTimerRestarts(covering, { canDo }) : covering;
  const plan = { ...timed, tests: withDistinctNames(timed.tests) };
  if (!hasRules(model)) return plan;
  const invariants = checkRules(model, options);
  const isDone = started === model || invariants.violations.length > 0;
  return { ...plan, invariants: isDone ? invariants : checkRules(started, options) };
}

function checkRules(model: AnyModel, options: SearchOptions): InvariantCheck {
  const { rules, faults } = searchFaults(model, options);
  const misnamed = faults.find(({ kind, doubts }) => kind === "unknown-state" && doubts.length === 0);
  if (misnamed !== undefined) throw invalid(misnamed.message);
  return rules;
}

/** Playwright refuses a file in which two tests have one title. */
function withDistinctNames(tests: readonly PlanTest[]): PlanTest[] {
  const taken = new Set(tests.map(({ name }) => name));
  const seen = new Set<string>();
  return tests.map((test) => {
    let { name } = test;
    if (seen.has(name)) for (let count = 2; taken.has(name); count += 1) name = `${test.name} (${count})`;
    seen.add(name);
    taken.add(name);
    return { ...test, name };
  });
}
