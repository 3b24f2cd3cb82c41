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

/** Runs `step` with the clock fixed at `nowMs` after `epochMs`. Steps with the same `seed` draw the same random numbers. */
export function freeze<T>(nowMs: number, seed: number, step: () => T): T {
  install();
  const before = frozen;
  frozen = { nowMs: epochMs + nowMs, taken: 0, seed };
  try {
    return step();
  } finally {
    frozen = before;
  }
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

/**
 * Replaces the global clocks and generators with wrappers that consult `frozen`. They stay installed, because code may hold references
 * to them.
 */
function install(): void {
  if (isInstalled) return;
  isInstalled = true;
  const { Date: RealDate, performance: clock, crypto } = globalThis;
  const realRandom = Math.random;
  const realNow = clock.now.bind(clock);
  const now = (): number => frozen?.nowMs ?? RealDate.now();
  globalThis.Date = new Proxy(RealDate, {
    construct: (target, args: unknown[], newTarget: new () => object) =>
      Reflect.construct(target, args.length === 0 && frozen !== null ? [frozen.nowMs] : args, newTarget) as object,
    apply: () => new RealDate(now()).toString(),
    get: (target, name) => (name === "now" ? now : (Reflect.get(target, name) as unknown)),
  });
  Math.random = () => (frozen === null ? realRandom() : nextRandom(frozen));
  clock.now = () => (frozen === null ? realNow() : frozen.nowMs - epochMs);
  const realUuid = crypto.randomUUID.bind(crypto);
  const realValues = crypto.getRandomValues.bind(crypto);
  const replaced = {
    randomUUID: () => (frozen === null ? realUuid() : uuid(frozen)),
    getRandomValues: (array: Uint8Array) => {
      if (frozen === null) return realValues(array as Uint8Array<ArrayBuffer>);
      for (let at = 0; at < array.length; at += 1) array[at] = Math.floor(nextRandom(frozen) * 256);
      return array;
    },
  };
  for (const [name, value] of Object.entries(replaced))
    Object.defineProperty(crypto, name, { value, configurable: true, writable: true });
}
