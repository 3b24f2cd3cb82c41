/** What the replacements of clocks, random generators and the locale have in common. */
import { createRequire } from "node:module";

/** The virtual time and the random sequences of one step, or of one file while it loads. */
export interface Frozen {
  readonly nowMs: number;
  readonly seed: number;
  /** How many numbers the step has drawn from `Math.random` and Web Crypto. */
  taken: number;
  /** How many it has drawn from `node:crypto`. With one count for both, the values in released tests would change. */
  takenFromNode: number;
  /** How many went into long arrays. Libraries refill their pools in any step, which must not move the other draws. */
  takenInBulk: number;
}

/** Returns the frozen state that applies to the code that called `wrapper`, or null if the real source applies. */
export type StateFor<State = Frozen> = (wrapper: (...args: never[]) => unknown) => State | null;

/** The start of virtual time, 1 January 2030. It is later than the past dates that code usually contains. */
export const epochMs = 1_893_456_000_000;

export interface Call<State = Frozen> {
  readonly state: State;
  readonly self: unknown;
  readonly args: readonly unknown[];
  /** Calls or constructs the original, by default with the same arguments. */
  readonly real: (args?: readonly unknown[]) => unknown;
}

type Callable = (...args: unknown[]) => unknown;

const replacements = new WeakSet<object>();

export const isReplaced = (value: object): boolean => replacements.has(value);

/**
 * Replaces the function or class `owner[name]`, if it exists. While a frozen state applies, `fake` answers the calls
 * that `applies` accepts. A proxy keeps the original's properties. It also has no source text, so the tracer never runs
 * a copy of it, which could reach the real source.
 */
export function replace<State>(
  stateFor: StateFor<State>,
  owner: object | undefined,
  name: string,
  fake: (call: Call<State>) => unknown,
  applies: (args: readonly unknown[], isNew: boolean) => boolean = () => true,
): void {
  const original: unknown = owner === undefined ? undefined : Reflect.get(owner, name);
  if (owner === undefined || typeof original !== "function" || isReplaced(original)) return;
  const apply = (target: Callable, self: unknown, args: unknown[]): unknown => {
    const state = applies(args, false) ? stateFor(apply) : null;
    // A method that was taken from its object, as in `const { now } = performance`, still gets that object.
    const real = (given: readonly unknown[] = args): unknown => Reflect.apply(target, self ?? owner, given);
    return state === null ? real() : fake({ state, self, args, real });
  };
  const construct = (target: Callable, args: unknown[], newTarget: object): object => {
    const state = applies(args, true) ? stateFor(construct) : null;
    const real = (given: readonly unknown[] = args): unknown => Reflect.construct(target, given, newTarget as Callable);
    return (state === null ? real() : fake({ state, self: newTarget, args, real })) as object;
  };
  const value = new Proxy(original as Callable, { apply, construct });
  replacements.add(value);
  Reflect.defineProperty(owner, name, { value, configurable: true, writable: true });
}

interface Builtins {
  crypto: { readonly webcrypto: object };
  os: object;
  perf_hooks: { readonly performance: { readonly timeOrigin: number } };
  process: NodeJS.Process;
}

/**
 * Returns the mutable exports of a module of Node.js. An `import` would not do: Jest copies the exports at the first
 * one, so the machine's named imports would be the originals.
 */
export function builtin<Name extends keyof Builtins>(name: Name): Builtins[Name] {
  return createRequire(process.execPath)(`node:${name}`) as Builtins[Name];
}
