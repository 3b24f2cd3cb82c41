/** Keeps the sentences in the `meta` of states out of the tests, so that rewording one fails none. */
import { isWritable, anything, isRecord, loosened } from "../engine/values.ts";

const minWords = 4;

/** A path, a key or a list of CSS classes has few parts that are plain words. */
const isProse = (value: unknown): boolean =>
  typeof value === "string" &&
  value.split(/\s+/).filter((part) => /^\p{L}[\p{L}'’]*[.,:;!?]?$/u.test(part)).length >= minWords;

const partsOf = (value: unknown): unknown[] => (isRecord(value) || Array.isArray(value) ? Object.values(value) : []);

const isAllProse = (value: unknown): boolean =>
  isProse(value) || (partsOf(value).length > 0 && partsOf(value).every(isAllProse));

function masked(value: unknown): unknown {
  if (isAllProse(value)) return anything;
  if (Array.isArray(value)) return value.map(masked);
  if (!isRecord(value) || !partsOf(value).some(hasProse)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, one]) => [name, masked(one)]));
}

const hasProse = (value: unknown): boolean => isProse(value) || partsOf(value).some(hasProse);

/** Lists the `meta` of each state with `anything` in place of its prose. A state that has nothing else is left out. */
export function withoutProse(metaByState: Readonly<Record<string, unknown>>): [state: string, meta: unknown][] {
  return Object.entries(metaByState).flatMap(([state, given]): [string, unknown][] => {
    // The copy has no cycles.
    const meta = loosened(given, isWritable);
    return isAllProse(meta) ? [] : [[state, masked(meta)]];
  });
}
