/** Names the long values that a test file declares as constants. */
import { isRecord } from "../engine/values.ts";
import { pascalCase } from "./prefixes.ts";

/** A value, with the place at which the tests first expect it. */
export interface Origin {
  readonly value: object;
  /** The name of the field or action that holds the value. */
  readonly key: string;
  /** The name of the step, or of the start. */
  readonly label: string;
  /** The state after the step. */
  readonly state: string;
  /** The number of steps since the start. */
  readonly steps: number;
}

/** A name that only says where a value occurs first tells less than this many lines do. */
const maxInlineLines = 4;
/** A value with more lines would swamp the tests, so any name is better than none. */
const maxRepeatedLines = 15;
const maxWordLength = 30;

/** Lists the texts of an object, and of the objects in it, that can be a part of a name: a type, a code or an id. */
function wordsIn(value: unknown, depth = 2): string[] {
  if (typeof value === "string")
    return /^[a-z][\w.-]+$/i.test(value) && value.length <= maxWordLength ? [pascalCase(value)] : [];
  return isRecord(value) && depth > 0 ? Object.values(value).flatMap((one) => wordsIn(one, depth - 1)) : [];
}

/**
 * Returns a function that lists the names for one of these values, the best first: its key if no other has that key,
 * the key with a word that only this value has (`answerNotEnabled`), and for a long value its place (`cartAfterAdd`).
 */
export function namesFor(all: readonly Origin[]): (one: Origin, lines: number) => string[] {
  const byContent = ({ key, value }: Origin): string[] => [
    ...new Set([key, ...wordsIn(value).map((word) => key + word)]),
  ];
  const counts = new Map<string, number>();
  for (const name of all.flatMap(byContent)) counts.set(name, (counts.get(name) ?? 0) + 1);
  return (one, lines) => {
    const { value, label, state, steps } = one;
    const { type, kind } = value as { readonly type?: unknown; readonly kind?: unknown };
    const key = one.key + wordsIn(type ?? kind, 0).join("");
    const [cause, place] = [label, state].map((text) => pascalCase(text).slice(0, maxWordLength));
    const when = steps === 0 ? `${key}AtStart${cause}` : `${key}After${cause}`;
    const byPlace = [
      ...(lines > maxInlineLines ? [when, `${when}In${place}`] : []),
      ...(lines > maxRepeatedLines ? [`${when}AtStep${steps}`] : []),
    ];
    return [...byContent(one).filter((name) => counts.get(name) === 1), ...byPlace];
  };
}
