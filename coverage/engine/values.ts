/**
 * Operations on the values in contexts, events and effects: canonical keys, structural equality, and literals for test files.
 *
 * JSON is not sufficient: it throws on BigInt and turns every Map into `{}`, which would silently merge different states.
 */
import { escapeControls } from "#common/control-characters";
import { isError } from "#common/realms";

/** Thrown for a value that cannot be compared structurally, such as a function. The message contains the value's path. */
export class OpaqueValueError extends Error {
  override readonly name = "OpaqueValueError";
}

export function tagOf(value: object): string {
  return Object.prototype.toString.call(value).slice(8, -1);
}

/** These checks hold for the objects of another realm too, which a machine meets under Jest and jsdom. */
export const isMap = (value: unknown): value is Map<unknown, unknown> => hasTag(value, "Map");
export const isSet = (value: unknown): value is Set<unknown> => hasTag(value, "Set");

function hasTag(value: unknown, tag: string): boolean {
  return typeof value === "object" && value !== null && Reflect.get(value, Symbol.toStringTag) === tag;
}

/** Detects an actor reference by its members, so that references from any copy of xstate are recognized. */
export function isActorRef(value: unknown): value is { readonly id: string } {
  return (
    typeof value === "object" && value !== null && "sessionId" in value && "send" in value && "getSnapshot" in value
  );
}

export interface KeyOptions {
  /**
   * How to treat functions, symbols, actor references and cycles: `refuse` throws, and `name` represents them by name and passes their
   * paths to `notice`.
   */
  readonly opaque: "refuse" | "name";
  /** If true, the order of keys and entries counts, and so do undefined fields and the fields of an error. */
  readonly isExact?: boolean | undefined;
  readonly notice?: ((path: string, what: string) => void) | undefined;
}

/** Returns a canonical key: two values have the same key if they are structurally equal. @throws OpaqueValueError */
export function keyOf(value: unknown, options: KeyOptions = { opaque: "refuse" }): string {
  const { isExact, notice } = options;
  return textOf(value, "", { opaque: options.opaque, isExact, notice, above: new Set(), known: new Map() });
}

interface KeyWalk extends KeyOptions {
  /** The ancestors of the current value, for cycle detection. */
  readonly above: Set<object>;
  /** The keys of finished objects, so that a shared object is traversed only once. */
  readonly known: Map<object, string>;
}

/** A longer key is replaced by its hash. Otherwise the keys of values with shared parts would grow exponentially. */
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
      return isSerializedForm(value) ? String(value) : opaque(path, String(value), options);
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
  const sorted = (texts: string[]): string[] => (options.isExact === true ? texts : texts.sort());
  let text: string;
  const tag = tagOf(value);
  if (Array.isArray(value)) text = `[${value.map((item, at) => inside(item, String(at))).join(",")}]`;
  else if (tag === "Map") {
    const entries = [...(value as Map<unknown, unknown>)].map(([k, v], at) => {
      const key = inside(k, `key ${at}`);
      return `${key}=>${inside(v, key)}`;
    });
    text = `Map{${sorted(entries).join(",")}}`;
  } else if (tag === "Set") {
    text = `Set{${sorted([...(value as Set<unknown>)].map((item, at) => inside(item, String(at)))).join(",")}}`;
  } else if (tag === "Date") text = `Date(${Number(value)})`;
  else if (tag === "RegExp") text = `RegExp(${String(value as RegExp)})`;
  else if (isUrl(tag)) text = `${tag}(${String(value as URL)})`;
  else if (ArrayBuffer.isView(value)) text = `${tag}[${bytesOf(value).join(",")}]`;
  else if (isError(value))
    text = `${value.name}(${JSON.stringify(value.message)})${options.isExact ? inside(Object.entries(value), "") : ""}`;
  else {
    // A platform object, such as an AbortController, keeps its state in private slots.
    if (tag !== "Object") options.notice?.(path, `an instance of ${tag}`);
    const record = value as Readonly<Record<string, unknown>>;
    const parts = sorted(Object.keys(record))
      .filter((name) => record[name] !== undefined || options.isExact)
      .map((name) => `${JSON.stringify(name)}:${inside(record[name], name)}`);
    text = `${tag === "Object" ? "" : tag}{${parts.join(",")}}`;
  }
  above.delete(value);
  if (text.length > longText) text = `${tag}#${text.length}.${longHash(text)}`;
  known.set(value, text);
  return text;
}

const isUrl = (tag: string): boolean => tag === "URL" || tag === "URLSearchParams";

function bytesOf(view: ArrayBufferView): number[] {
  return [...new Uint8Array(view.buffer, view.byteOffset, view.byteLength)];
}

