/** Plans the tests of a model, and checks its invariants. */
import { findModelIn } from "../infer/infer-model.ts";
import { checkInvariants } from "../invariants/check.ts";
import { type AnyModel, hasOnlyInvariants } from "../model.ts";
import { type Plan, planCoverage, type PlanOptions } from "./plan.ts";

/**
 * Plans tests that cover a model. If it has invariants, `Plan.invariants` lists their violations.
 * @throws MachineFailure when the machine does not start.
 */
export function planTests(model: AnyModel, options: PlanOptions = {}): Plan {
  if (hasOnlyInvariants(model)) {
    const found = findModelIn({ text: "" }, model.machine, {}, model.invariants);
    return planTests({ ...found.model, name: model.name }, { ...options, routes: found.routes });
  }
  const plan = planCoverage(model, options);
  return model.invariants === undefined ? plan : { ...plan, invariants: checkInvariants(model, options) };
}
