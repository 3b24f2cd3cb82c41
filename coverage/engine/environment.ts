/** Notes which environment variables the user's code reads or sets, in whichever module that happens. */
import { syncBuiltinESMExports } from "node:module";

/** The values that the user's code has seen. */
const seen = new Set<string>();
let isWatched = false;
let isPaused = false;

/** The tools and the package manager set these, and none of them is confidential. */
const publicName = /^(NODE_ENV|TZ|SHLVL|npm_(command|lifecycle_event|package_(name|version)))$/;

function note(name: string | symbol, value: unknown, trap: (...args: never[]) => unknown): void {
  if (isPaused || typeof name !== "string" || typeof value !== "string" || seen.has(value) || publicName.test(name))
    return;
  const trace = { stack: "" };
  Error.captureStackTrace(trace, trap);
  // Node.js reads variables for itself, and copies all of them for a new process.
  if (!/[^\s(]+(?=:\d+:\d+)/.exec(String(trace.stack))?.[0].startsWith("node:")) seen.add(value);
}

/** Watches `process.env` from now on. */
export function watchEnvironment(): void {
  if (isWatched) return;
  isWatched = true;
  const get = (target: NodeJS.ProcessEnv, name: string | symbol): unknown => {
    const value: unknown = Reflect.get(target, name);
    note(name, value, get);
    return value;
  };
  // A package such as dotenv also returns the values that it sets.
  const set = (target: NodeJS.ProcessEnv, name: string | symbol, value: unknown): boolean => {
    note(name, value, set);
    return Reflect.set(target, name, value);
  };
  const watched = new Proxy(process.env, { get, set });
  process.env = watched;
  // A proxy cannot be cloned.
  const clone = globalThis.structuredClone;
  globalThis.structuredClone = (value, options) => clone(value === watched ? { ...value } : value, options);
  syncBuiltinESMExports();
}

/** Returns an object with the variables, whose reads count like those of `process.env`. */
export function watchedVariables(variables: Iterable<readonly [string, string | undefined]>): object {
  const watched = {};
  for (const [name, value] of variables) {
    const get = (): unknown => (note(name, value, get), value);
    const set = (other: unknown): unknown => Object.defineProperty(watched, name, { value: other, writable: true });
    Object.defineProperty(watched, name, { get, set, enumerable: true, configurable: true });
  }
  return watched;
}

/** Lists the variables of the process. That does not count as reading them. */
export function allVariables(): [name: string, value: string | undefined][] {
  isPaused = true;
  try {
    return Object.entries(process.env);
  } finally {
    isPaused = false;
  }
}

/** Lists the values that the user's code has seen, or returns undefined in a process that has not watched it. */
export const seenValues = (): readonly string[] | undefined => (isWatched ? [...seen] : undefined);

export const countSeen = (): number => seen.size;

export const isPublicVariable = (name: string): boolean => publicName.test(name);
