/** Notes which environment variables the user's code reads or sets in any module, and alters them for a second run. */
import { syncBuiltinESMExports } from "node:module";

/** The values that the user's code has seen. */
const seen = new Set<string>();
let reads = 0;
let watchedEnv: NodeJS.ProcessEnv | undefined;
let altering: Alteration | undefined;
let isPaused = false;

/** The tools and the package manager set these, and none of them is confidential. */
const publicName = /^(NODE_ENV|TZ|SHLVL|npm_(command|lifecycle_event|package_(name|version)))$/;

/** Returns what the code that called `trap` gets for a variable's value. */
function served(name: string | symbol, value: unknown, trap: (...args: never[]) => unknown): unknown {
  if (isPaused || typeof name !== "string" || typeof value !== "string" || publicName.test(name)) return value;
  if (altering === undefined && seen.has(value)) return ((reads += 1), value);
  const trace = { stack: "" };
  Error.captureStackTrace(trace, trap);
  // Node.js reads variables for itself, and copies all of them for a new process.
  if (/[^\s(]+(?=:\d+:\d+)/.exec(String(trace.stack))?.[0].startsWith("node:")) return value;
  if (altering !== undefined) return altering.valueFor(value);
  seen.add(value);
  reads += 1;
  return value;
}

/** An environment in which some values are replaced. What its code sets does not reach the real one. */
export class Alteration {
  readonly assigned = new Map<string | symbol, string>();
  /** Whether its code has read a replaced value. */
  isRead = false;
  readonly #values: ReadonlyMap<string, string>;
  /** The user's code may replace `process.env`. */
  #env = watchedEnv ?? process.env;

  constructor(values: ReadonlyMap<string, string>) {
    this.#values = values;
  }

  valueFor(real: string): string {
    this.isRead ||= this.#values.has(real);
    return this.#values.get(real) ?? real;
  }

  during<T>(work: () => T): T {
    const leave = this.#enter();
    try {
      return work();
    } finally {
      leave();
    }
  }

  whileLoading<T>(load: () => Promise<T>): Promise<T> {
    const leave = this.#enter();
    return load().finally(leave);
  }

  #enter(): () => void {
    const outer = { env: process.env, altering };
    process.env = this.#env;
    // oxlint-disable-next-line no-this-alias -- the traps ask the alteration that is in force
    altering = this;
    return () => {
      this.#env = process.env;
      process.env = outer.env;
      ({ altering } = outer);
    };
  }
}

/** Watches `process.env` from now on. */
export function watchEnvironment(): void {
  if (watchedEnv !== undefined) return;
  const get = (target: NodeJS.ProcessEnv, name: string | symbol): unknown =>
    served(name, altering?.assigned.get(name) ?? Reflect.get(target, name), get);
  // A package such as dotenv also returns the values that it sets.
  const set = (target: NodeJS.ProcessEnv, name: string | symbol, value: unknown): boolean => {
    altering?.assigned.set(name, String(value));
    return altering !== undefined || Reflect.set(target, name, served(name, value, set));
  };
  const watched = new Proxy(process.env, { get, set });
  process.env = watched;
  watchedEnv = watched;
  // A proxy cannot be cloned.
  const clone = globalThis.structuredClone;
  globalThis.structuredClone = (value, options) => clone(value === watched ? { ...value } : value, options);
  syncBuiltinESMExports();
}

/** Returns an object with the variables, whose reads count like those of `process.env`. */
export function watchedVariables(variables: Iterable<readonly [string, string | undefined]>): object {
  const watched = {};
  for (const [name, value] of variables) {
    const get = (): unknown => served(name, value, get);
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
export const seenValues = (): readonly string[] | undefined => watchedEnv && [...seen];

export const countSeen = (): number => seen.size;

/** Counts each time that the user's code has got a real value. */
export const countReads = (): number => reads;

export const isPublicVariable = (name: string): boolean => publicName.test(name);
