/** Finds the machines in the files and folders of a command line. */
import { existsSync } from "node:fs";
import { toCodedError, UsageError } from "#common/coded-error";
import { isFolder, machineFiles } from "./machine-files.ts";
import { countCalls } from "./globs.ts";
import { hasOwnModel, type LoadedModel, loadModel, loadModels, type LoadOptions } from "./load.ts";

export interface Target extends LoadedModel {
  /** For a child machine, the machine that was loaded. */
  readonly parent?: Target;
  /** Loads the machine's file a second time. */
  readonly reload: () => Promise<LoadedModel | undefined>;
}

/** Returns an error for a file whose model was not loaded, although it defines one. */
export function unexportedModel(file: string, loaded: readonly LoadedModel[]): string[] {
  const isLost = existsSync(file) && countCalls(file, "defineModel") > 0 && !loaded.some(hasOwnModel);
  return isLost ? [`${file} does not export its model, so its rules are not checked`] : [];
}

async function load(name: string, options: LoadOptions, isAlone: boolean): Promise<Target[]> {
  const run = async (more: Partial<LoadOptions>): Promise<LoadedModel[]> =>
    isAlone ? [await loadModel(name, { ...options, ...more })] : loadModels(name, { ...options, ...more });
  return (await run({})).map((loaded, at) => ({
    ...loaded,
    reload: async () => (await run({ isAgain: true }).catch(() => []))[at],
  }));
}

/**
 * A single file must have one machine, or name it. Several files and folders yield all their machines, and a model
 * replaces its bare machine. A file among them that fails to load is listed in `faults`, and does not stop the others.
 * @throws UsageError for a named file that does not exist or has no machine, and for a folder without machines.
 */
export async function findTargets(
  names: readonly string[],
  options: LoadOptions,
  warn: (message: string) => void,
): Promise<{ readonly targets: Target[]; readonly faults: string[] }> {
  const [first = ""] = names;
  if (names.length === 1 && !isFolder(first)) {
    const targets = await load(first, options, true);
    return { targets, faults: unexportedModel(first, targets) };
  }
  const all: Target[] = [];
  const faults: string[] = [];
  for (const name of new Set(names)) {
    const before = all.length + faults.length;
    for (const file of isFolder(name) ? machineFiles(name) : [name]) {
      try {
        const loaded = await load(file, options, false);
        all.push(...loaded);
        faults.push(...unexportedModel(file, loaded));
      } catch (error) {
        if (!(error instanceof UsageError)) faults.push(toCodedError(error).message);
        else if (file === name) throw error;
        else warn(`skipped: ${error.message}`);
      }
    }
    if (all.length + faults.length === before) throw new UsageError(`there is no XState 5 machine in ${name}`);
  }
  return { targets: withoutDuplicates(all), faults };
}

/**
 * Drops the machines that several files export, and those for which there is a model.
 * @param isModelOf can refuse a model whose machine only has the same id and top-level states.
 */
export function withoutDuplicates<T extends LoadedModel>(
  all: readonly T[],
  isModelOf: (modelled: T, bare: T) => boolean = () => true,
): T[] {
  // A bundler loads each file separately, so two copies of one machine are not the same object.
  const shapeOf = ({ model: { machine } }: T): string => `${machine.id} ${Object.keys(machine.states).join()}`;
  const isReplaced = (one: T, at: number): boolean =>
    all.some((other, n) => {
      if (hasOwnModel(other) && !hasOwnModel(one)) return shapeOf(other) === shapeOf(one) && isModelOf(other, one);
      const isSameExport =
        other.path === one.path && other.from.name === one.from.name && other.from.made === one.from.made;
      return n < at && (isSameExport || (!hasOwnModel(one) && other.model.machine === one.model.machine));
    });
  return all.filter((one, at) => !isReplaced(one, at));
}
