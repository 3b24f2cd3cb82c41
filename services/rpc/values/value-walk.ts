/**
 * Copies a value into the form that msgpackr packs without loss, or refuses it. Each part is read once and only the copy is packed, so a
 * getter or proxy cannot show one thing to the check and another to the encoder. docs/reference/API.md lists the stored form of each kind of value.
 */
import { localBytes, negativeZero, packableDate } from "#protocol/msgpack";
import { formatArgument } from "../arguments.ts";
import { hasSymbolField, hiddenContent } from "./hidden-content.ts";
import { arrayBufferCode, dataViewCode, maxBigIntBytes, maxDepth, typedArrays } from "./value-format.ts";
import { PackedMap, PackedSet, PackedView } from "./value-pack.ts";

/** A part of the value cannot be stored. The message is a predicate, such as "is undefined", that forms a sentence when it is appended to `path`. */
export class Unstorable extends Error {
  /** The path of the part, such as `.items[3]`. Each container prepends its segment as the error propagates, so a valid value builds no paths. */
  path = "";

  /**
   * Prepends `step` to the path of an error.
   * @param thrown an error from a container's element, or from the application's getter, proxy or `toJSON` that produces the element.
   */
  static at(step: string, thrown: unknown): Unstorable | TooLarge {
    if (thrown instanceof TooLarge) return thrown;
    const error =
      thrown instanceof Unstorable ? thrown : new Unstorable(`cannot be read: ${reasonOf(thrown)}`, { cause: thrown });
    error.path = step + error.path;
    return error;
  }
}

/** The value exceeds the size limit. The walk stops there, without checking the rest. */
export class TooLarge extends Error {}

function reasonOf(thrown: unknown): string {
  return tagOf(thrown) === "Error" ? (thrown as Error).message : `it threw ${formatArgument(thrown)}`;
}

/** The name of a built-in class. Unlike `instanceof`, it also recognizes the objects of another realm. */
function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}

/** Like `tagOf`, but it also recognizes a subclass of Map, Set or Error that has its own tag. */
function kindOf(value: object): string {
  return value instanceof Map ? "Map" : value instanceof Set ? "Set" : value instanceof Error ? "Error" : tagOf(value);
}

const refusedKinds = new Map([
  ["Promise", "a Promise: await it first"],
  ["Error", "an Error: store its name and message"],
  ["RegExp", "a RegExp: store its source and flags"],
  ["WeakMap", "a WeakMap"],
  ["WeakSet", "a WeakSet"],
  ["SharedArrayBuffer", "a SharedArrayBuffer: copy it first"],
  ...["String", "Number", "Boolean", "BigInt", "Symbol"].map(
    (tag) => [tag, "a boxed primitive: store its valueOf()"] as const,
  ),
]);

const typedArrayPrototype = Object.getPrototypeOf(Uint8Array.prototype) as object;

export class ValueWalk {
  /** The remaining size budget. The walk counts only a lower bound of the packed size, so the caller must check the exact size. */
  #bytesLeft: number;
  /** The number of `toJSON` calls so far. */
  #conversions = 0;

  constructor(maxBytes: number) {
    this.#bytesLeft = maxBytes;
  }

  /**
   * @param depth the level of `value`, if it is part of a larger one.
   * @throws Unstorable, TooLarge, or what the application's code throws.
   */
  packable(value: unknown, depth = 1): unknown {
    return this.#value(value, depth);
  }

  /** Checks the name of a field. @throws Unstorable, TooLarge */
  checkName(name: string): void {
    if (name === "__proto__") throw new Unstorable('has a field named "__proto__", which cannot be stored');
    this.#string(name, "has a field whose name holds");
  }

  /**
   * Subtracts `bytes` from the size budget. Each part costs at least one byte, so the budget also bounds the time for a value with many shared
   * references.
   */
  #spend(bytes: number): void {
    this.#bytesLeft -= bytes;
    if (this.#bytesLeft < 0) throw new TooLarge();
  }