/** Larger or deeper values are compared by `keyOf`, which traverses shared objects once and handles cycles. */
const maxCompared = { parts: 500_000, depth: 100 };

/** Tests structural equality. Functions, symbols and actor references are compared by name. `budget` limits the recursion. */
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
    // This is usually fast, because a step leaves most fields identical.
    if (!names.every((name) => isEqual(one?.[name], other?.[name], budget, depth + 1))) return false;
    return isList || Object.keys(b).every((name) => other?.[name] === undefined || name in a);
  }
  return keyOf(a, { opaque: "name" }) === keyOf(b, { opaque: "name" });
}

function isBare(value: object): boolean {
  return Object.getPrototypeOf(value) === Object.prototype && !isActorRef(value);
}

/** A wildcard in an expectation. It replaces a value that differs between runs or cannot be printed as a literal. */
export const anything: unique symbol = Symbol("anything");

const serializedPrefix = "serialized as ";

/** In an expectation, matches an object whose `toJSON` returns `text`, such as a decimal or a date of a library. */
export const serializedAs = (text: string): symbol => Symbol.for(serializedPrefix + text);

const isSerializedForm = ({ description = "" }: symbol): boolean => description.startsWith(serializedPrefix);

/** Returns the `serializedAs` that matches a value, if there is one. */
export function serializedFormOf(value: unknown): symbol | undefined {
  try {
    const text = (value as { toJSON?: () => unknown } | null)?.toJSON?.();
    return typeof text === "string" ? serializedAs(text) : undefined;
  } catch {
    return undefined;
  }
}

/** Like `isEqual`, but `anything` in `expected` matches any value. `above` has the ancestors of `expected`, for cycle detection. */
export function matches(actual: unknown, expected: unknown, above: readonly unknown[] = []): boolean {
  if (expected === anything || isEqual(actual, expected) || above.includes(expected)) return true;
  if (typeof expected === "symbol") return expected === serializedFormOf(actual);
  const inside = (one: unknown, other: unknown): boolean => matches(one, other, [...above, expected]);
  if (Array.isArray(expected))
    return (
      Array.isArray(actual) &&
      actual.length === expected.length &&
      expected.every((item, at) => inside(actual[at], item))
    );
  if (isMap(expected) && expected.has(anything)) return isMap(actual) && actual.size > 0;
  if (!isRecord(expected) || !isRecord(actual)) return false;
  return [...new Set([...Object.keys(expected), ...Object.keys(actual)])].every((name) =>
    inside(actual[name], expected[name]),
  );
}

export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && tagOf(value) === "Object" && !isActorRef(value);
}

/** Whether a value can be printed as a literal. Functions, symbols, actor references, platform objects and cycles cannot. */
export function isWritable(value: unknown): boolean {
  let isWhole = true;
  try {
    keyOf(value, { opaque: "name", notice: () => void (isWhole = false) });
  } catch {
    return false;
  }
  return isWhole;
}

/** An array or object with more entries is not printed in a test. */
const maxWritten = 200;

/** Whether a value is too large to print in a test. */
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

/** Copies a value, and replaces the innermost parts that `isKept` rejects with `anything`. `notice` receives their paths. */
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
  // A map whose entries cannot be printed must still have entries.
  return isMap(value) && !isWritable(value) ? new Map([[anything, anything]]) : anything;
}

// ------------------------------------------------------------------------------------------------------- source text

