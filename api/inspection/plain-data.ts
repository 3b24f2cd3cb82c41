/**
 * What the inspector shows of a user's data: plain, shallow and short. Whatever the data is, nothing is thrown and none of the
 * user's code runs: getters and proxies are named, not asked. Only a browser cannot tell a proxy, and reads it like an object.
 */
import type { Json } from "#machines/protocol/trace";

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
/** Of one event or context. */
const maxCharacters = 16_000;
const maxMs = 5;
/** Of all events and contexts together: at most this share of the time goes into them, beyond a first burst. */
const maxShare = 0.05;
const burstMs = 50;

type Plain = { readonly [key: string]: Json };

/** Reads whatever is to be shown of one program. */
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
    const plain = new Reading(() => this.#now() > startMs + maxMs).convert(value, maxDepth);
    this.#spentMs += this.#now() - startMs;
    return isRecord(plain) ? plain : value === undefined ? {} : { value: plain };
  }
}

function isRecord(plain: Json): plain is Plain {
  return typeof plain === "object" && plain !== null && !Array.isArray(plain);
}

class Reading {
  readonly #isLate: () => boolean;
  #left = maxCharacters;

  constructor(isLate: () => boolean) {
    this.#isLate = isLate;
  }

  convert(value: unknown, depth: number): Json {
    if (this.#left <= 0 || this.#isLate()) return "…";
    this.#left -= 8;
    try {
      if (typeof value === "string") return this.#text(value);
      return typeof value === "object" && value !== null ? this.#object(value, depth) : scalar(value);
    } catch {
      return "(cannot be read)";
    }
  }

  #text(value: string): string {
    const shown = value.length <= maxText ? value : `${value.slice(0, maxText)}… (${value.length} characters)`;
    this.#left -= shown.length;
    return shown;
  }

  #object(value: object, depth: number): Json {
    if (types.isProxy(value)) return "(proxy)";
    if (types.isDate(value)) {
      const ms = Date.prototype.getTime.call(value);
      return Number.isNaN(ms) ? "invalid date" : new Date(ms).toISOString();
    }
    if (types.isNativeError(value)) return this.#text(`${textIn(value, "name")}: ${textIn(value, "message")}`);
    if (ArrayBuffer.isView(value)) return `(${value.byteLength} bytes)`;
    if (types.isAnyArrayBuffer(value)) return `(${value.byteLength} bytes)`;
    if (Object.hasOwn(value, "sessionId") && "send" in value) return `actor ${textIn(value, "id")}`;
    if (types.isMap(value)) return this.#map(value, depth);
    if (types.isSet(value)) return this.#list(Set.prototype.values.call(value), value.size, depth);
    if (Array.isArray(value)) return this.#list(ownItems(value), value.length, depth);
    return this.#record(value, depth);
  }

  #list(items: Iterable<unknown>, length: number, depth: number): Json {
    if (depth <= 0) return `[${length} items]`;
    const shown: Json[] = [];
    for (const item of first(items)) shown.push(this.convert(item, depth - 1));
    return length > shown.length ? [...shown, `… ${length - shown.length} more`] : shown;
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
    const shown: [string, Json][] = [];
    for (const [key, item] of entries) {
      const name = typeof key === "string" ? this.#text(key) : JSON.stringify(this.convert(key, 0));
      // A field of this name would change what the object is.
      if (name !== "__proto__") shown.push([name, this.convert(item, depth - 1)]);
    }
    if (size > maxItems) shown.push(["…", `${size - maxItems} more`]);
    return Object.fromEntries(shown);
  }
}

function scalar(value: unknown): Json {
  switch (typeof value) {
    case "number":
      return Number.isFinite(value) ? value : String(value);
    case "boolean":
      return value;
    case "bigint":
      return `${value}n`;
    case "symbol":
      return value.toString();
    case "function":
      return types.isProxy(value) ? "(proxy)" : `function ${textIn(value, "name")}`;
    default:
      return null;
  }
}

/** The value of a field, without running a getter. Errors keep some of theirs in the prototype. */
function own(value: object, name: string): unknown {
  for (let at: object | null = value; at !== null; at = Object.getPrototypeOf(at) as object | null) {
    if (types.isProxy(at)) return "(proxy)";
    const field = Object.getOwnPropertyDescriptor(at, name);
    if (field !== undefined) return "value" in field ? field.value : "(getter)";
  }
  return undefined;
}

function textIn(value: object, name: string): string {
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
