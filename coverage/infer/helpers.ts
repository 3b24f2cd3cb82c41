/** Finds the user's functions that a guard or an action names, so that their conditions count before any step runs. */
import { isBuiltInGuard } from "#common/xstate-internals";
import { referencesOf } from "../engine/closures.ts";
import type { AnyFunction } from "../engine/functions.ts";
import { isUsersCode } from "../engine/own-code.ts";
import { attempt } from "../engine/recording-proxy.ts";
import { isOfLibrary } from "../engine/scripts.ts";
import { parseFunction } from "../engine/syntax.ts";

const known = new WeakMap<object, readonly AnyFunction[]>();
const libraryHelpers = new WeakSet<object>();

export function helpersOf(run: AnyFunction): readonly AnyFunction[] {
  let helpers = known.get(run);
  if (helpers !== undefined) return helpers;
  const named = new Set(attempt(() => referencesOf(run))?.map(({ values }) => values.at(-1)));
  const functions = [...named]
    .filter((one): one is AnyFunction => parseFunction(one) !== null)
    .filter((one) => !isBuiltInGuard(one) && isUsersCode(one));
  for (const one of functions) if (attempt(() => isOfLibrary(one, run)) === true) libraryHelpers.add(one);
  helpers = functions.filter((one) => !libraryHelpers.has(one));
  known.set(run, helpers);
  return helpers;
}

/** Whether `helpersOf` has left a function out, because it is a library's. */
export const isLibraryHelper = (run: object): boolean => libraryHelpers.has(run);
