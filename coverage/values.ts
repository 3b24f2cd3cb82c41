/**
 * Values of contexts, events and effects: one text a value (to tell states apart), equality, and a source text that makes
 * the value again (for test files).
 *
 * Plain JSON is not enough: it throws on BigInt and turns every Map into `{}`, so that different states merge in silence.
 */

/** Something in a context that has no value of its own: told with the place where it stands. */
export class OpaqueValueError extends Error {
  override readonly name = "OpaqueValueError";
}

export function tagOf(value: object): string {
  return Object.prototype.toString.call(value).slice(8, -1);
}

/** Actor references: known by what they can do, whichever copy of xstate made them. */
export function isActorRef(value: unknown): value is { readonly id: string } {
  return (
    typeof value === "object" && value !== null && "sessionId" in value && "send" in value && "getSnapshot" in value
  );
}

/** Copies plain objects and lists, at any depth, `limit` at most; everything else is the same. */
export function copyPlain<T>(value: T, limit = Infinity, known = new Map<unknown, unknown>()): T {
  if (typeof value !== "object" || value === null) return value;
  const before = known.get(value);
  if (before !== undefined) return before as T;
  if (known.size >= limit) return value;
  const isList = Array.isArray(value);
  if (!isList && Object.getPrototypeOf(value) !== Object.prototype) return value;
  const made: Record<string, unknown> = (isList ? [] : {}) as Record<string, unknown>;
  known.set(value, made);
  for (const [name, item] of Object.entries(value)) made[name] = copyPlain(item, limit, known);
  return made as T;
}

export interface KeyOptions {
  /**
   * What to do with functions, symbols and actor references: throw (what a given abstraction must not hold), or stand in
   * for them by name and tell `notice` where they were.
   */
  readonly opaque: "refuse" | "name";
  readonly notice?: (path: string, what: string) => void;
}

/** The same text for equal values and only for those. @throws OpaqueValueError */
export function keyOf(value: unknown, options: KeyOptions = { opaque: "refuse" }): string {
  return textOf(value, "", { ...options, above: new Set(), known: new Map() });
}

interface KeyWalk extends KeyOptions {
  /** Objects that are being written: one of them again is a cycle. */
  readonly above: Set<object>;
  /** Objects that were written: what is shared many times over is walked once. */
  readonly known: Map<object, string>;
}

/** Longer texts inside others are replaced by their hash, or values that share parts would grow without bound. */
const longText = 400;

function textOf(value: unknown, path: string, options: KeyWalk): string {
  switch (typeof value) {
    case "string":
      return JSON.stringify(value);
    case "number":
      return Object.is(value, -0) ? "-0" : String(value);
    case "boolean":
    case "undefined":
      return String(value);
    case "bigint":
      return `${value}n`;
    case "function":
      return opaque(path, `function ${value.name}`, options);
    case "symbol":
      return opaque(path, String(value), options);
    case "object":
      return value === null ? "null" : objectText(value, path, options);
  }
}

function opaque(path: string, what: string, options: KeyOptions): string {
  if (options.opaque === "refuse") {
    throw new OpaqueValueError(
      `${path === "" ? "the value" : path} is ${what}: it has no value to compare. Leave it out of \`abstract\`.`,
    );
  }
  options.notice?.(path, what);
  return `<${what}>`;
}

function objectText(value: object, path: string, options: KeyWalk): string {
  const { above, known } = options;
  const before = known.get(value);
  if (before !== undefined) return before;
  if (isActorRef(value)) return opaque(path, `actor reference ${value.id}`, options);
  if (above.has(value)) return opaque(path, "part of itself", options);
  above.add(value);
  const inside = (item: unknown, name: string): string => textOf(item, path === "" ? name : `${path}.${name}`, options);
  let text: string;
  const tag = tagOf(value);
  if (Array.isArray(value)) text = `[${value.map((item, at) => inside(item, String(at))).join(",")}]`;
  else if (tag === "Map") {
    const entries = [...(value as Map<unknown, unknown>)].map(([k, v], at) => {
      const key = inside(k, `key ${at}`);
      return `${key}=>${inside(v, key)}`;
    });
    text = `Map{${entries.sort().join(",")}}`;
  } else if (tag === "Set") {
    text = `Set{${[...(value as Set<unknown>)]
      .map((item, at) => inside(item, String(at)))
      .sort()
      .join(",")}}`;
  } else if (tag === "Date") text = `Date(${Number(value)})`;
  else if (tag === "RegExp") text = `RegExp(${String(value as RegExp)})`;
  else if (ArrayBuffer.isView(value)) text = `${tag}[${bytesOf(value).join(",")}]`;
  else if (value instanceof Error) text = `${value.name}(${JSON.stringify(value.message)})`;
  else {
    const record = value as Readonly<Record<string, unknown>>;
    const parts = Object.keys(record)
      .sort()
      .filter((name) => record[name] !== undefined)
      .map((name) => `${JSON.stringify(name)}:${inside(record[name], name)}`);
    text = `${tag === "Object" ? "" : tag}{${parts.join(",")}}`;
  }
  above.delete(value);
  if (text.length > longText) text = `${tag}#${text.length}.${longHash(text)}`;
  known.set(value, text);
  return text;
}

