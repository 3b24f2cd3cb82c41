/** The work of `quorate check`: loads the machines of a project, and searches each for faults. */
import { existsSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { toCodedError, UsageError } from "#common/coded-error";
import { readChart } from "../chart.ts";
import { faultsOfStart, findFaults } from "../check/faults.ts";
import type { Fault, Finding } from "../check/finding.ts";
import { guardGaps } from "../check/missing-guards.ts";
import { withRuleLiterals } from "../check/rule-literals.ts";
import { fixLocale } from "../freeze.ts";
import { type AnyModel, unknownOptions } from "../model.ts";
import { MachineFailure } from "../plan/explore.ts";
import type { InvariantCheck } from "../plan/plan.ts";
import { withChildren } from "./child-models.ts";
import { findingsOf, withoutSecrets } from "./findings.ts";
import { projectOf } from "./folders.ts";
import { countCalls, declaresMachine, expandNames, mayExportMachine } from "./globs.ts";
import { hasOwnModel, type LoadedModel, loadModels } from "./load.ts";
import { scriptFile } from "./loader/assets.ts";
import { homeOf, searchModel, type SearchOptions, withEffort } from "./search.ts";
import { openSource } from "./source-files.ts";
import { withoutDuplicates } from "./targets.ts";
import { unsetVariables } from "./unset-variables.ts";

export interface MachineCheck {
  readonly machine: string;
  /** The file from which the machine was loaded. */
  readonly file: string;
  readonly findings: readonly Finding[];
  /** The number of distinct states that were searched. */
  readonly states: number;
  /** What a real run can do, and the search has not. */
  readonly notSearched: readonly string[];
  /** The reason if the machine does not start. */
  readonly failure?: string;
}

export interface Loaded {
  readonly targets: readonly (LoadedModel & { readonly parent?: LoadedModel })[];
  /** One sentence for each file whose machine or rules did not load. */
  readonly errors: readonly string[];
  readonly notes: readonly string[];
}

/** The steps of the search at the normal effort, if the machine has no rules. */
const plainSteps = 3000;

/** @throws UsageError for a file that does not exist, and if there is no machine at all. */
export async function loadForCheck(names: readonly string[], conditions: readonly string[] = []): Promise<Loaded> {
  fixLocale();
  const files = expandNames(names);
  const all: LoadedModel[] = [];
  const errors: string[] = [];
  const notes: string[] = [];
  for (const file of files) {
    const isOneOfMany = files.length > 1 && existsSync(file);
    if (isOneOfMany && !mayExportMachine(file)) {
      notes.push(`${file} is skipped, because it does not look like a machine's file: name it alone to load it`);
      continue;
    }
    try {
      const loaded = await loadModels(file, { cwd: process.cwd(), willRun: true, conditions, withEveryModel: true });
      all.push(...loaded);
      if (existsSync(file) && countCalls(file, "createMachine") > withChildren(loaded).length)
        notes.push(`${file} creates further machines, which are not checked: export them`);
      errors.push(...loaded.flatMap(lostMachines));
      if (existsSync(file) && countCalls(file, "defineModel") > 0 && !loaded.some(hasOwnModel))
        errors.push(`${file} does not export its model, so its rules are not checked`);
    } catch (error) {
      const { message } = toCodedError(error);
      if (!(error instanceof UsageError) || (existsSync(file) && declaresMachine(file))) errors.push(message);
      else if (isOneOfMany) notes.push(`skipped: ${message}`);
      else throw error;
    }
  }
  if (all.length + errors.length === 0) throw new UsageError(`there is no XState 5 machine in ${names.join(", ")}`);
  for (const { notice, replacements, blocked, model } of all)
    notes.push(...[notice ?? [], replacements, blocked.notices, unknownOptions(model)].flat());
  return {
    targets: withChildren(withoutDuplicates(all, isModelOf)),
    errors: [...new Set(errors)],
    notes: [...new Set(notes)],
  };
}

/** Machines without an id often share their states, such as `idle` and `loading`, and each must be checked. */
function isModelOf(modelled: LoadedModel, bare: LoadedModel): boolean {
  if (modelled.path === bare.path) return modelled.model.machine.config === bare.model.machine.config;
  const outlineOf = ({ model }: LoadedModel): string =>
    JSON.stringify(readChart(model.machine).transitions.map(({ id, targets, guarded }) => [id, targets, guarded]));
  const sharesFile = modelled.files.includes(bare.path) || bare.files.includes(homeOf(modelled));
  return sharesFile && outlineOf(modelled) === outlineOf(bare);
}

/** Names the imports that stand-ins have replaced, although they declare a machine or a model. */
function lostMachines({ from, path }: LoadedModel): string[] {
  const root = projectOf(dirname(path)) ?? dirname(path);
  return (from.loader?.replace ?? [])
    .filter((name) => scriptFile.test(name) && existsSync(join(root, name)) && declaresMachine(join(root, name)))
    .map((name) => `${name} did not load, so its machine is not checked`);
}

export interface Searched {
  /** The model whose labels the faults' sequences use. */
  readonly model: AnyModel;
  readonly faults: readonly Fault[];
  readonly rules?: InvariantCheck;
  readonly failure?: string;
}

export function searchMachine(loaded: LoadedModel, options: SearchOptions): Searched {
  const { effort = 1, progress, isOver } = options;
  const found = loaded.from.isModel ? undefined : searchModel(loaded, { ...options, isForFaults: true });
  const model = found === undefined ? withEffort(loaded.model, effort) : withRuleLiterals(found.model);
  const given = {
    // A machine with a single state has no route, but its model is inferred all the same.
    routes: found && [...found.routes, { start: "", labels: [] }],
    file: openSource(homeOf(loaded)),
    plainSteps: plainSteps * effort,
    isOver,
    onProgress: ({ steps }: { readonly steps: number }) => progress?.(() => `searching for faults: ${steps} steps`),
  };
  try {
    return { model, ...findFaults(model, given) };
  } catch (error) {
    if (!(error instanceof MachineFailure)) throw error;
    const failure = [error.message, ...unsetVariables(loaded.path, loaded.files)].join(" Also, ");
    return { model, faults: faultsOfStart(model, given, found !== undefined), failure };
  }
}

export function checkMachine(loaded: LoadedModel, options: SearchOptions): MachineCheck {
  const { faults, rules, failure } = searchMachine(loaded, options);
  const gaps = rules && [...rules.gaps, ...guardGaps(readChart(loaded.model.machine))];
  return {
    machine: loaded.title ?? loaded.model.name,
    file: relative(".", loaded.path),
    findings: findingsOf(loaded, faults, options.effort ?? 1),
    states: rules?.states ?? 0,
    notSearched: gaps?.map(withoutSecrets) ?? ["the machine does not start"],
    ...(failure !== undefined && { failure: withoutSecrets(failure) }),
  };
}
