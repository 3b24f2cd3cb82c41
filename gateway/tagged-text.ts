/**
 * The form `tagged-text`: tagged JSON in a string, in which long numbers have no tag. So it is about as short as the
 * request that has written them, and no parser of the reply can round them.
 */
import { invalid } from "#services/rpc/arguments";
import { fromTagged, type Warn } from "#services/transfer/tagged-json";
import { readJson } from "./read-json.ts";

/** The pattern cannot match within a string, where quotes are escaped. The content of `$object` is no tag. */
const numberTag = /(?<!\{"\$object":)\{"\$(bigint|number)":"(-?\d+)"\}/g;

export function taggedText(tagged: unknown): string {
  return JSON.stringify(tagged).replace(numberTag, (tag, kind: string, digits: string) => {
    if (kind === "number") return digits === "-0" ? digits : Number(digits).toExponential().replace("+", "");
    return Number.isSafeInteger(Number(digits)) ? tag : digits;
  });
}

/** @throws QuorateError INVALID_ARGUMENT */
export function fromTaggedText(text: unknown, warn: Warn): unknown {
  if (typeof text !== "string" || !text.isWellFormed() || text === "")
    throw invalid("a value of the type tagged-text must be a string of JSON");
  return fromTagged(readJson(Buffer.from(text), "the tagged-text"), warn) ?? null;
}
