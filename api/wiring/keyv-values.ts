/** The values that Keyv stores: how they differ from an application's own, and when they expire. */
import type { Entry } from "#services/types/public-types";

/** The only field of the object around a value. Keyv's own `{ value, expires }` could as well be an application's. */
const markField = "quorate/keyv";

/** Returns the stored form of a value that no namespace of Keyv 5 identifies. */
export function marked(value: unknown): unknown {
  return { [markField]: value };
}

export function unmarked(stored: unknown): unknown {
  return isMarked(stored) ? stored[markField] : stored;
}

export function isMarked(stored: unknown): stored is { readonly [markField]: unknown } {
  return typeof stored === "object" && stored !== null && markField in stored;
}

/** Whether Keyv's deadline has not passed. An entry can outlive it, because the time to live is only a minimum, and Keyv 5 leaves `has` to its store. */
export function isLive({ value }: Entry<unknown>): boolean {
  const stored = unmarked(value);
  const expires = typeof stored === "string" ? deadlineInJson(stored) : deadlineInObject(stored);
  return expires === undefined || Date.now() <= expires;
}

/** Without a serializer, Keyv stores `{ value, expires }` as it is. */
function deadlineInObject(stored: unknown): number | undefined {
  if (typeof stored !== "object" || stored === null || !("value" in stored && "expires" in stored)) return undefined;
  return typeof stored.expires === "number" ? stored.expires : undefined;
}

/** The last field of the outermost object. It is also the first field if the value is `undefined`. */
const lastExpires = /[{,]"expires":(-?\d[\d.e+]*)\}$/;
/** No match of `lastExpires` is longer, because a number has at most 25 characters. */
const maxTailLength = 40;

/** Finds `expires` in the JSON of `{ value, expires }` without parsing the value, which Keyv parses anyway. */
function deadlineInJson(text: string): number | undefined {
  if (!text.startsWith('{"value":') && !text.startsWith('{"expires":')) return undefined;
  const digits = lastExpires.exec(text.slice(-maxTailLength))?.[1];
  return digits === undefined ? undefined : Number(digits);
}
