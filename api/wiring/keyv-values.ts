/** The values that Keyv stores: how they differ from an application's own, and when they expire. */
import type { Entry } from "#services/types/public-types";

/** The only field of the object around a value that does not show by itself that Keyv has written it. */
const markField = "quorate/keyv";

/** Returns the stored form of a value outside a namespace, which `isOfKeyv` recognises. */
export function marked(value: unknown): unknown {
  return isKeyvJson(value) ? value : { [markField]: value };
}

export function unmarked(stored: unknown): unknown {
  return isMarked(stored) ? stored[markField] : stored;
}

export function isOfKeyv(stored: unknown): boolean {
  return isMarked(stored) || isKeyvJson(stored);
}

function isMarked(stored: unknown): stored is { readonly [markField]: unknown } {
  return typeof stored === "object" && stored !== null && markField in stored;
}

/** Whether a value is the JSON of `{ value, expires }`, as Keyv's default serializer writes it. */
function isKeyvJson(value: unknown): boolean {
  if (typeof value !== "string" || !value.startsWith('{"value":')) return false;
  try {
    const { expires = 0, ...others } = JSON.parse(value) as Record<string, unknown>;
    return (typeof expires === "number" || expires === null) && Object.keys(others).length === 1;
  } catch {
    return false;
  }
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
