/** The order of keys in lists. */

/** As their UTF-8 bytes compare. Code units do the same, but for those of the highest characters. */
export function compareKeys(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  for (let at = 0; at < length; at += 1) {
    const [left, right] = [a.charCodeAt(at), b.charCodeAt(at)];
    if (left !== right) return rank(left) - rank(right);
  }
  return a.length - b.length;
}

/** Halves of pairs stand for characters above all others. */
function rank(unit: number): number {
  if (unit < 0xd800) return unit;
  return unit >= 0xe000 ? unit - 0x800 : unit + 0x2000;
}

/** No key is as high. Behind a prefix, it is higher than each key with that prefix. */
export const afterAllKeys = "\u{10ffff}".repeat(257);

/** The lowest text that is higher than this key. */
export function keyAfter(key: string): string {
  return `${key}\u0000`;
}

/** From `start` up to, but without, `end`. */
export function isBetween(key: string, start: string, end: string): boolean {
  return compareKeys(key, start) >= 0 && compareKeys(key, end) < 0;
}
