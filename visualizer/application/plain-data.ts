/**
 * Converts an application's data to JSON of bounded depth and size. The conversion never throws and runs no application
 * code: getters and proxies become placeholders. A browser cannot detect a proxy, so there it is read like an object.
 */
import type { Json } from "#machines/protocol/trace";
import { plainText, undefinedMark } from "./plain-text.ts";

const types = globalThis.process?.getBuiltinModule?.("node:util").types ?? {
  isProxy: () => false,
  isDate: (value: unknown) => value instanceof Date,
  isNativeError: (value: unknown) => value instanceof Error,
  isAnyArrayBuffer: (value: unknown) => value instanceof ArrayBuffer,
  isMap: (value: unknown) => value instanceof Map,
  isSet: (value: unknown) => value instanceof Set,
};

const maxDepth = 5;
const maxItems = 50;
const maxText = 500;
/** The size limit for one event or context. */
const maxCharacters = 16_000;
const maxMs = 5;
/**
 * The time limit applies only after this many characters, so that a pause of the process does not cut a small value.
 */
const minCharacters = 400;
/** All conversions together may use this fraction of the elapsed time, after an initial budget of `burstMs`. */
const maxShare = 0.05;
const burstMs = 50;

type Plain = { readonly [key: string]: Json };

/** Converts the events and contexts of one application, within a shared time budget. */
export class PlainReader {
  readonly #now: () => number;
  #spentMs = 0;
  #lastMs = 0;

  constructor(now: () => number) {
    this.#now = now;
  }

  read(value: unknown): Plain {
    const startMs = this.#now();
    this.#spentMs = Math.max(0, this.#spentMs - (startMs - this.#lastMs) * maxShare);
    this.#lastMs = startMs;
    if (this.#spentMs > burstMs) return { "…": "left out: to read it each time takes too long" };
    const plain = new Conversion(() => this.#now() > startMs + maxMs).convert(value, maxDepth);
    this.#spentMs += this.#now() - startMs;
    return isRecord(plain) ? plain : value === undefined ? {} : { value: plain };
  }
}

/** Returns the message of a thrown value. The time budget does not apply, so that a failure is always shown. */
export function describeThrown(thrown: unknown): string {
  const plain = new Conversion(() => false).convert(thrown, 2);
  return typeof plain === "string" && thrown !== undefined ? plain.replace(/^Error: /, "") : plainText(plain);
}

function isRecord(plain: Json): plain is Plain {
  return typeof plain === "object" && plain !== null && !Array.isArray(plain);
}

class Conversion {
  readonly #isLate: () => boolean;
  #remaining = maxCharacters;

  constructor(isLate: () => boolean) {
    this.#isLate = isLate;
  }

  convert(value: unknown, depth: number): Json {
    const isCut = this.#remaining <= 0 || (maxCharacters - this.#remaining > minCharacters && this.#isLate());
    if (isCut) return "…";
    this.#remaining -= 8;
    try {
      if (typeof value === "string") return this.#text(value);
      return typeof value === "object" && value !== null ? this.#object(value, depth) : scalar(value);
    } catch {
      return "(cannot be read)";
    }
  }

  #text(value: string): string {
    const result = value.length <= maxText ? value : `${value.slice(0, maxText)}… (${value.length} characters)`;
    this.#remaining -= result.length;
    return result;
  }

  #object(value: object, depth: number): Json {
    if (types.isProxy(value)) return "(proxy)";
    if (types.isDate(value)) {
      const ms = Date.prototype.getTime.call(value);
      return Number.isNaN(ms) ? "invalid date" : new Date(ms).toISOString();
    }
    if (types.isNativeError(value)) return this.#text(`${readString(value, "name")}: ${readString(value, "message")}`);
    if (ArrayBuffer.isView(value)) return `(${value.byteLength} bytes)`;
    if (types.isAnyArrayBuffer(value)) return `(${value.byteLength} bytes)`;
    if (Object.hasOwn(value, "sessionId") && "send" in value) return `actor ${readString(value, "id")}`;
    if (types.isMap(value)) return this.#map(value, depth);
    if (types.isSet(value)) return this.#list(Set.prototype.values.call(value), value.size, depth);
    if (Array.isArray(value)) return this.#list(ownItems(value), value.length, depth);
    return this.#record(value, depth);
  }

  #list(items: Iterable<unknown>, length: number, depth: number): Json {
    if (depth <= 0) return `[${length} items]`;
    const result: Json[] = [];
    for (const item of first(items)) result.push(this.convert(item, depth - 1));
    return length > result.length ? [...result, `… ${length - result.length} more`] : result;
  }

  #map(value: ReadonlyMap<unknown, unknown>, depth: number): Json {
    if (depth <= 0) return "{…}";
    const entries = first(Map.prototype.entries.call(value) as Iterable<[unknown, unknown]>);
    return this.#fields(entries, value.size, depth);
  }

  #record(value: object, depth: number): Json {
    if (depth <= 0) return "{…}";
    const names = Object.keys(value);
    const entries = names.slice(0, maxItems).map((name): [string, unknown] => [name, own(value, name)]);
    return this.#fields(entries, names.length, depth);
  }

  #fields(entries: Iterable<readonly [unknown, unknown]>, size: number, depth: number): Json {
    const result: [string, Json][] = [];
    for (const [key, item] of entries) {
      const name = typeof key === "string" ? this.#text(key) : JSON.stringify(this.convert(key, 0));
      // A `__proto__` key would replace the prototype of an object that the receiver copies it to.
      if (name !== "__proto__") result.push([name, this.convert(item, depth - 1)]);
    }
    if (size > maxItems) result.push(["…", `${size - maxItems} more`]);
    return Object.fromEntries(result);
  }
}

function scalar(value: unknown): Json {
  switch (typeof value) {
    case "number":
      // JSON has no negative zero, and the addition turns it into 0.
      return Number.isFinite(value) ? value + 0 : String(value);
    case "boolean":
      return value;
    case "bigint":
      return `${value}n`;
    case "symbol":
      return value.toString();
    case "function":
      return types.isProxy(value) ? "(proxy)" : `function ${readString(value, "name")}`;
    case "undefined":
      return undefinedMark;
    default:
      return null;
  }
}

/** Reads a property without running a getter. The prototype chain is searched too, because errors inherit `name`. */
function own(value: object, name: string): unknown {
  for (let at: object | null = value; at !== null; at = Object.getPrototypeOf(at) as object | null) {
    if (types.isProxy(at)) return "(proxy)";
    const field = Object.getOwnPropertyDescriptor(at, name);
    if (field !== undefined) return "value" in field ? field.value : "(getter)";
  }
  return undefined;
}

function readString(value: object, name: string): string {
  const text = own(value, name);
  return typeof text === "string" ? text : "";
}

function* first<T>(items: Iterable<T>): Iterable<T> {
  let count = 0;
  for (const item of items) {
    if (count >= maxItems) return;
    count += 1;
    yield item;
  }
}

function* ownItems(list: readonly unknown[]): Iterable<unknown> {
  for (let index = 0; index < list.length; index += 1) yield own(list, String(index));
}
