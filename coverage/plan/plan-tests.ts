/** Plans the tests of a model, and checks its rules. */
import { findModelIn } from "../infer/infer-model.ts";
import { searchFaults } from "../invariants/check.ts";
import { type AnyModel, hasOnlyRules, hasRules } from "../model.ts";
import { type Plan, planCoverage, type PlanOptions } from "./plan.ts";

/**
 * Plans tests that cover a model. If it has rules, `Plan.invariants` lists their violations.
 * @throws MachineFailure when the machine does not start.
 */
export function planTests(model: AnyModel, options: PlanOptions = {}): Plan {
  if (hasOnlyRules(model)) {
    const found = findModelIn({ text: "" }, model.machine, {}, model.invariants, model);
    return planTests({ ...found.model, name: model.name }, { ...options, routes: found.routes });
  }
  const plan = planCoverage(model, options);
  return hasRules(model) ? { ...plan, invariants: searchFaults(model, options).rules } : plan;
}
