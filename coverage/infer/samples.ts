/** Generates candidate payloads: derives a payload's shape from the recorded operations, and lists values to try for each field. */
import { dateAt, epochMs } from "../freeze.ts";
import { isPlain, type Use, type Uses } from "./recording-proxy.ts";
import { literal, withText } from "../values.ts";

/** A field of a payload, with its inferred type. */
export interface PayloadSlot {
  readonly path: string;
  readonly kind: "text" | "number" | "flag" | "date" | "list" | "object" | "function" | "any";
}

/** The value of a payload field: a constant, or a copy of the context value at the path `from`. */
export type Sample = { readonly value: unknown } | { readonly from: string };

export type Samples = ReadonlyMap<string, Sample>;

interface PayloadShape {
  readonly path: string;
  readonly name: string;
  readonly use: Use | undefined;
  readonly inner: Map<string, PayloadShape>;
}

const listCalls = /^(map|filter|forEach|some|every|find.*|reduce.*|push|pop|shift|flatMap|join|sort|toSorted|flat)$/;
const textCalls =
  /^(trim.*|to(Locale)?(Lower|Upper)Case|split|startsWith|endsWith|match|replace.*|substr.*|pad.*|normalize|search|charAt)$/;
const dateCalls = /^(getTime|toISOString|getFullYear|toLocaleDateString|toLocaleTimeString)$/;

const isBranch = (name: unknown): name is string => typeof name === "string" && /^\w+=>$/.test(name);
/** Whether code only looks up keys in a value, as in a `Map`, a `Set` or `Headers`. Such a value is searched like a list. */
const isTable = (use?: Use): boolean => /^((get|has),?)+$/.test([...(use?.calls ?? [])].join());

function shapeOf(uses: Uses): PayloadShape {
  const root: PayloadShape = { path: "", name: "", use: undefined, inner: new Map() };
  for (const path of uses.keys()) {
    let at = root;
    for (const name of path.split(".")) {
      const next = at.path === "" ? name : `${at.path}.${name}`;
      if (!at.inner.has(name)) at.inner.set(name, { path: next, name, use: uses.get(next), inner: new Map() });
      at = at.inner.get(name) as PayloadShape;
    }
  }
  return root;
}

function kindOf({ path, use, inner }: PayloadShape, like: unknown): PayloadSlot["kind"] {
  // A function's result is typed by the function's name, so `isOk()` is a boolean.
  const name = path.split(".").findLast((part) => part !== "()") ?? "";
  const calls = [...(use?.calls ?? [])];
  const names = [...inner.keys()];
  if (names.some((one) => one === "()" || isBranch(one))) return "function";
  if (isTable(use)) return "list";
  if (names.some((one) => /^(\*|\d\d?)$/.test(one)) || calls.some((call) => listCalls.test(call))) return "list";
  if (names.some((one) => dateCalls.test(one))) return "date";
  if (calls.some((call) => textCalls.test(call))) return "text";
  if (names.some((one) => one !== "length")) return "object";
  if (Array.isArray(like)) return "list";
  if (typeof like === "string") return "text";
  if (typeof like === "number") return "number";
  if (typeof like === "boolean") return "flag";
  if (isPlain(like)) return "object";
  if (use?.hints.has("number") === true) return "number";
  if (names.includes("length")) return name.endsWith("s") && !name.endsWith("ss") ? "list" : "text";
  if (
    /^(is|has|can|should|was|are|with)[A-Z]|(enabled|disabled|valid|checked|muted|active|visible|success)$/i.test(name)
  )
    return "flag";
  if (
    /(count|index|size|length|amount|total|price|volume|progress|duration|position|score|number|quantity|level|percent|width|height|seconds|minutes)$/i.test(
      name,
    ) ||
    // This matches `ms` and `delayMs`, but not `items`.
    /(^m|M)s$/.test(name)
  )
    return "number";
  if (/(items|list|results|users|files|options|tracks|messages|rows|entries)$/i.test(name)) return "list";
  return "any";
}

/** Returns a plausible string for a field with this name. */
function textFor(name: string): string {
  if (/e?mail/i.test(name)) return "ann@example.com";
  if (/url|href|link|uri/i.test(name)) return "https://example.com";
  if (/password/i.test(name)) return "Passw0rd!";
  if (/(^i|I)d$/.test(name)) return "id1";
  if (/message|error|reason/i.test(name)) return "failed";
  if (/name$/i.test(name)) return "Ann";
  if (/phone/i.test(name)) return "+4930123456";
  if (/date|At$/.test(name)) return "2030-01-01";
  return /^[a-z][\w-]*$/i.test(name) ? name : "text";
}

