/** The order of keys in lists. */

/** Compares keys in the order of their UTF-8 bytes. UTF-16 code units have the same order, except for surrogates. */
export function compareKeys(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  for (let at = 0; at < length; at += 1) {
    const left = a.charCodeAt(at);
    const right = b.charCodeAt(at);
    if (left !== right) return rank(left) - rank(right);
  }
  return a.length - b.length;
}

/** Ranks surrogates above all other code units, because they encode the highest characters. */
function rank(unit: number): number {
  if (unit < 0xd800) return unit;
  return unit >= 0xe000 ? unit - 0x800 : unit + 0x2000;
}

/** A string greater than every key. Appended to a prefix, it is greater than every key with that prefix. */
export const afterAllKeys = "\u{10ffff}".repeat(257);

/** The smallest string that is greater than `key`. */
export function keyAfter(key: string): string {
  return `${key}\u0000`;
}

/** Whether `key` is in the half-open range `[start, end)`. */
export function isBetween(key: string, start: string, end: string): boolean {
  return compareKeys(key, start) >= 0 && compareKeys(key, end) < 0;
}
