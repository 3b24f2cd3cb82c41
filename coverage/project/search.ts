/**
 * Infers the model of a bare machine, and reports the progress of long runs. Time never decides how far a search goes.
 */
import { findModelIn, type FindOptions, type Found } from "../infer/infer-model.ts";
import type { LoadedModel } from "./load.ts";
import { openSource } from "./source-files.ts";
import { madeIn } from "../infer/machine-factories.ts";

const progressMs = 5000;

export interface SearchOptions {
  /** A factor on the search's step budget. Default 1. */
  readonly effort?: number | undefined;
  readonly isOver?: () => boolean;
  readonly progress?: (describe: () => string) => void;
}

/** Returns the file that declares a child machine, or the machine of a model. Its types shape the payloads. */
export function homeOf({ model, path, files, from }: LoadedModel): string {
  if (from.child === undefined && model.invariants === undefined) return path;
  return files.findLast((file) => madeIn(file, [model.machine]).length > 0) ?? path;
}

export function searchModel(loaded: LoadedModel, { effort = 1, progress, isOver }: SearchOptions = {}): Found {
  const { model } = loaded;
  const options: FindOptions = {
    effort,
    ...(isOver && { isOver }),
    onProgress: ({ steps, taken, total }) =>
      progress?.(() => `searching for payloads: ${taken} of ${total} transitions after ${steps} steps`),
  };
  const found = findModelIn(openSource(homeOf(loaded)), model.machine, options, model.invariants);
  return { ...found, model: { ...found.model, name: model.name } };
}

/** Returns a function that prints a progress message, but only once every few seconds. A short run prints nothing. */
export function throttled(print: (message: string) => void): (describe: () => string) => void {
  let lastMs = performance.now();
  return (describe) => {
    if (performance.now() - lastMs < progressMs) return;
    lastMs = performance.now();
    print(describe());
  };
}
