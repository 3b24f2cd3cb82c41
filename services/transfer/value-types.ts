/** The types in which a value can be given as text or bytes. */
import { formatFault, jsonFaultIn } from "#common/input/json-text";
import { invalid } from "../rpc/arguments.ts";
import { parseLazily } from "./long-json.ts";

export const valueTypes = ["json", "text", "bytes"] as const;
export type ValueType = (typeof valueTypes)[number];

/** A long array or object becomes a `LongJson`. @throws QuorateError INVALID_ARGUMENT */
export function jsonValueOf(text: string): unknown {
  const value = parseLazily(text);
  if (value === undefined) throw invalid(`the value is not JSON${formatFault(jsonFaultIn(text))}`);
  return value;
}