function bytesOf(view: ArrayBufferView): number[] {
  return [...new Uint8Array(view.buffer, view.byteOffset, view.byteLength)];
}

/** Values with more parts, or deeper ones, are compared by their keys: there, what is shared is walked once, and cycles end. */
const maxCompared = { parts: 500_000, depth: 100 };

/** By value; functions, symbols and actor references by name. `budget`: how many parts may still be looked at. */
export function isEqual(a: unknown, b: unknown, budget = { parts: maxCompared.parts }, depth = 0): boolean {
  if (Object.is(a, b)) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) {
    if (typeof a === "symbol" && typeof b === "symbol") return String(a) === String(b);
    return typeof a === "function" && typeof b === "function" && a.name === b.name;
  }
  budget.parts -= 1;
  const isList = Array.isArray(a);
  if (
    budget.parts > 0 &&
    depth < maxCompared.depth &&
    isList === Array.isArray(b) &&
    (isList || (isBare(a) && isBare(b)))
  ) {
    if (isList && a.length !== (b as readonly unknown[]).length) return false;
    const [one, other] = [a, b] as readonly Readonly<Record<string, unknown>>[];
    const names = Object.keys(a);
    // Most parts are the same object before and after a step.
    if (!names.every((name) => isEqual(one?.[name], other?.[name], budget, depth + 1))) return false;
    return isList || Object.keys(b).every((name) => other?.[name] === undefined || name in a);
  }
  return keyOf(a, { opaque: "name" }) === keyOf(b, { opaque: "name" });
}

function isBare(value: object): boolean {
  return Object.getPrototypeOf(value) === Object.prototype && !isActorRef(value);
}

/** Stands in an expectation for what is different in every run, or cannot be written down. */
export const anything: unique symbol = Symbol("anything");

/** As `isEqual`, where `anything` stands for any value. `above`: what is being compared already; a value may be part of itself. */
export function matches(actual: unknown, expected: unknown, above: readonly unknown[] = []): boolean {
  if (expected === anything || isEqual(actual, expected) || above.includes(expected)) return true;
  const inside = (one: unknown, other: unknown): boolean => matches(one, other, [...above, expected]);
  if (Array.isArray(expected))
    return (
      Array.isArray(actual) &&
      actual.length === expected.length &&
      expected.every((item, at) => inside(actual[at], item))
    );
  if (!isRecord(expected) || !isRecord(actual)) return false;
  return [...new Set([...Object.keys(expected), ...Object.keys(actual)])].every((name) =>
    inside(actual[name], expected[name]),
  );
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && tagOf(value) === "Object" && !isActorRef(value);
}

/** Lists and objects with more parts are not written down. */
const maxWritten = 200;

/** Whether nobody would want to read a value in a test. */
export function isLong(value: unknown, left = { parts: 10 * maxWritten }): boolean {
  if (typeof value !== "object" || value === null || isActorRef(value)) return false;
  const items = Object.values(value) as unknown[];
  left.parts -= items.length;
  if (left.parts < 0) return !(Array.isArray(value) && areAlike(value));
  return items.some((item) => isLong(item, left));
}

function areAlike(items: readonly unknown[]): boolean {
  return items.length > manyElements && items.every((item) => isEqual(item, items[0]));
}

/** The same with `anything` in each place that `isKept` refuses; `notice` is told which. */
export function loosened(
  value: unknown,
  isKept: (part: unknown, path: readonly string[]) => boolean,
  notice: (path: readonly string[]) => void = () => undefined,
  path: readonly string[] = [],
  above: readonly unknown[] = [],
): unknown {
  if (isKept(value, path)) return value;
  const inside = (item: unknown, name: string): unknown =>
    above.includes(item) || item === value
      ? anything
      : loosened(item, isKept, notice, [...path, name], [...above, value]);
  const count = typeof value === "object" && value !== null ? Object.keys(value).length : 0;
  const isShort = count > 0 && count <= maxWritten;
  if (Array.isArray(value) && isShort) return value.map((item, at) => inside(item, String(at)));
  if (isRecord(value) && isShort)
    return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, inside(item, name)]));
  notice(path);
  return anything;
}

// ------------------------------------------------------------------------------------------------------- source text

