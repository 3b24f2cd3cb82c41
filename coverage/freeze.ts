/**
 * Makes clocks and random numbers deterministic while a chart takes a step, so that the step gives the same values in planning and in
 * a generated test. Outside a step, the real clocks and generators are used.
 */

interface Frozen {
  readonly nowMs: number;
  /** How many random numbers the step has drawn. */
  taken: number;
  readonly seed: number;
}

/** The start of virtual time, 1 January 2030. It is later than the past dates that code usually contains. */
export const epochMs = 1_893_456_000_000;

export const dateAt = (ms: number): Date => new Date(ms);

let frozen: Frozen | null = null;
let isInstalled = false;
let reads = 0;

/** Returns how often code has read a frozen clock. */
export const clockReads = (): number => reads;

/** The items of the stubs of `localStorage` and `sessionStorage`. A write replaces the object, and `freeze` undoes it. */
export const stored: { items: Readonly<Record<string, string | undefined>> } = { items: {} };

/** Runs `step` with the clock fixed at `nowMs` after `epochMs`. Steps with the same `seed` draw the same random numbers. */
export function freeze<T>(nowMs: number, seed: number, step: () => T): T {
  install();
  const [before, items] = [frozen, stored.items];
  frozen = { nowMs: epochMs + nowMs, taken: 0, seed };
  try {
    return step();
  } finally {
    [frozen, stored.items] = [before, items];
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

/** Returns the frozen state that applies to the code that called `wrapper`, or null if the real source applies. */
function stateFor(wrapper: (...args: never[]) => unknown): Frozen | null {
  if (frozen !== null || loading === null) return frozen;
  const trace = { stack: "" };
  Error.captureStackTrace(trace, wrapper);
  const caller = /[^\s(]+(?=:\d+:\d+)/.exec(trace.stack)?.[0] ?? "node:";
  // The module loader runs at the same time. It keeps the real sources, and must not draw from those of the user's files.
  if (/^node:|node_modules[\\/](@?vite(st)?|@?rolldown|rollup|tinypool)[\\/]/.test(caller)) return null;
  const file = caller.replace(/^.*[\\/]|\?.*$/g, "");
  if (!loading.has(file)) loading.set(file, { nowMs: epochMs, taken: 0, seed: -1 });
  return loading.get(file) ?? null;
}

/** Returns a pseudo-random number from 0 to 1, which depends on the seed and on the number of earlier draws. */
function nextRandom(state: Frozen): number {
  state.taken += 1;
  let value = Math.imul(state.seed * 1000 + state.taken, 0x9e3779b1);
  value = Math.imul(value ^ (value >>> 15), 0x85ebca6b);
  return ((value ^ (value >>> 13)) >>> 0) / 2 ** 32;
}

function uuid(state: Frozen): `${string}-${string}-${string}-${string}-${string}` {
  state.taken += 1;
  return `00000000-0000-4000-8000-${String(state.seed * 1000 + state.taken).padStart(12, "0")}`;
}

/** Wraps the global clocks and random generators. The wrappers stay installed, because code may hold references to them. */
function install(): void {
  if (isInstalled) return;
  isInstalled = true;
  const { Date: RealDate, performance: clock, crypto } = globalThis;
  const realRandom = Math.random;
  const realNow = clock.now.bind(clock);
  // A bound function has no source text, so the tracer never runs a copy of a wrapper, which could reach the real source.
  const wrap = <A extends unknown[], R>(real: (...args: A) => R, fake: (state: Frozen, ...args: A) => R) =>
    function wrapper(...args: A): R {
      const state = stateFor(wrapper);
      return state === null ? real(...args) : fake(state, ...args);
    }.bind(null) as typeof real;
  const timeOf = ({ nowMs }: Frozen): number => {
    reads += 1;
    return nowMs;
  };
  const now = wrap(RealDate.now, timeOf);
  const construct = (target: DateConstructor, args: unknown[], newTarget: new () => object): object => {
    const state = args.length === 0 ? stateFor(construct) : null;
    return Reflect.construct(target, state === null ? args : [timeOf(state)], newTarget) as object;
  };
  globalThis.Date = new Proxy(RealDate, {
    construct,
    apply: () => new RealDate(now()).toString(),
    get: (target, name) => (name === "now" ? now : (Reflect.get(target, name) as unknown)),
  });
  Math.random = wrap(realRandom, nextRandom);
  clock.now = wrap(realNow, (state) => timeOf(state) - epochMs);
  const replaced = {
    randomUUID: wrap(crypto.randomUUID.bind(crypto), uuid),
    getRandomValues: wrap(crypto.getRandomValues.bind(crypto)<Uint8Array<ArrayBuffer>>, (state, array) => {
      for (let at = 0; at < array.length; at += 1) array[at] = Math.floor(nextRandom(state) * 256);
      return array;
    }),
  };
  for (const [name, value] of Object.entries(replaced))
    Object.defineProperty(crypto, name, { value, configurable: true, writable: true });
}
