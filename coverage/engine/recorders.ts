/**
 * The values that a plain action gets in a dry run. Data is copied as it is read. Anything else is a _recorder_, which
 * has every member, and only notes what is called or assigned.
 */
import { types } from "node:util";
import { isError } from "#common/realms";
import { dateAt } from "./freeze.ts";
import { hasParts, isSpelled, type Origin, partOf } from "./origins.ts";
import { isProxy, join, proxyTarget } from "./recording-proxy.ts";
import { isActorRef, isEqual, isMap, isSet, literal, tagOf } from "./values.ts";

/** `"audio.play()"`, a name with arguments as in `["router.push", "/"]`, or a write as in `["document.title =", "Cart"]`. */
export type Call = string | readonly unknown[];

type AnyFunction = (...args: unknown[]) => unknown;

/** Calls a function that the code has passed to a recorder, and returns its result. */
type CallBack = (run: AnyFunction, args: readonly unknown[]) => unknown;

interface Entry {
  readonly name: string;
  readonly args: readonly unknown[];
  /** The name of the result, if it spells out the whole call. */
  readonly whole?: string | undefined;
  isAwaited?: boolean;
}

/** The arguments of a call become a part of its result's name if they are this short. */
const maxInlined = 48;
const maxDepth = 12;

const names = new WeakMap<object, string>();
const logging = /\b(console|log|debug|trace)\b|logger/i;

export const isRecorder = (value: unknown): value is object => names.has(value as object);

const hidden = new WeakMap<object, unknown>();

/** Returns the value of a constant for which a recorder stands. It may decide a condition, but no call shows it. */
export const known = (value: unknown): unknown => (hidden.has(value as object) ? hidden.get(value as object) : value);

export const isLogger = (callee: string): boolean => logging.test(callee.replaceAll(/\(.*\)/g, ""));

/** Whether a value is a plain object or an array, of any realm. */
export function isData(value: unknown): value is Record<string, unknown> {
  if (typeof value !== "object" || value === null || tagOf(value) === "Module") return false;
  const prototype = Reflect.getPrototypeOf(value);
  return Array.isArray(value) || prototype === null || Reflect.getPrototypeOf(prototype) === null;
}

const isImmutable = (value: object): boolean => /^(RegExp|Blob|File)$/.test(tagOf(value));

/** Copies one level of a value. Returns undefined for what is no data. */
function shallowCopy(value: object, inner: (part: unknown, key: string) => unknown): object | undefined {
  if (isMap(value))
    return new Map(
      Array.from(value, ([key, part]) => [
        inner(key, "key"),
        inner(part, Object(key) === key ? "get()" : `get(${String(key)})`),
      ]),
    );
  if (isSet(value)) return new Set(Array.from(value, (part) => inner(part, "key")));
  if (types.isDate(value)) return dateAt(value.getTime());
  if (types.isTypedArray(value)) return Uint8Array.prototype.slice.call(value);
  if (tagOf(value) === "URL") return new URL(String(value as URL));
  if (tagOf(value) === "URLSearchParams") return new URLSearchParams(value as URLSearchParams);
  return undefined;
}

export class Recorders {
  readonly #run: CallBack;
  #entries: Entry[] = [];
  readonly #entryOf = new WeakMap<object, Entry>();
  readonly #views = new Map<unknown, object>();
  /** For each copy, a function that notes how it differs from its original. */
  readonly #comparisons: (() => void)[] = [];
  /** The view of the context, which a call shows by its name. */
  context: unknown;

  constructor(run: CallBack) {
    this.#run = run;
  }

  recorder(name: string, constant?: unknown): object {
    const members = new Map<string, unknown>();
    const text = (): string => `<${name}>`;
    const primitive = (hint: string): unknown => (hint === "number" ? 1 : text());
    const made: object = new Proxy(proxyTarget, {
      get: (_, key) => {
        if (key === Symbol.toPrimitive) return primitive;
        if (key === Symbol.iterator) return () => [Reflect.get(made, "0")].values();
        if (key === Symbol.hasInstance) return () => false;
        if (typeof key === "symbol") return undefined;
        if (key === "toJSON") return text;
        if (key === `...${text()}`) return true;
        if (!members.has(key)) {
          const field = isData(known(made)) ? Object.getOwnPropertyDescriptor(constant, key) : undefined;
          members.set(key, this.recorder(/^(window|globalThis)$/.test(name) ? key : join(name, key), field?.value));
        }
        return members.get(key);
      },
      set: (_, key, value) => (this.write(join(name, String(key)), value), true),
      deleteProperty: (_, key) => (this.write(join(name, String(key)), undefined), true),
      defineProperty: () => false,
      has: () => true,
      ownKeys: () => [`...${text()}`],
      getOwnPropertyDescriptor: (_, key) =>
        key === `...${text()}` ? { value: true, enumerable: true, configurable: true } : undefined,
      apply: (_, __, args: unknown[]) => this.#call(name, args),
      construct: (_, args: unknown[]) => this.#call(`new ${name}`, args),
    });
    names.set(made, name);
    const isPlain = Object(constant) !== constant || (!types.isProxy(constant) && isData(constant));
    if (constant !== undefined && isPlain) hidden.set(made, constant);
    return made;
  }