/** Source text that `literal` prints unchanged. */
export class Expression {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

const texts = new WeakMap<object, () => string>();

/** Registers the source text that `literal` prints for a function, and returns the function. */
export function withText<F extends (...args: never) => unknown>(run: F, text: () => string): F {
  texts.set(run, text);
  return run;
}

/** Whether a function was made up for a payload, with `withText`. */
export const hasText = (run: object): boolean => texts.has(run);

const width = 120;
const plainName = /^[A-Za-z_$][\w$]*$/;

/** An array with more elements, all equal, is printed as `Array.from(...)`. */
const manyElements = 12;

/** Lets `literal` refer to shared constants. */
export interface LiteralOptions {
  /** Returns the name of the constant to print in place of a value, if there is one. */
  readonly nameOf?: (value: object, key: string) => string | undefined;
}

/** Prints a value as a JavaScript expression, on several lines if it is long. `indent` is the indentation of its first line. */
export function literal(value: unknown, indent = "", options: LiteralOptions = {}, key = ""): string {
  if (typeof value !== "object" || value === null) return scalarLiteral(value);
  const name = options.nameOf?.(value, key);
  return name ?? bodyLiteral(value, indent, options);
}

/** Like `literal`, but never replaces the top-level value with the name of a constant. */
export function bodyLiteral(value: object, indent: string, options: LiteralOptions): string {
  const tag = tagOf(value);
  const inner = `${indent}  `;
  if (Array.isArray(value)) {
    const [first] = value as unknown[];
    if (areAlike(value)) return `Array.from({ length: ${value.length} }, () => (${literal(first, indent, options)}))`;
    return wrap(
      "[",
      Array.from(value, (item) => literal(item, inner, options)),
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
  if (isUrl(tag)) return `new ${tag}(${JSON.stringify(String(value as URL))})`;
  if (ArrayBuffer.isView(value)) {
    if (tag === "Uint8Array") return `new Uint8Array([${bytesOf(value).join(", ")}])`;
    return `new ${tag}(new Uint8Array([${bytesOf(value).join(", ")}]).buffer)`;
  }
  if (value instanceof Expression) return value.text;
  if (isError(value)) {
    const more = Object.assign(value.name === "Error" ? {} : { name: value.name }, value);
    const made = `new Error(${quoted(value.message)})`;
    return Object.keys(more).length === 0 ? made : `Object.assign(${made}, ${literal(more, indent, options)})`;
  }
  if (isActorRef(value)) return "undefined";
  const record = value as Readonly<Record<string, unknown>>;
  const parts = Object.keys(record)
    .filter((name) => record[name] !== undefined && (typeof record[name] !== "function" || texts.has(record[name])))
    .map((name) => {
      const text = literal(record[name], inner, options, name);
      if (text === name && isVariableName(name)) return name;
      return `${keyLiteral(name)}: ${text}`;
    });
  return wrap("{ ", parts, " }", indent);
}

const reserved = new RegExp(
  "^(await|break|case|catch|class|const|continue|debugger|default|delete|do|else|enum|export|extends|false|finally|for|function|if|" +
    "implements|import|in|instanceof|interface|let|new|null|package|private|protected|public|return|static|super|switch|this|throw|true|" +
    "try|typeof|var|void|while|with|yield|arguments|eval|undefined|NaN|Infinity|Array|Date|Error|Map|Object|Set|URL\\w*|__proto__)$",
);

/** Whether generated code can declare a constant with this name. */
export const isVariableName = (name: string): boolean => plainName.test(name) && !reserved.test(name);

/** Prints a property name. A literal `__proto__` key would set the prototype, so that name is printed as a computed key. */
export function keyLiteral(name: string): string {
  return name === "__proto__" ? '["__proto__"]' : plainName.test(name) ? name : quoted(name);
}

/** Prints a string. It escapes control characters, so that no text can look like the start of a test, or reorder one. */
export function quoted(text: string): string {
  return escapeControls(JSON.stringify(text));
}

function scalarLiteral(value: unknown): string {
  switch (typeof value) {
    case "string":
      return quoted(value);
    case "bigint":
      return `${value}n`;
    case "number":
      return Object.is(value, -0) ? "-0" : String(value);
    case "function":
      return texts.get(value)?.() ?? "undefined";
    case "symbol":
      if (isSerializedForm(value))
        return `serializedAs(${quoted(String(value.description).slice(serializedPrefix.length))})`;
      return value === anything ? "anything" : "undefined";
    default:
      return String(value);
  }
}

/** Joins the parts of a literal on one line if they fit, or else fills as few lines as it can. */
export function wrap(open: string, parts: readonly string[], close: string, indent: string): string {
  if (parts.length === 0) return `${open.trimEnd()}${close.trimStart()}`;
  const flat = `${open}${parts.join(", ")}${close}`;
  // The margin leaves room for the name in front of the literal.
  if (indent.length + flat.length <= width - 8 && !flat.includes("\n")) return flat;
  const inner = `${indent}  `;
  return `${open.trimEnd()}\n${filled(parts, inner)}${indent}${close.trimStart()}`;
}

/** Prints indented lines with as many parts on each as fit. A part of several lines shares none of them. */
export function filled(parts: readonly string[], indent: string): string {
  const lines: string[] = [];
  for (const part of parts) {
    const joined = `${lines.at(-1) ?? "\n"} ${part},`;
    if (joined.length <= width && !joined.includes("\n")) lines[lines.length - 1] = joined;
    else lines.push(`${indent}${part},`);
  }
  return lines.map((line) => `${line}\n`).join("");
}

// --------------------------------------------------------------------------------------------------------------- hash

/** Returns a stable, non-cryptographic hash of eight hex digits. */
export function shortHash(text: string): string {
  const whole = longHash(text);
  return whole.slice(0, 4) + whole.slice(8, 12);
}

/** Returns a stable, non-cryptographic hash of sixteen hex digits. */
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