  /** Copies one part of the value. The part's container has already subtracted the part's first byte from the size budget. */
  #value(value: unknown, depth: number): unknown {
    if (depth > maxDepth) throw tooDeep();
    if (typeof value === "string") return this.#string(value, "holds");
    if (typeof value === "number") return Object.is(value, -0) ? negativeZero : value;
    if (typeof value === "boolean" || value === null || value === undefined) return value;
    if (typeof value === "object") return this.#object(value, depth);
    if (typeof value === "bigint") return this.#bigInt(value);
    throw new Unstorable(`is a ${typeof value}, which cannot be stored: values are data`);
  }

  #string(text: string, verb: string): string {
    this.#spend(text.length);
    if (!text.isWellFormed()) throw new Unstorable(`${verb} half a surrogate pair, which UTF-8 cannot carry`);
    return text;
  }

  #object(value: object, depth: number): unknown {
    if (Array.isArray(value)) return this.#array(value, depth);
    if (ArrayBuffer.isView(value)) return this.#view(value);
    if (Object.getPrototypeOf(value) === Object.prototype) return this.#fields(value, depth);
    const kind = kindOf(value);
    if (kind === "Map" || kind === "Set" || kind === "Date") {
      const [field] = Object.keys(value);
      if (field !== undefined) return this.#converted(value, `the additional field ${formatArgument(field)}`, depth);
      if (kind === "Date") return packableDate((value as Date).getTime());
      return this.#collection(value as Iterable<unknown>, kind === "Map", depth);
    }
    // The constructor of DataView throws for anything but a real ArrayBuffer.
    if (kind === "ArrayBuffer") return this.#typedArray(arrayBufferCode, new DataView(value as ArrayBuffer));
    if (refusedKinds.has(kind)) throw new Unstorable(`cannot be stored; it is ${refusedKinds.get(kind)}`);
    return this.#fields(value, depth);
  }

  #array(items: readonly unknown[], depth: number): unknown {
    const { length } = items;
    if (length > this.#bytesLeft) throw new TooLarge();
    const field = namedFieldOf(items);
    if (field !== undefined) return this.#converted(items, `the additional field ${field}`, depth);
    this.#spend(length);
    const copy = new Array<unknown>(length);
    let index = 0;
    try {
      for (; index < length; index += 1) copy[index] = this.#value(items[index], depth + 1);
    } catch (error) {
      throw Unstorable.at(`[${index}]`, error);
    }
    return copy;
  }

  #fields(object: object, depth: number): unknown {
    const names = Object.keys(object);
    const hidden = hiddenContent(object, names.length);
    if (hidden !== null) return this.#converted(object, hidden, depth);
    this.#spend(2 * names.length);
    const copy: Record<string, unknown> = {};
    for (const name of names) {
      this.checkName(name);
      try {
        setField(copy, name, this.#value((object as Record<string, unknown>)[name], depth + 1));
      } catch (error) {
        throw Unstorable.at(pathOfField(name), error);
      }
    }
    return copy;
  }

  /** Takes the result of `toJSON` in place of an object that would otherwise lose content. */
  #converted(object: object, hidden: string, depth: number): unknown {
    const { toJSON, constructor } = object as { readonly toJSON?: unknown; readonly constructor?: unknown };
    // A Date with additional fields is refused despite its `toJSON`, because `Date.prototype.toJSON` would drop those fields too.
    if (typeof toJSON !== "function" || tagOf(object) === "Date") {
      const kind =
        typeof constructor === "function" ? `an instance of ${formatArgument(constructor.name)}` : "an object";
      throw new Unstorable(
        `cannot be stored; it is ${kind} with ${hidden}: store plain data, or give it a toJSON method`,
      );
    }
    this.#conversions += 1;
    try {
      const data: unknown = toJSON.call(object, "");
      if (data === undefined) throw new Unstorable("is undefined");
      return this.#value(data, depth + 1);
    } catch (error) {
      throw Unstorable.at(".toJSON()", error);
    }
  }

  #collection(collection: Iterable<unknown>, isMap: boolean, depth: number): unknown {
    if (depth + 1 > maxDepth) throw tooDeep();
    const conversions = this.#conversions;
    const items: unknown[] = [];
    for (const item of collection) {
      this.#spend(isMap ? 3 : 1);
      items.push(item);
    }
    const copy = items.map((item, index) => {
      if (!isMap) return this.#part(item, depth + 2, () => `.values()[${index}]`);
      const [key, value] = item as readonly [unknown, unknown];
      return [
        this.#part(key, depth + 3, () => `.keys()[${index}]`),
        this.#part(value, depth + 3, () =>
          typeof key === "string" ? `.get(${formatArgument(key)})` : `.values()[${index}]`,
        ),
      ];
    });
    // Two objects are distinct keys, but the strings that their `toJSON` returns may be equal.
    if (this.#conversions !== conversions && hasDuplicates(isMap ? (copy as unknown[][]).map(([key]) => key) : copy))
      throw new Unstorable("has keys or members that toJSON makes equal, so one of them would be lost");
    return isMap ? new PackedMap(copy) : new PackedSet(copy);
  }

  #part(value: unknown, depth: number, step: () => string): unknown {
    try {
      return this.#value(value, depth);
    } catch (error) {
      throw Unstorable.at(step(), error);
    }
  }

  #view(view: ArrayBufferView): unknown {
    if (Buffer.isBuffer(view)) {
      this.#spend(view.length);
      return localBytes(view);
    }
    // This getter names the built-in kind, also for a subclass and for another realm. It is undefined for a DataView.
    const kind = Reflect.get(typedArrayPrototype, Symbol.toStringTag, view) as string | undefined;
    const code = kind === undefined ? dataViewCode : typedArrays.findIndex(({ name }) => name === kind);
    if (code === -1) throw new Unstorable(`cannot be stored; it is a ${kind}: store its buffer`);
    return this.#typedArray(code, view);
  }

  #typedArray(code: number, view: ArrayBufferView): PackedView {
    this.#spend(view.byteLength);
    return new PackedView(code, localBytes(view));
  }

  #bigInt(value: bigint): bigint {
    if (BigInt.asIntN(64, value) === value) return value;
    if (BigInt.asIntN(8 * maxBigIntBytes, value) !== value)
      throw new Unstorable(`is a whole number of more than ${maxBigIntBytes} bytes`);
    this.#spend(value.toString(16).length >> 1);
    return value;
  }
}

