/** Makes a model from a user's options, and refuses the parts that would be ignored. */
import type { AnyStateMachine } from "xstate";
import { QuorateError } from "#common/errors";
import type { MachineLike } from "#common/xstate-versions";
import { checkCriteria, checkNames, checkNamesInChart } from "./known-names.ts";
import {
  type AnyModel,
  isMachine,
  type Model,
  modelOf,
  type ModelOptions,
  type OwnTypeOf,
  ruleOptions,
  searchOptions,
} from "./model.ts";

/**
 * Combines a machine with the data that is needed to explore it.
 * @throws QuorateError INVALID_ARGUMENT for a machine of XState 4 or 6, for a rule that is no function, and for an
 *   option, event, actor, guard or action that does not exist.
 */
export function defineModel<M extends AnyStateMachine>(machine: M, options?: ModelOptions<M>): Model<M>;
/** Combines a machine of another version of XState 5 with the data that is needed to explore it. */
export function defineModel<M extends AnyStateMachine | MachineLike>(
  machine: M,
  options?: ModelOptions<OwnTypeOf<M>>,
): Model<OwnTypeOf<M>>;
export function defineModel(machine: AnyStateMachine, options: ModelOptions<AnyStateMachine> = {}): Model {
  const model = modelOf(machine, options);
  checkModel(model);
  return model;
}

/** @throws QuorateError INVALID_ARGUMENT for a model with a part that would be ignored */
export function checkModel(model: AnyModel): void {
  // The model of a plan has `givenState`.
  const given = Object.keys(model).filter((name) => !["kind", "machine", "givenState"].includes(name));
  checkNames("a model has no option", given, ["name", ...ruleOptions, ...searchOptions]);
  const limits = ["states", "perConfiguration", "number", "steps"];
  checkNames("a model has no limit", Object.keys(model.limits ?? {}), limits);
  checkCriteria(model.cover);
  for (const name of ruleOptions) {
    const rules: unknown = model[name] === undefined ? {} : model[name];
    if (
      typeof rules !== "object" ||
      rules === null ||
      // The entries of a Map or a Set are no properties, so none of them would be checked.
      (Symbol.iterator in rules && !Array.isArray(rules)) ||
      Object.values(rules).some((one) => typeof one !== "function")
    )
      throw new QuorateError(
        "INVALID_ARGUMENT",
        `${name} must be functions by name, such as { solvent: ({ context }) => context.coins >= 0 }`,
      );
  }
  // The loader reports the model of a stand-in.
  if (isMachine(model.machine)) checkNamesInChart(model);
}
