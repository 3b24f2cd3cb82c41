/** The types in which a value can be given as text or bytes. */
import { formatFault, jsonFaultIn } from "#common/input/json-text";
import { invalid } from "../rpc/arguments.ts";
import { showValue } from "../rpc/values/value-text.ts";
import { isMistypedJson } from "./mistyped-json.ts";
import { parseLazily } from "./long-json.ts";
import { writable } from "./long-json-encoder.ts";

export const valueTypes = ["json", "text", "bytes"] as const;
export type ValueType = (typeof valueTypes)[number];

/** A long array or object becomes a `LongJson`. @throws QuorateError INVALID_ARGUMENT */
export function jsonValueOf(text: string): unknown {
  const value = parseLazily(text);
  if (value === undefined) throw invalid(`the value is not JSON${formatFault(jsonFaultIn(text))}`);
  return value;
}

/** How the user of an interface says which type was meant. */
export interface Remedies {
  readonly asNumber: string;
  readonly asText: string;
}

const byNotation: Remedies = { asNumber: "write it so", asText: "write it as a JSON string in double quotes" };

/**
 * Reads a value that was typed without a type: JSON, or else text. A client can write the result.
 * @throws QuorateError INVALID_ARGUMENT if either could be meant: for a number that is printed in another form, such as
 *   1.10, and for mistyped JSON.
 */
export function typedValueOf(text: string, { asNumber, asText }: Remedies = byNotation): unknown {
  const value = parseLazily(text);
  if (typeof value === "number" && showValue(value) !== text.trim())
    throw invalid(`the value would become the number ${value}: for that, ${asNumber}; to keep it as it is, ${asText}`);
  if (value !== undefined) return writable(value);
  if (!isMistypedJson(text)) return text;
  throw invalid(
    `the value looks like JSON, but is not JSON${formatFault(jsonFaultIn(text))}. Correct it, or ${asText}`,
  );
}