export function pathOfField(name: string): string {
  return /^[\w$]{1,60}$/.test(name) ? `.${name}` : `[${formatArgument(name)}]`;
}

function setField(object: Record<string, unknown>, name: string, value: unknown): void {
  try {
    object[name] = value;
  } catch {
    // The application has frozen Object.prototype, and the name is one of its properties.
    Object.defineProperty(object, name, { value, enumerable: true });
  }
}

function hasDuplicates(keys: readonly unknown[]): boolean {
  return new Set(keys.map((key) => (key === negativeZero ? 0 : key))).size < keys.length;
}

function tooDeep(): Unstorable {
  return new Unstorable(`is nested deeper than ${maxDepth} levels, or contains itself`);
}

/** Finds an enumerable field of an array that is not an element, such as `index` of a RegExp match. Returns its name, formatted for a message. */
function namedFieldOf(items: readonly unknown[]): string | undefined {
  if (hasSymbolField(items)) return "of a symbol";
  // Fast path: an array with as many values as elements has no named field, and counting is much faster than listing the indices as strings. This
  // holds only without holes, because a hole and a named field would cancel out in the count.
  if (Object.values(items).length === items.length && !items.includes(undefined)) return undefined;
  const last = Object.keys(items).at(-1);
  return last === undefined || (String(Number(last) >>> 0) === last && Number(last) < items.length)
    ? undefined
    : formatArgument(last);
}