/** Strings in common formats, for guards that validate a format. */
export const structured = [
  "ann@example.com",
  "Passw0rd!",
  "12345678",
  "123456",
  "123",
  "4242424242424242",
  "12/34",
  "https://example.com/a.png",
  "2030-01-02",
  "2031-01-02",
  "2030-01-02T10:00:00Z",
  "12:30",
  "+4930123456",
  "Ann Example of Example Street 12",
];

/** Lists the values to try for a field, in order. The first value is the field's default. */
export function candidates(place: PayloadSlot, literals: readonly unknown[]): unknown[] {
  const name = place.path.split(".").findLast((part) => part !== "*" && part !== "()") ?? "";
  const texts = literals.filter((one) => typeof one === "string");
  const near = literals.flatMap((one) => (typeof one === "number" ? [one, one + 1, one - 1] : []));
  const times = /at$|date|time|expir|until|deadline/i.test(name) ? [epochMs + 3_600_000, epochMs - 3_600_000] : [];
  switch (place.kind) {
    case "text":
      return unique([textFor(name), ...texts, "", ...structured, undefined]);
    case "number":
      return unique([1, ...times, 0, ...near, 2, 5, 10, 50, 100, 1000, -1]);
    case "flag":
      return [true, false];
    case "date":
      return [dateAt(epochMs), dateAt(epochMs + 3_600_000), dateAt(epochMs - 3_600_000)];
    case "any":
      return unique([
        textFor(name),
        true,
        false,
        ...texts,
        ...times,
        ...near,
        null,
        0,
        1,
        "",
        ...structured,
        10,
        100,
        -1,
        [{}],
        undefined,
      ]);
    default:
      return [undefined];
  }
}

function unique(values: readonly unknown[]): unknown[] {
  return [...new Set(values)];
}

/** The list lengths to try, in addition to the default. */
const lengths = [0, 2, 5];
const maxLength = 2000;
const shortList = 5;

export class Template {
  readonly #shape: PayloadShape;
  readonly places: readonly PayloadSlot[];
  readonly #kinds = new Map<string, PayloadSlot["kind"]>();
  readonly #optional = new Set<string>();