  /** Returns the result of a computation, such as `Math.round(…)`, that has a recorder among its operands. */
  computed(open: string, operands: readonly unknown[], separator = ", "): object {
    const text = this.#inlined(
      operands.map((one) => this.#shown(one)),
      separator,
    );
    return this.recorder(`${open}(${text ?? ""})`);
  }

  /** Returns what the action gets in place of a value. The fields `unknown` are recorders. */
  view(name: string, value: unknown, origin: Origin = [], unknown: readonly string[] = []): unknown {
    if (typeof value !== "function" && !(Object(value) === value && hasParts(origin)) && !isSpelled(origin))
      return this.recorder(name, types.isProxy(value) ? undefined : value);
    // The recording proxies of the search must see what is read.
    if (Object(value) !== value || isProxy(value as object) || isRecorder(value)) return value;
    const fields = unknown.map((key) => [key, this.recorder(join(name, key))] as const);
    const whole = fields.length === 0 ? (value as object) : { ...(value as object), ...Object.fromEntries(fields) };
    const view = this.#views.get(value) ?? this.#viewOf(name, whole, origin);
    this.#views.set(value, view);
    return view;
  }

  #viewOf(name: string, value: object, origin: Origin): object {
    if (typeof value === "function" || types.isProxy(value) || isActorRef(value)) return this.recorder(name);
    if (isImmutable(value)) return types.isRegExp(value) ? new RegExp(value) : value;
    const inner = (part: unknown, key: string): unknown => this.view(join(name, key), part);
    const copy = shallowCopy(value, inner);
    if (copy !== undefined) {
      const before = shallowCopy(copy, (part) => part);
      this.#comparisons.push(() => isEqual(this.#shown(before), this.#shown(copy)) || this.write(name, copy));
      return copy;
    }
    return isData(value) || isError(value) ? this.#lazyCopy(name, value, origin) : this.recorder(name);
  }

  #lazyCopy(name: string, value: object, origin: Origin): object {
    const copy = (Array.isArray(value) ? [] : Object.create(Reflect.getPrototypeOf(value))) as Record<string, unknown>;
    const unread = new Set<string | symbol>();
    for (const [key, field] of Object.entries(Object.getOwnPropertyDescriptors(value))) {
      // A getter could do anything, and a stack names the files of the test runner.
      const isOpaque = !("value" in field) || (key === "stack" && isError(value));
      const part: unknown = isOpaque ? this.recorder(join(name, key)) : field.value;
      if (key === "length" && Array.isArray(copy)) copy.length = part as number;
      else Object.defineProperty(copy, key, { value: part, enumerable: field.enumerable === true, ...changeable });
      if (!isOpaque && !(key === "length" && Array.isArray(copy))) unread.add(key);
    }
    const written = new Set<string>();
    const change = (key: string | symbol): true => (unread.delete(key), written.add(String(key)), true);
    const view = new Proxy(copy, {
      get: (_, key) => {
        if (unread.delete(key))
          Reflect.set(
            copy,
            key,
            this.view(join(name, String(key)), Reflect.get(copy, key), partOf(origin, String(key))),
          );
        const part: unknown = Reflect.get(copy, key);
        // The methods of an error's class are the user's code.
        const isMethod = typeof part === "function" && !Object.hasOwn(copy, key) && !(key in Object.prototype);
        return isMethod && !Array.isArray(copy) ? this.view(join(name, String(key)), part) : part;
      },
      set: (_, key, part) => change(key) && Reflect.set(copy, key, part),
      deleteProperty: (_, key) => change(key) && Reflect.deleteProperty(copy, key),
    });
    this.#comparisons.push(() => {
      if (Array.isArray(copy) && written.size > 0) this.write(name, view);
      else for (const key of written) this.write(join(name, key), copy[key]);
    });
    return view;
  }

  /** Stands in for `structuredClone`, which refuses a proxy. */
  copyOf(value: unknown): unknown {
    return isRecorder(value) ? value : this.#shown(value === this.context ? { ...(value as object) } : value);
  }

  write(name: string, value: unknown): void {
    const args = [this.#shown(value)];
    this.#entries.push({ name: `${name} =`, args });
  }

  noteAwaited(value: unknown): void {
    const entry = this.#entryOf.get(value as object);
    if (entry !== undefined) entry.isAwaited = true;
  }

  #call(name: string, given: readonly unknown[]): object {
    if (isLogger(name)) {
      // A call that only makes an argument of a log line is logging too.
      const made = given.map((one) => this.#entryOf.get(one as object));
      while (this.#entries.length > 0 && made.includes(this.#entries.at(-1)) && !this.#entries.at(-1)?.isAwaited)
        this.#entries.pop();
      return this.recorder(name);
    }
    const args = given.map((one) => this.#shown(one));
    const text = this.#inlined(args);
    const resultName = `${name}(${text ?? ""})`;
    const entry = { name, args, whole: text === undefined ? undefined : resultName };
    const result = this.recorder(resultName);
    this.#entries.push(entry);
    this.#entryOf.set(result, entry);
    return result;
  }

  #inlined(args: readonly unknown[], separator = ", "): string | undefined {
    if (args.some((one) => Object(one) === one)) return undefined;
    const texts = args.map((one) =>
      typeof one === "string" ? (/^<([^<>]*)>$/.exec(one)?.[1] ?? `'${one}'`) : literal(one),
    );
    return texts.join(separator).length <= maxInlined ? texts.join(separator) : undefined;
  }

  /** Returns the plain data that a test expects for a value. A function is run, and shown by what it does. */
  #shown(value: unknown, depth = 0): unknown {
    if (Object(value) !== value) return typeof value === "symbol" ? `<${String(value)}>` : value;
    if (isRecorder(value)) return `<${names.get(value)}>`;
    if (value === this.context) return "<context>";
    if (isProxy(value as object) || depth > maxDepth) return "<…>";
    if (typeof value === "function") return this.#callBack(value as AnyFunction, depth);
    const inner = (part: unknown): unknown => this.#shown(part, depth + 1);
    if (Array.isArray(value)) return Array.from(value, inner);
    const fields = (): object =>
      Object.fromEntries(Object.entries(value as object).map(([key, one]) => [key, inner(one)]));
    if (value instanceof Error || isError(value)) return { name: value.name, message: value.message, ...fields() };
    if (types.isRegExp(value)) return value;
    return (
      shallowCopy(value as object, inner) ??
      (tagOf(value as object) === "Object" ? fields() : `<${tagOf(value as object)}>`)
    );
  }

  #callBack(run: AnyFunction, depth: number): unknown {
    const outer = this.#entries;
    this.#entries = [];
    try {
      const args = ["arg1", "arg2", "arg3"].map((name) => this.recorder(name));
      const result = this.#run(run, args);
      // `() => save()` and `() => { save(); }` are one to nearly all who call them.
      const isLast = isRecorder(result) && (this.#entryOf.has(result) || isLogger(names.get(result) ?? ""));
      const returns = isLast ? undefined : this.#shown(result, depth + 1);
      const calls = listed(this.#entries, returns);
      if (calls.length === 0 && returns === undefined) return "<function>";
      return { ...(calls.length > 0 && { calls }), ...(returns !== undefined && { returns }) };
    } finally {
      this.#entries = outer;
    }
  }

  noteThrow(): void {
    this.#entries.push({ name: "throws", args: [], whole: "throws" });
  }

  /** Lists the calls in their order, and then the changes of data. */
  finish(): Call[] {
    for (const compare of this.#comparisons) compare();
    return listed(this.#entries);
  }
}

const changeable = { writable: true, configurable: true };

function mentions(value: unknown, name: string): boolean {
  if (typeof value === "string")
    return value.includes(`<${name}`) || value.includes(`(${name}`) || value.startsWith(`${name}.`);
  return isData(value) && Object.entries(value).some(([key, part]) => mentions(key, name) || mentions(part, name));
}

/** Leaves out a call that a later one spells out, as `store.getState().reset()` does. */
function listed(entries: readonly Entry[], result?: unknown): Call[] {
  return entries.flatMap(({ name, args, whole, isAwaited }, at): Call[] => {
    const later = [result, entries.slice(at + 1).map((one) => [one.name, one.args])];
    if (isAwaited !== true && whole !== undefined && mentions(later, whole)) return [];
    const start = isAwaited === true ? "await " : "";
    return [args.length === 0 ? start + whole : [start + name, ...args]];
  });
}
