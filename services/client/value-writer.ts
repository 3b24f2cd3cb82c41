/**
 * Writes a value in its stored format, or refuses it. Checking and writing are one pass, so a getter or proxy cannot show one thing to the
 * check and another to the encoder. docs/API.md lists the stored form of each kind of value.
 */
import { MessagePackWriter } from "#machines/protocol/msgpack-writer";
import { shown } from "./arguments.ts";
import { hasSymbolField, hiddenContent } from "./hidden-content.ts";
import { arrayBufferCode, dataViewCode, extensions, maxBigIntBytes, maxDepth, typedArrays } from "./value-format.ts";
import { readValue } from "./value-reader.ts";

/** A part of the value cannot be stored. The message follows the path of that part in a sentence. */
export class Unstorable extends Error {
  /** Each container adds its step while the error passes through it, so a value that is accepted pays nothing for paths. */
  path = "";

  /** @param thrown by a part of a container, or by the application's code that produces that part. */
  static at(step: string, thrown: unknown): Unstorable | TooLarge {
    if (thrown instanceof TooLarge) return thrown;
    const error =
      thrown instanceof Unstorable ? thrown : new Unstorable(`cannot be read: ${reasonOf(thrown)}`, { cause: thrown });
    error.path = step + error.path;
    return error;
  }
}

/** The value exceeds the limit, and the rest of it was not looked at. */
export class TooLarge extends Error {}

function reasonOf(thrown: unknown): string {
  return tagOf(thrown) === "Error" ? (thrown as Error).message : `it threw ${shown(thrown)}`;
}

/** The name of a built-in class. Unlike `instanceof`, it also recognizes the objects of another realm. */
function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}

/** A subclass may have a tag of its own. */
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

export class ValueWriter {
  readonly #out = new MessagePackWriter((bytes) => Buffer.allocUnsafeSlow(bytes));
  #maxBytes = 0;
  /** How often `toJSON` was called. */
  #conversions = 0;

  /** The result may exceed `maxBytes` by its last part. @throws Unstorable, TooLarge */
  write(value: unknown, maxBytes: number): Uint8Array {
    this.#maxBytes = maxBytes;
    try {
      this.#value(value, 1);
      return this.#out.take();
    } catch (error) {
      this.#out.discard();
      throw Unstorable.at("value", error);
    }
  }

  /** Each part takes at least one byte, so this also bounds the time for a value that shares parts many times over. */
  #need(bytes: number): void {
    if (this.#out.length + bytes > this.#maxBytes) throw new TooLarge();
  }

