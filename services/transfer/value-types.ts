/** The types in which a value can be given as text or bytes. */
import { formatFault, jsonFaultIn } from "#common/input/json-text";
import { invalid } from "../rpc/arguments.ts";
import { showValue } from "../rpc/values/value-text.ts";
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
  if (!resemblesJson(text)) return text;
  throw invalid(
    `the value begins like JSON, but is not JSON${formatFault(jsonFaultIn(text))}. Correct it, or ${asText}`,
  );
}

/** A comment or a Markdown fence, which may stand above JSON. */
const preamble = /\s*(?:(?:\/\/|#|```).*|\/\*[^]*?\*\/)/y;
/** The start of a log, an INI file, a link or an address: a label in brackets, and then more text. */
const label = /^\[{1,2}(?![\s"'{[])(?=[^\]]*[\p{L}:])[^\],\n]*\]+\s*[^\s,;\]`]/u;

function resemblesJson(text: string): boolean {
  // A row of CSV or a quotation may begin with a quote too, but a broken string has one line, and a field has a colon.
  if (/^\s*"(?:.*$|[^"\n]*"\s*:)/.test(text.trimEnd())) return true;
  let start = 0;
  for (preamble.lastIndex = 0; preamble.test(text);) start = preamble.lastIndex;
  const rest = text.slice(start).trimStart().slice(0, 1024);
  // Templates begin with `{{` or `{%`. The shell of Windows passes single quotes on.
  return /^'?(?:\[|\{(?![{%]))/.test(rest) && !label.test(rest);
}
