/**
 * Makes clocks and random numbers deterministic while a chart takes a step, so that the step gives the same values in
 * planning and in a generated test. Outside a step, the real clocks and generators are used.
 */
import { syncBuiltinESMExports } from "node:module";
import { freezeChance } from "../frozen/chance.ts";
import { freezeClocks } from "../frozen/clocks.ts";
import { freezeLocale } from "../frozen/locale.ts";
import { epochMs, type Frozen } from "../frozen/source.ts";
import { beat } from "./heartbeat.ts";

export { clockReads } from "../frozen/clocks.ts";
export { epochMs } from "../frozen/source.ts";

export const dateAt = (ms: number): Date => new Date(ms);

let frozen: Frozen | null = null;
/** The replacement of `Date`. Fake timers of a test runner can take its place. */
let installedDate: unknown;
let isLocaleFixed = false;
let uses = 0;

/** Returns how often steps have used a clock, a random generator or the fixed locale. */
export const frozenUses = (): number => uses;

export const isInStep = (): boolean => frozen !== null;

export const hasFixedLocale = (): boolean => isLocaleFixed;

/**
 * From this call on, the default time zone is UTC and the default locale is en-US during the steps of a chart and
 * inside `seeded`. Other code keeps those of the computer. `quorate coverage` and the tests that it writes call it.
 */
export function fixLocale(): void {
  if (!isLocaleFixed) freezeLocale(stateFor);
  isLocaleFixed = true;
}

/** The items of the stubs of `localStorage` and `sessionStorage`. A write replaces the object, and `freeze` undoes it. */
export const stored = {
  items: {} as Readonly<Record<string, string | undefined>>,
  /** Every key that was read or written. */
  keys: new Set<string>(),
};

/** Runs `step` with the clock fixed at `nowMs` after `epochMs`. Steps with the same `seed` draw the same random numbers. */
export function freeze<T>(nowMs: number, seed: number, step: () => T): T {
  install();
  beat();
  const before = frozen;
  const items = stored.items;
  frozen = { nowMs: epochMs + nowMs, taken: 0, takenFromNode: 0, takenInBulk: 0, seed };
  try {
    return step();
  } finally {
    frozen = before;
    stored.items = items;
  }
}

/** Runs extra code inside a step, without changing the random numbers that the rest of the step draws. */
export function freezeAgain<T>(run: () => T): T {
  return freeze((frozen?.nowMs ?? epochMs) - epochMs, frozen?.seed ?? 0, run);
}

/** The generators of the files that have drawn a random number or read the clock during `seeded`, by file name. */
let loading: Map<string, Frozen> | null = null;

/**
 * Imports a module with a fixed clock and seeded random numbers, so that the values that it computes while it loads are the same in
 * every run. Generated tests use it for machines whose module needs it.
 */
export async function seeded<T>(load: () => Promise<T>, onUse?: (fileName: string) => void): Promise<T> {
  install();
  const files = new Map<string, Frozen>();
  loading = files;
  try {
    return await load();
  } finally {
    loading = null;
    for (const file of files.keys()) onUse?.(file);
  }
}

/** Matches the files of Node.js and of the tools that load modules. `node:crypto` passes the user's calls on. */
const loaders =
  /^node:(?!crypto$)|node_modules[\\/](@?vite(st|-node)?|@?rolldown|rollup|esbuild|jiti|tinypool|@?jest(-[\w-]+)?|@babel)[\\/]/;

/** Returns the frozen state that applies to the code that called `wrapper`, or null if the real source applies. */
function stateFor(wrapper: (...args: never[]) => unknown): Frozen | null {
  if (frozen !== null) uses += 1;
  if (frozen !== null || loading === null) return frozen;
  const trace = { stack: "" };
  Error.captureStackTrace(trace, wrapper);
  const caller = /[^\s(]+(?=:\d+:\d+)/.exec(trace.stack)?.[0] ?? "node:";
  // The module loader runs at the same time. It keeps the real sources, and must not draw from those of the user's files.
  if (loaders.test(caller)) return null;
  const file = caller.replace(/^.*[\\/]|\?.*$/g, "");
  if (!loading.has(file)) loading.set(file, { nowMs: epochMs, taken: 0, takenFromNode: 0, takenInBulk: 0, seed: -1 });
  return loading.get(file) ?? null;
}

/** Replaces the clocks and random generators. The replacements stay, because code may hold references to them. */
function install(): void {
  if (installedDate === Date) return;
  freezeClocks(stateFor, hasFixedLocale);
  freezeChance(stateFor);
  syncBuiltinESMExports();
  installedDate = Date;
}
