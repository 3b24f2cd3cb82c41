/** Checks a parsed request against its schema. Each error names the field. The client checks keys, names and sizes. */
import { suggestionFor } from "#common/nearest-name";
import { formatArgument, invalid } from "#services/rpc/arguments";
import type { JsonType, Schema } from "./schema.ts";

const typeNames: Readonly<Record<JsonType, string>> = {
  object: "an object",
  array: "an array",
  string: "a string",
  integer: "an integer",
  boolean: "true or false",
  null: "null",
};

/** A suggestion costs time in proportion to the name, and no known name is this long. */
const maxSuggestedLength = 32;

/** Returns `; did you mean …?` if one of `known` is close to `name`. */
export function hintFor(name: string, known: readonly string[]): string {
  return name.length > maxSuggestedLength ? "" : suggestionFor(name, known);
}

/**
 * @param path the place of `value` in the request; empty for the request itself.
 * @param whole names the value of the empty path.
 * @throws QuorateError INVALID_ARGUMENT
 */
export function validate(schema: Schema, value: unknown, path = "", whole = "the request"): void {
  const { type, minimum = -Infinity, maximum = Infinity, items } = schema;
  if (type === undefined) return;
  const found = typeOf(value);
  const isOfType = typeof type === "string" ? type === found : found !== undefined && type.includes(found);
  const isInRange = typeof value !== "number" || (value >= minimum && value <= maximum);
  if (!isOfType || !isInRange || schema.enum?.includes(value as string) === false)
    throw invalid(`${placeOf(path, whole)} must be ${expectation(schema)}, not ${shown(value)}`);
  if (found === "object") validateFields(schema, value as Readonly<Record<string, unknown>>, path, whole);
  if (found === "array" && items !== undefined)
    for (const [index, item] of (value as unknown[]).entries()) validate(items, item, `${path}[${index}]`);
}

function validateFields(schema: Schema, fields: Readonly<Record<string, unknown>>, path: string, whole: string): void {
  const { properties = {}, required = [] } = schema;
  for (const name of Object.keys(fields)) {
    if (Object.hasOwn(properties, name))
      validate(properties[name] as Schema, fields[name], path === "" ? name : `${path}.${name}`);
    else if (schema.additionalProperties === false) {
      const known = Object.keys(properties);
      const hint =
        name === "keyspace" && known.includes("ensemble")
          ? '; "ensemble" takes the name of a keyspace too'
          : hintFor(name, known);
      const advice = `its fields are ${known.join(", ")}${hint}`;
      throw invalid(`${placeOf(path, whole)} has the unknown field ${formatArgument(name)}; ${advice}`);
    }
  }
  const missing = required.find((name) => !Object.hasOwn(fields, name));
  if (missing !== undefined) throw invalid(`${placeOf(path, whole)} needs the field "${missing}"`);
}

/** Returns undefined for a number that is no safe integer. */
function typeOf(value: unknown): JsonType | undefined {
  if (value === null) return "null";
  if (Array.isArray(value)) return "array";
  if (typeof value === "number" || typeof value === "bigint")
    return Number.isSafeInteger(value) ? "integer" : undefined;
  return typeof value as JsonType;
}

/** Describes the values that a schema admits, as in "an integer from 1 to 10". */
export function expectation({ type = [], enum: choices, minimum, maximum }: Schema): string {
  if (choices !== undefined) return `one of ${choices.map((choice) => JSON.stringify(choice)).join(", ")}`;
  const kinds = [type].flat().map((one) => typeNames[one]);
  const from = minimum === undefined ? "" : ` from ${minimum}`;
  return `${kinds.join(" or ")}${from}${maximum === undefined ? "" : ` to ${maximum}`}`;
}

function placeOf(path: string, whole: string): string {
  return path === "" ? whole : `"${path}"`;
}

function shown(value: unknown): string {
  if (typeof value === "string") return `the string ${formatArgument(value)}`;
  const found = typeOf(value);
  if (found === "object" || found === "array") return typeNames[found];
  const isUnsafe = typeof value === "bigint" || (found === undefined && Number.isInteger(value));
  return isUnsafe ? `a number beyond ±${Number.MAX_SAFE_INTEGER}` : JSON.stringify(value);
}
