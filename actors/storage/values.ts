/**
 * Replaces what the store refuses but an actor needs: errors, and references to other actors. Each becomes an object
 * with the field `$quorate`. All else stays as it is, so the store's own checks name what cannot be stored.
 */
import { isError, messageOf } from "#common/realms";
import { invalid } from "#services/rpc/arguments";
import { encodeValue } from "#services/rpc/values/values";
import type { Address } from "./keys.ts";
import type { Packed } from "./actor-record.ts";

const tag = "$quorate";
/** The store refuses deeper values, and names their path. */
const maxDepth = 100;
/** A larger field of an error is left out, because the error must fit into a commit several times. */
const maxErrorFieldBytes = 131_072;
/** `salvage` looks into objects with at most this many fields, down to this depth. */
const maxSalvagedFields = 64;
const maxSalvagedDepth = 3;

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

/** Returns an object itself, or else the members of a `Set` or the entries of a `Map` in an array. */
export function partsOf(value: object): Fields {
  const type = Object.prototype.toString.call(value);
  return (type === "[object Map]" || type === "[object Set]" ? [...(value as Set<unknown>)] : value) as Fields;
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
  if (isError(value)) return packError(value, convert);
  const mapped = mapParts(value, convert);
  return Object.hasOwn(value, tag) ? { [tag]: "object", fields: Object.entries(mapped as object) } : mapped;
}

function packError(error: Error, convert: Convert): Fields {
  const text = (part: unknown): string => String(part).toWellFormed();
  const packed: Fields = { [tag]: "error", name: text(error.name), message: text(error.message) };
  return addStorable(packed, error, convert);
}

function addStorable(packed: Fields, error: object, convert: Convert): Fields {
  for (const name of ["code", "cause", ...Object.getOwnPropertyNames(error)]) {
    if (name in packed || name === "stack" || name === "toJSON") continue;
    try {
      const field = convert(Reflect.get(error, name));
      if (field !== undefined && refusalOf({ [name]: field }, maxErrorFieldBytes) === undefined) packed[name] = field;
    } catch {
      // A getter has thrown, so the field has no value to store.
    }
  }
  return packed;
}

/** Like `pack`, for the error that ends an actor. A thrown object that is no `Error` keeps its storable fields too. */
export function packThrown(thrown: unknown): Packed {
  const packed = pack(thrown);
  const isWhole =
    Object.prototype.toString.call(thrown) !== "[object Object]" ||
    Object.hasOwn(packed as object, tag) ||
    refusalOf(packed, maxErrorFieldBytes) === undefined;
  return isWhole ? packed : addStorable({}, thrown as object, pack);
}

/** Returns why a value cannot be stored within `maxBytes`, or undefined if it can. */
function refusalOf(packed: Packed, maxBytes: number): string | undefined {
  try {
    return void encodeValue(packed ?? null, maxBytes);
  } catch (error) {
    return messageOf(error).startsWith("the value is too large") ? "it is too large" : messageOf(error);
  }
}

function omitted(why: string): Packed {
  return { [tag]: "omitted", why: why.slice(0, 100).toWellFormed() };
}

/** Like `pack`, for a value whose getters may throw. */
export function packOrOmit(value: unknown): Packed {
  try {
    return pack(value);
  } catch {
    return omitted("it cannot be read");
  }
}

/** Returns the value itself if it can be stored within `maxBytes`. Otherwise markers replace the parts that cannot. */
export function salvage(packed: Packed, maxBytes: number, depth = 0): Packed {
  const why = refusalOf(packed, maxBytes);
  if (why === undefined) return packed;
  if (depth === maxSalvagedDepth || Object.prototype.toString.call(packed) !== "[object Object]") return omitted(why);
  const fields = Object.entries(packed as Fields);
  const isOpen = ((packed as Fields)[tag] ?? "error") === "error";
  if (!isOpen || fields.length === 0 || fields.length > maxSalvagedFields) return omitted(why);
  const share = Math.floor(maxBytes / fields.length);
  const parts = fields.map(([name, field]) => [name, name === tag ? field : salvage(field, share, depth + 1)]);
  const rest = Object.fromEntries(parts) as Fields;
  return refusalOf(rest, maxBytes) === undefined ? rest : omitted(why);
}

const isOmitted = (value: unknown): value is Fields => (value as Fields | null | undefined)?.[tag] === "omitted";
const omittedText = ({ why }: Fields): string => `[not stored: ${String(why)}]`;

/** Makes each omitted field throw when it is read, so that no code takes the marker for the value. */
function guardOmitted(unpacked: object, packed: Fields): void {
  for (const [name, field] of Object.entries(packed)) {
    if (!isOmitted(field)) continue;
    const get = (): never => {
      throw invalid(`the field ${name} of a promise's result could not be stored: ${String(field["why"])}`);
    };
    Object.defineProperty(unpacked, name, { get, enumerable: true });
  }
}

const errorTypes = new Map<unknown, ErrorConstructor>(
  [EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError].map((type) => [type.name, type]),
);

/** @param isShown turns omitted fields into texts, for a reader that only displays them. */
export function unpack(packed: Packed, refOf: (address: Address, id: string) => unknown, isShown = false): unknown {
  const visit: Convert = (value) => {
    if (typeof value !== "object" || value === null) return value;
    const fields = value as Fields;
    switch (fields[tag]) {
      case "actor":
        return refOf(fields["address"] as Address, fields["id"] as string);
      case "object":
        return Object.fromEntries(visit(fields["fields"]) as [string, unknown][]);
      case "omitted":
        return omittedText(fields);
      case "error": {
        const { name, message, cause, ...own } = fields;
        delete own[tag];
        const options = cause === undefined ? undefined : { cause: visit(cause) };
        const error = new (errorTypes.get(name) ?? Error)(visit(message) as string, options);
        if (error.name !== name) error.name = visit(name) as string;
        Object.assign(error, mapParts(own, visit));
        if (!isShown) guardOmitted(error, own);
        return error;
      }
      default: {
        const unpacked = mapParts(value, visit);
        if (unpacked !== value && !isShown) guardOmitted(unpacked as object, fields);
        return unpacked;
      }
    }
  };
  return visit(packed);
}

/** Like `unpack`, for display: an error becomes an object with its fields, and a reference `{ actor }`. */
export function plain(packed: Packed): unknown {
  if (typeof packed !== "object" || packed === null) return packed;
  const { [tag]: type, ...fields } = Object.hasOwn(packed, tag) ? (packed as Fields) : ({} as Fields);
  if (type === "omitted") return omittedText(fields);
  if (type === "actor") return { actor: fields["id"] };
  if (type === "object") return Object.fromEntries(plain(fields["fields"]) as [string, unknown][]);
  return mapParts(type === "error" ? fields : packed, plain);
}
