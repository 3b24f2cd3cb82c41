/**
 * Replaces what the store refuses but an actor needs: errors, and references to other actors. Each becomes an object
 * with the field `$quorate`. All else stays as it is, so the store's own checks name what cannot be stored.
 */
import { isError } from "#common/realms";
import type { Address } from "./keys.ts";
import type { Packed } from "./record.ts";

const tag = "$quorate";
/** The store refuses deeper values, and names their path. */
const maxDepth = 100;

/** The property by which a reference names its durable actor. */
export const addressOf = Symbol("address");

type Fields = Record<string, unknown>;
type Convert = (value: unknown) => unknown;

/** Converts the parts of a container. It returns the container itself if no part has changed. */
function mapParts(value: object, convert: Convert): unknown {
  let isChanged = false;
  const part: Convert = (inner) => {
    if (typeof inner !== "object" || inner === null) return inner;
    const converted = convert(inner);
    isChanged ||= converted !== inner;
    return converted;
  };
  if (Array.isArray(value)) {
    const items = value.map(part);
    return isChanged ? items : value;
  }
  const type = Object.prototype.toString.call(value);
  if (type === "[object Object]") {
    const fields = Object.entries(value).map(([name, inner]) => [name, part(inner)]);
    return isChanged ? Object.fromEntries(fields) : value;
  }
  if (type === "[object Map]") {
    const entries = Array.from(value as Map<unknown, unknown>, ([key, inner]) => [part(key), part(inner)] as const);
    return isChanged ? new Map(entries) : value;
  }
  if (type !== "[object Set]") return value;
  const members = Array.from(value as Set<unknown>, part);
  return isChanged ? new Set(members) : value;
}

export function pack(value: unknown): Packed {
  if (typeof value !== "object" || value === null) return value;
  // An object stands for itself while it is visited, so a cycle reaches the store, which refuses it.
  const seen = new Map<unknown, unknown>();
  const visit = (inner: unknown, depth: number): unknown => {
    if (typeof inner !== "object" || inner === null || depth > maxDepth) return inner;
    if (seen.has(inner)) return seen.get(inner);
    seen.set(inner, inner);
    const packed = packObject(inner, (part) => visit(part, depth + 1));
    seen.set(inner, packed);
    return packed;
  };
  return visit(value, 0);
}

function packObject(value: object, convert: Convert): unknown {
  if (addressOf in value) return { [tag]: "actor", address: value[addressOf], id: (value as Fields)["id"] };
  if (isError(value)) {
    const { name, message, code, cause } = value as Error & { readonly code?: unknown };
    const text = (part: unknown): string => String(part).toWellFormed();
    return {
      [tag]: "error",
      name: text(name),
      message: text(message),
      ...(code !== undefined && { code: convert(code) }),
      ...(cause !== undefined && cause !== value && { cause: convert(cause) }),
    };
  }
  const mapped = mapParts(value, convert);
  return Object.hasOwn(value, tag) ? { [tag]: "object", fields: Object.entries(mapped as object) } : mapped;
}

const errorTypes = new Map<unknown, ErrorConstructor>(
  [EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError].map((type) => [type.name, type]),
);

export function unpack(packed: Packed, refOf: (address: Address, id: string) => unknown): unknown {
  const visit: Convert = (value) => {
    if (typeof value !== "object" || value === null) return value;
    const fields = value as Fields;
    switch (fields[tag]) {
      case "actor":
        return refOf(fields["address"] as Address, fields["id"] as string);
      case "object":
        return Object.fromEntries(visit(fields["fields"]) as [string, unknown][]);
      case "error": {
        const { name, message, code, cause } = fields;
        const options = cause === undefined ? undefined : { cause: visit(cause) };
        const error = new (errorTypes.get(name) ?? Error)(message as string, options);
        if (error.name !== name) error.name = name as string;
        return code === undefined ? error : Object.assign(error, { code: visit(code) });
      }
      default:
        return mapParts(value, visit);
    }
  };
  return visit(packed);
}

/** Like `unpack`, for display: an error becomes `{ name, message, code, cause }`, and a reference `{ actor }`. */
export function plain(packed: Packed): unknown {
  if (typeof packed !== "object" || packed === null) return packed;
  const { [tag]: type, ...fields } = Object.hasOwn(packed, tag) ? (packed as Fields) : ({} as Fields);
  if (type === "actor") return { actor: fields["id"] };
  if (type === "object") return Object.fromEntries(plain(fields["fields"]) as [string, unknown][]);
  return mapParts(type === "error" ? fields : packed, plain);
}
