/** Finds the name that a mistyped one probably means, for error messages. */

/** Returns `; did you mean "NAME"?`, or an empty string if no known name is close. */
export function suggestionFor(given: string, known: readonly string[]): string {
  const nearest = nearestName(given, known);
  return nearest === undefined ? "" : `; did you mean ${JSON.stringify(nearest)}?`;
}

/**
 * Letter case, `-` and `_` are ignored. A name is close if a few edits give it, or if one of the two begins with the
 * other.
 */
export function nearestName(given: string, known: readonly string[]): string | undefined {
  const fold = (name: string): string => name.toLowerCase().replaceAll(/[-_]/g, "");
  const typed = fold(given.slice(0, 64));
  const scored = known.map((name) => {
    const other = fold(name);
    const edits = editDistance(typed, other);
    const isPrefix = Math.min(typed.length, other.length) >= 3 && (other.startsWith(typed) || typed.startsWith(other));
    return { name, edits, isClose: isPrefix || edits <= Math.max(1, Math.floor(other.length / 3)) };
  });
  return scored.filter(({ isClose }) => isClose).sort((a, b) => a.edits - b.edits)[0]?.name;
}

/** The optimal string alignment distance, in which swapping two neighbours counts as one edit. */
export function editDistance(a: string, b: string): number {
  const rows = Array.from({ length: a.length + 1 }, (): number[] => []);
  const at = (i: number, j: number): number => rows[i]?.[j] ?? Number.POSITIVE_INFINITY;
  for (const [i, row] of rows.entries())
    for (let j = 0; j <= b.length; j += 1) {
      const replaced = at(i - 1, j - 1) + (a[i - 1] === b[j - 1] ? 0 : 1);
      const swapped = a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1] ? at(i - 2, j - 2) + 1 : replaced;
      row[j] = i === 0 || j === 0 ? i + j : Math.min(at(i - 1, j) + 1, at(i, j - 1) + 1, replaced, swapped);
    }
  return at(a.length, b.length);
}