  /** @param likeAt returns the initial value of the context field that a payload field is assigned to, as a hint of its type */
  constructor(uses: Uses, likeAt: (path: string) => unknown = () => undefined) {
    this.#shape = shapeOf(uses);
    const places: PayloadSlot[] = [];
    const visit = (shape: PayloadShape): void => {
      const kind = shape.path === "" ? "object" : kindOf(shape, likeAt(shape.path));
      this.#kinds.set(shape.path, kind);
      if (shape.path !== "") places.push({ path: shape.path, kind });
      if (shape.use?.hints.has("optional") === true) this.#optional.add(shape.path);
      if (/object|list|function/.test(kind)) for (const one of shape.inner.values()) visit(one);
    };
    visit(this.#shape);
    this.places = places;
  }

  get isEmpty(): boolean {
    return this.places.length === 0;
  }

  /** Whether nothing is known about a field's type, so that it may turn out to be an object. */
  isUntyped(path: string): boolean {
    return this.#kinds.get(path) === "any";
  }

  /** Builds a payload. Fields without a sample get their defaults. An optional field needs a sample at or below it, such as `name.`. */
  build(samples: Samples, context: unknown, shape = this.#shape): unknown {
    const { path, inner } = shape;
    const sample = samples.get(path);
    if (sample !== undefined && "from" in sample) return valueAt(context, sample.from);
    if (shape.use?.hints.has("optional") && ![...samples.keys()].some((one) => `${one}.`.startsWith(`${path}.`)))
      return undefined;
    const given = sample === undefined ? undefined : sample.value;
    const kind = this.#kinds.get(path) ?? "any";
    const build = (one: PayloadShape): unknown => this.build(samples, context, one);
    const parts = [...inner.values()].filter(({ name }) => name !== "length" && name !== "*");
    const fields = (): object =>
      Object.fromEntries(parts.map((one) => [one.name, build(one)]).filter(([, part]) => part !== undefined));
    if (kind === "list") {
      if (sample !== undefined && typeof given !== "number") return given;
      // Nested lists stay short, because their sizes multiply.
      const isInner = path.split(".").includes("*");
      const usual = 1 + Math.max(0, ...[...inner.keys()].filter((name) => /^\d\d?$/.test(name)).map(Number));
      const length = Math.min(typeof given === "number" ? given : usual, isInner ? shortList : maxLength + 1);
      const shapes = Array.from({ length }, (_, at) => inner.get(String(at)) ?? inner.get("*"));
      const elements = shapes.map((element) => (element === undefined ? "item" : build(element)));
      if (!isTable(shape.use)) return elements;
      return { ...fields(), get: functionFor("()", elements[0]), has: functionFor("()", length > 0) };
    }
    if (sample !== undefined && !isBranch(given)) return given;
    if (kind === "function") {
      const name = [given, ...inner.keys()].find(isBranch) ?? "()";
      return functionFor(name, build(inner.get(name) as PayloadShape));
    }
    return kind === "object" ? fields() : candidates({ path, kind }, [])[0];
  }

  /** Returns a value other than the default for each string, number and boolean. No two numbers are equal. */
  otherSamples(): Samples {
    const others = this.places.map((place, at) => {
      const [usual] = candidates(place, []);
      const value = { string: `${String(usual)}2`, number: 2 + at, boolean: false }[typeof usual as string];
      return [place.path, { value }] as const;
    });
    return new Map(others.filter(([, { value }]) => value !== undefined));
  }

  /** Lists the samples to try for a field, other than its default. */
  samplesFor(place: PayloadSlot, literals: readonly unknown[]): Sample[] {
    if (place.kind === "list") return lengths.map((value) => ({ value }));
    if (place.kind === "object") return [{ value: null }, { value: undefined }];
    if (place.kind === "function")
      return this.places
        .map(({ path }) => ({ value: path.startsWith(`${place.path}.`) && path.slice(place.path.length + 1) }))
        .filter(({ value }) => isBranch(value));
    const [first, ...others] = candidates(place, literals);
    if (this.#optional.has(place.path)) others.unshift(first);
    return others.map((value) => ({ value }));
  }
}

/** Builds a function that returns `value`, or passes it to the callback that `name` selects. `valueAt` finds the value under `name`. */
function functionFor(name: string, value: unknown): unknown {
  type Callbacks = Record<string, (value: unknown) => unknown>;
  const key = name.slice(0, -2);
  const isListed = /^\d/.test(key);
  const run = (...args: unknown[]): unknown =>
    name === "()" ? value : ((isListed ? args : args[0]) as Callbacks)[key]?.(value);
  const call = isListed ? `(...on) => on[${key}]` : `(on) => on.${key}`;
  const text = (): string =>
    name === "()" ? `() => ${literal(value).replace(/^\{[^]*$/, "($&)")}` : `${call}(${literal(value)})`;
  return Object.assign(withText(run, text), { [name]: value });
}

/** Reads the value at a dotted path. The segment `*` selects the first element of a list, or the entry of an inferred table. */
export function valueAt(value: unknown, path: string): unknown {
  let at = value;
  for (const name of path === "" ? [] : path.split(".")) {
    if (Object(at) !== at) return undefined;
    at = name === "*" ? valueAt(at, "get" in (at as object) ? "get.()" : "0") : Reflect.get(at as object, name);
  }
  return at;
}

/** Extracts the string and number literals from source text. */
export function literalsIn(source: string): unknown[] {
  const texts = [...source.matchAll(/"((?:[^"\\\n]|\\.){0,60})"|'((?:[^'\\\n]|\\.){0,60})'|`([^`\\\n$]{0,60})`/g)];
  const numbers = [...source.matchAll(/(?<![\w.$])(\d[\d_]{0,14}(?:\.\d+)?)(?![\w$])/g)];
  return unique([
    ...texts.map(([, one, two, three]) => one ?? two ?? three ?? ""),
    ...numbers.map(([text]) => Number(text.replaceAll("_", ""))),
  ]);
}

const maxPlaces = 24;

/** Lists the paths of the strings and numbers in a context. A payload may have to repeat one of these values. */
export function primitivePaths(context: unknown, path = "", depth = 0): string[] {
  if (typeof context === "string" || typeof context === "number") return context === "" || path === "" ? [] : [path];
  if (typeof context !== "object" || context === null || depth > 3) return [];
  if (Array.isArray(context)) return context.length === 0 ? [] : primitivePaths(context[0], `${path}.0`, depth + 1);
  if (Object.getPrototypeOf(context) !== Object.prototype) return [];
  return Object.entries(context)
    .flatMap(([name, value]) => primitivePaths(value, path === "" ? name : `${path}.${name}`, depth + 1))
    .slice(0, maxPlaces);
}
