/**
 * The changes of a context by path, as in `{ "players.1.score": 3, "log.length": 0 }`. A generated test lists them for
 * each step, and everything that it does not list must be unchanged.
 */
import { anything, isEqual, isMap, isRecord, matches } from "../engine/values.ts";

type Values = Readonly<Record<string, unknown>>;
export type Change = readonly [path: string, value: unknown];

/** A cyclic value that has changed is reported at this depth. */
const maxDepth = 40;

const own = (owner: unknown, key: string): unknown =>
  typeof owner === "object" && owner !== null && Object.hasOwn(owner, key) ? (owner as Values)[key] : undefined;

/** Lists the keys of two arrays or of two objects. Returns null for other values, which are compared as a whole. */
function keysOf(old: unknown, now: unknown): string[] | null {
  if (Array.isArray(old) && Array.isArray(now))
    return Array.from({ length: Math.max(old.length, now.length) }, (_, at) => String(at));
  return isRecord(old) && isRecord(now) ? [...new Set([...Object.keys(old), ...Object.keys(now)])] : null;
}

/** Whether a part is a wildcard. Such a part may have changed, although both expectations look the same. */
function isVague(value: unknown, seen = new Set<unknown>()): boolean {
  if (typeof value === "symbol" || (isMap(value) && value.has(anything))) return true;
  if (seen.has(value) || (!Array.isArray(value) && !isRecord(value))) return false;
  seen.add(value);
  return Object.values(value).some((inner) => isVague(inner, seen));
}

/**
 * Describes the new values of some fields of `context`, each in the shorter way: whole, or by the paths that changed.
 * @param sizeOf returns the length of a value's source text
 */
export function changesByPath(context: Values, changed: Values, sizeOf: (value: unknown) => number): Change[] {
  const cost = (changes: readonly Change[]): number =>
    changes.reduce((sum, [path, value]) => sum + path.length + sizeOf(value) + 6, 0);
  const describe = (old: unknown, now: unknown, path: string, above: readonly unknown[]): Change[] => {
    const whole: Change[] = [[path, now]];
    const keys = above.includes(now) || above.length >= maxDepth ? null : keysOf(old, now);
    if (keys === null || keys.some((key) => key.includes("."))) return whole;
    const length = Array.isArray(now) && now.length < keys.length ? now.length : undefined;
    const parts = keys.slice(0, length).flatMap((key) => {
      const before = own(old, key);
      const after = own(now, key);
      return isEqual(before, after) && !isVague(after)
        ? []
        : describe(before, after, `${path}.${key}`, [...above, now]);
    });
    if (length !== undefined) parts.push([`${path}.length`, length]);
    return parts.length > 0 && cost(parts) < cost(whole) ? parts : whole;
  };
  // A path must not be mistaken for a field that has a dot in its name.
  const dotted = Object.keys({ ...context, ...changed }).filter((name) => name.includes("."));
  return Object.entries(changed).flatMap(([name, value]): Change[] =>
    dotted.some((other) => `${other}.`.startsWith(`${name}.`))
      ? [[name, value]]
      : describe(own(context, name), value, name, []),
  );
}

export interface Mismatch {
  readonly path: string;
  readonly expected: unknown;
  readonly actual: unknown;
}

/** Returns the first listed path that has another value, or else the first change that is not listed. */
export function firstMismatch(old: Values, now: Values, listed: Values): Mismatch | undefined {
  for (const [path, expected] of Object.entries(listed)) {
    const isField = Object.hasOwn(now, path) || Object.hasOwn(old, path);
    const actual = (isField ? [path] : path.split(".")).reduce(own, now);
    if (!matches(actual, expected)) return { path, expected, actual };
  }
  const unlisted = (expected: unknown, actual: unknown, path: string, depth: number): Mismatch | undefined => {
    if ((depth > 0 && Object.hasOwn(listed, path)) || isEqual(expected, actual)) return undefined;
    const keys = depth > maxDepth ? null : keysOf(expected, actual);
    if (keys === null) return { path, expected, actual };
    const length = Array.isArray(actual) && Object.hasOwn(listed, `${path}.length`) ? actual.length : undefined;
    for (const key of keys.slice(0, length)) {
      const found = unlisted(own(expected, key), own(actual, key), depth === 0 ? key : `${path}.${key}`, depth + 1);
      if (found !== undefined) return found;
    }
    return undefined;
  };
  return unlisted(old, now, "", 0);
}