/** Code that stands for itself in a literal. */
export class Expression {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

const texts = new WeakMap<object, () => string>();

/** A function that can be written down. */
export function withText<F extends (...args: never) => unknown>(run: F, text: () => string): F {
  texts.set(run, text);
  return run;
}

const width = 112;
const plainName = /^[A-Za-z_$][\w$]*$/;

/** So many equal elements are not written one by one. */
const manyElements = 12;

/** How a literal refers to values that are written elsewhere. */
export interface LiteralOptions {
  /** A name to write instead of the value. */
  readonly nameOf?: (value: object, key: string) => string | undefined;
}

/** JavaScript that makes an equal value, broken over lines where it is long; `indent` is that of its first line. */
export function literal(value: unknown, indent = "", options: LiteralOptions = {}, key = ""): string {
  if (typeof value !== "object" || value === null) return scalarLiteral(value);
  const name = options.nameOf?.(value, key);
  return name ?? bodyLiteral(value, indent, options);
}

/** As `literal`, but the value itself is always written out. */
export function bodyLiteral(value: object, indent: string, options: LiteralOptions): string {
  const tag = tagOf(value);
  const inner = `${indent}  `;
  if (Array.isArray(value)) {
    const [first] = value as unknown[];
    if (areAlike(value)) return `Array.from({ length: ${value.length} }, () => (${literal(first, indent, options)}))`;
    return wrap(
      "[",
      value.map((item) => literal(item, inner, options)),
      "]",
      indent,
    );
  }
  if (tag === "Map") {
    const entries = [...(value as Map<unknown, unknown>)].map(
      ([k, v]) => `[${literal(k, inner, options)}, ${literal(v, inner, options)}]`,
    );
    return wrap("new Map([", entries, "])", indent);
  }
  if (tag === "Set") {
    return wrap(
      "new Set([",
      [...(value as Set<unknown>)].map((item) => literal(item, inner, options)),
      "])",
      indent,
    );
  }
  if (tag === "Date") return `new Date(${Number(value)})`;
  if (tag === "RegExp") return String(value as RegExp);
  if (ArrayBuffer.isView(value)) {
    if (tag === "Uint8Array") return `new Uint8Array([${bytesOf(value).join(", ")}])`;
    return `new ${tag}(new Uint8Array([${bytesOf(value).join(", ")}]).buffer)`;
  }
  if (value instanceof Expression) return value.text;
  if (value instanceof Error) {
    const more = Object.assign(value.name === "Error" ? {} : { name: value.name }, value);
    const made = `new Error(${JSON.stringify(value.message)})`;
    return Object.keys(more).length === 0 ? made : `Object.assign(${made}, ${literal(more, indent, options)})`;
  }
  if (isActorRef(value)) return "undefined";
  const record = value as Readonly<Record<string, unknown>>;
  const parts = Object.keys(record)
    .filter((name) => record[name] !== undefined && (typeof record[name] !== "function" || texts.has(record[name])))
    .map((name) => {
      const text = literal(record[name], inner, options, name);
      if (text === name && plainName.test(name)) return name;
      return `${plainName.test(name) ? name : JSON.stringify(name)}: ${text}`;
    });
  return wrap("{ ", parts, " }", indent);
}

function scalarLiteral(value: unknown): string {
  switch (typeof value) {
    case "string":
      return JSON.stringify(value);
    case "bigint":
      return `${value}n`;
    case "number":
      return Object.is(value, -0) ? "-0" : String(value);
    case "function":
      return texts.get(value)?.() ?? "undefined";
    case "symbol":
      return value === anything ? "anything" : "undefined";
    default:
      return String(value);
  }
}

function wrap(open: string, parts: readonly string[], close: string, indent: string): string {
  if (parts.length === 0) return `${open.trimEnd()}${close.trimStart()}`;
  const flat = `${open}${parts.join(", ")}${close}`;
  if (indent.length + flat.length <= width && !flat.includes("\n")) return flat;
  const inner = `${indent}  `;
  return `${open.trimEnd()}\n${parts.map((part) => `${inner}${part},\n`).join("")}${indent}${close.trimStart()}`;
}

// --------------------------------------------------------------------------------------------------------------- hash

/** Eight hex digits, the same in every process: names things by what they hold. Not for security. */
export function shortHash(text: string): string {
  const whole = longHash(text);
  return whole.slice(0, 4) + whole.slice(8, 12);
}

/** Sixteen hex digits. */
function longHash(text: string): string {
  let high = 0xdeadbeef;
  let low = 0x41c6ce57;
  for (let at = 0; at < text.length; at += 1) {
    const code = text.charCodeAt(at);
    high = Math.imul(high ^ code, 2_654_435_761);
    low = Math.imul(low ^ code, 1_597_334_677);
  }
  return hex(high ^ (high >>> 16)) + hex(low ^ (low >>> 13));
}

function hex(value: number): string {
  return (value >>> 0).toString(16).padStart(8, "0");
}
