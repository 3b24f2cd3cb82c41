/**
 * XState numbers the children without an id anew in each run, as `x:7`. So when another process takes a simulation
 * over, such a child is known only by its place among the others.
 */
const anonymousId = /^x:\d+(?==|$)/;

/** Returns the ids of the anonymous children that these ids or labels name, in the order of their start. */
export function anonymousIn(texts: readonly string[]): string[] {
  const ids = new Set(texts.flatMap((text) => anonymousId.exec(text)?.[0] ?? []));
  return [...ids].sort((a, b) => Number(a.slice(2)) - Number(b.slice(2)));
}

/** Replaces the anonymous child in an id or a label by the one that has its place now. */
export function renumbered(text: string, earlier: readonly string[], now: readonly string[]): string {
  return text.replace(anonymousId, (id) => now[earlier.indexOf(id)] ?? id);
}