  #value(value: unknown, depth: number): void {
    if (depth > maxDepth) throw tooDeep();
    const out = this.#out;
    if (typeof value === "string") this.#string(value, "holds");
    else if (typeof value === "number") out.number(value);
    else if (typeof value === "boolean") out.byte(value ? 0xc3 : 0xc2);
    else if (value === null) out.byte(0xc0);
    else if (typeof value === "object") this.#object(value, depth);
    else if (value === undefined) this.#marker(extensions.undefined);
    else if (typeof value === "bigint") this.#bigInt(value);
    else throw new Unstorable(`is a ${typeof value}, which cannot be stored: values are data`);
  }

  #string(text: string, verb: string): void {
    if (this.#out.shortAscii(text)) return;
    this.#need(text.length);
    if (!text.isWellFormed()) throw new Unstorable(`${verb} half a surrogate pair, which UTF-8 cannot carry`);
    this.#out.utf8(text);
  }

  #object(value: object, depth: number): void {
    this.#need(1);
    if (Array.isArray(value)) return this.#array(value, depth);
    if (ArrayBuffer.isView(value)) return this.#view(value);
    if (Object.getPrototypeOf(value) === Object.prototype) return this.#fields(value, depth);
    const kind = kindOf(value);
    if (kind === "Map" || kind === "Set" || kind === "Date") {
      const [field] = Object.keys(value);
      if (field !== undefined) return this.#converted(value, `the additional field ${shown(field)}`, depth);
      if (kind === "Date") return this.#date((value as Date).getTime());
      return this.#collection(value as Iterable<unknown>, kind === "Map", depth);
    }
    // The constructor of DataView throws for anything but a real ArrayBuffer.
    if (kind === "ArrayBuffer") return this.#typedArray(arrayBufferCode, new DataView(value as ArrayBuffer));
    if (refusedKinds.has(kind)) throw new Unstorable(`cannot be stored; it is ${refusedKinds.get(kind)}`);
    return this.#fields(value, depth);
  }

  #array(items: readonly unknown[], depth: number): void {
    const { length } = items;
    this.#need(length);
    const field = namedFieldOf(items);
    if (field !== undefined) return this.#converted(items, `the additional field ${field}`, depth);
    this.#out.arrayHead(length);
    let index = 0;
    try {
      for (; index < length; index += 1) this.#value(items[index], depth + 1);
    } catch (error) {
      throw Unstorable.at(`[${index}]`, error);
    }
    return undefined;
  }

  #fields(object: object, depth: number): void {
    const names = Object.keys(object);
    const hidden = hiddenContent(object, names.length);
    if (hidden !== null) return this.#converted(object, hidden, depth);
    this.#out.mapHead(names.length);
    for (const name of names) {
      if (name === "__proto__") throw new Unstorable('has a field named "__proto__", which cannot be stored');
      this.#string(name, "has a field whose name holds");
      try {
        this.#value((object as Record<string, unknown>)[name], depth + 1);
      } catch (error) {
        throw Unstorable.at(/^[\w$]{1,60}$/.test(name) ? `.${name}` : `[${shown(name)}]`, error);
      }
    }
    return undefined;
  }

  /** Writes the result of `toJSON` in place of an object that would otherwise lose content. */
  #converted(object: object, hidden: string, depth: number): void {
    const { toJSON, constructor } = object as { readonly toJSON?: unknown; readonly constructor?: unknown };
    // The method of a Date leaves out additional fields as well.
    if (typeof toJSON !== "function" || tagOf(object) === "Date") {
      const kind = typeof constructor === "function" ? `an instance of ${shown(constructor.name)}` : "an object";
      throw new Unstorable(
        `cannot be stored; it is ${kind} with ${hidden}: store plain data, or give it a toJSON method`,
      );
    }
    this.#conversions += 1;
    try {
      const data: unknown = toJSON.call(object, "");
      if (data === undefined) throw new Unstorable("is undefined");
      this.#value(data, depth + 1);
    } catch (error) {
      throw Unstorable.at(".toJSON()", error);
    }
  }

  #collection(collection: Iterable<unknown>, isMap: boolean, depth: number): void {
    if (depth + 1 > maxDepth) throw tooDeep();
    const out = this.#out;
    const [start, conversions] = [out.length, this.#conversions];
    const items: unknown[] = [];
    for (const item of collection) this.#need(items.push(item));
    this.#marker(isMap ? extensions.map : extensions.set);
    out.arrayHead(items.length);
    for (const [index, item] of items.entries()) {
      if (!isMap) {
        this.#part(item, depth + 2, () => `.values()[${index}]`);
        continue;
      }
      const [key, value] = item as readonly [unknown, unknown];
      out.arrayHead(2);
      this.#part(key, depth + 3, () => `.keys()[${index}]`);
      this.#part(value, depth + 3, () => (typeof key === "string" ? `.get(${shown(key)})` : `.values()[${index}]`));
    }
    // Two objects are distinct keys, but the strings that their `toJSON` returns may be equal.
    if (this.#conversions !== conversions && (readValue(out.since(start)) as Set<unknown>).size < items.length)
      throw new Unstorable("has keys or members that toJSON makes equal, so one of them would be lost");
  }

  #part(value: unknown, depth: number, step: () => string): void {
    try {
      this.#value(value, depth);
    } catch (error) {
      throw Unstorable.at(step(), error);
    }
  }

  /** An extension whose one byte has no meaning. */
  #marker(extension: number): void {
    this.#out.head(0xd4, extension << 8, 2);
  }

  #view(view: ArrayBufferView): void {
    if (Buffer.isBuffer(view)) {
      this.#need(view.length);
      return this.#out.binary(view);
    }
    // This getter names the built-in kind, also for a subclass and for another realm. It is undefined for a DataView.
    const kind = Reflect.get(typedArrayPrototype, Symbol.toStringTag, view) as string | undefined;
    const code = kind === undefined ? dataViewCode : typedArrays.findIndex(({ name }) => name === kind);
    if (code === -1) throw new Unstorable(`cannot be stored; it is a ${kind}: store its buffer`);
    return this.#typedArray(code, view);
  }

  #typedArray(code: number, view: ArrayBufferView): void {
    const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
    this.#need(bytes.length);
    this.#out.sized(0xc7, 1 + bytes.length);
    this.#out.head(extensions.typedArray, code, 1);
    this.#out.raw(bytes);
  }

  #date(ms: number): void {
    const out = this.#out;
    if (Number.isNaN(ms)) return out.head(0xd4, (extensions.timestamp << 8) | 0xff, 2);
    const rest = ((ms % 1000) + 1000) % 1000;
    const seconds = (ms - rest) / 1000;
    if (seconds >>> 0 !== seconds) {
      out.head(0xc7, 12, 1);
      out.head(extensions.timestamp, rest * 1e6, 4);
      return out.uint64(BigInt(seconds));
    }
    out.head(rest === 0 ? 0xd6 : 0xd7, extensions.timestamp, 1);
    if (rest !== 0) out.uint(rest * 4e6, 4);
    return out.uint(seconds, 4);
  }

  #bigInt(value: bigint): void {
    const out = this.#out;
    const isSigned64 = BigInt.asIntN(64, value) === value;
    if (isSigned64 || BigInt.asUintN(64, value) === value) {
      out.byte(isSigned64 ? 0xd3 : 0xcf);
      return out.uint64(value);
    }
    let words = 2;
    for (; BigInt.asIntN(64 * words, value) !== value; words += 1)
      if (8 * words >= maxBigIntBytes) throw new Unstorable(`is a whole number of more than ${maxBigIntBytes} bytes`);
    this.#need(8 * words);
    out.sized(0xc7, 8 * words);
    out.byte(extensions.bigInt);
    while (words-- > 0) out.uint64(value >> BigInt(64 * words));
    return undefined;
  }
}

function tooDeep(): Unstorable {
  return new Unstorable(`is nested deeper than ${maxDepth} levels, or contains itself`);
}

/** An enumerable field of an array that is not an element, such as `index` of a RegExp's match, as a message shows it. */
function namedFieldOf(items: readonly unknown[]): string | undefined {
  if (hasSymbolField(items)) return "of a symbol";
  // Counting is much faster than listing the indices as strings. Holes could make up for named fields in the count.
  if (Object.values(items).length === items.length && !items.includes(undefined)) return undefined;
  const last = Object.keys(items).at(-1);
  return last === undefined || (String(Number(last) >>> 0) === last && Number(last) < items.length)
    ? undefined
    : shown(last);
}
