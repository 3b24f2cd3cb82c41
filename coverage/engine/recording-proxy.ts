/**
 * Recording proxies, which replace unknown values. A proxy has every property, and can be called, iterated and converted to a string.
 * It records each operation, which reveals the shape that the real value must have.
 */
import { freezeAgain } from "./freeze.ts";

/** The operations that code has applied to one value. */
export interface Use {
  /** The names of the methods that were called on the value. */
  readonly calls: Set<string>;
  /** The coercion hints (`number`, `string`, `default`) applied to the value, and `optional` if payloads omit it by default. */
  readonly hints: Set<string>;
}

/** Recorded operations by path: `output.user.name`, `items.*.id` for list elements, `isOk.()` for a function's result, `match.Ok=>` for a callback's argument. */
export type Uses = Map<string, Use>;

const separator = ".";
const elementKey = "*";
const resultKey = "()";
/** Limits the depth of proxies, because a loop over `node.parent` would otherwise never end. */
const maxDepth = 10;
const maxReads = 20_000;
/** Limits the proxy operations of one function, because a loop such as `while (list.find(...))` would otherwise never end. */
const maxOperations = 3000;
let operations = 0;

/** Runs user code on recording proxies, with a new operation limit and a fixed clock. Returns undefined if the code throws. */
export function probe<T>(run: () => T): T | undefined {
  operations = 0;
  return attempt(() => freezeAgain(run));
}

/** Runs user code that may fail on recording proxies. Returns undefined if the code throws. */
export function attempt<T>(run: () => T): T | undefined {
  try {
    return run();
  } catch {
    return undefined;
  }
}

const absent = new Set([
  "then",
  "toJSON",
  "$$typeof",
  "nodeType",
  "asymmetricMatch",
  "prototype",
  "constructor",
  "__esModule",
]);
/** Properties that JavaScript itself reads from any value. Reading them reveals nothing about the shape. */
const implicitProperties = new Set(["toString", "valueOf", "toJSON", "then", "constructor"]);
/** Methods whose result is recorded under the same path as their receiver. */
const sameValue = new Set(
  (
    "trim trimStart trimEnd toLowerCase toUpperCase toLocaleLowerCase toLocaleUpperCase normalize padStart padEnd replace replaceAll " +
    "slice substring substr concat filter map flatMap sort toSorted reverse toReversed flat split join toString valueOf toFixed with toSpliced"
  ).split(" "),
);
/** Methods that return an element of their receiver. */
const element = new Set("find findLast at pop shift get reduce reduceRight".split(" "));
const callbacks = new Set(
  "filter map flatMap find findLast findIndex findLastIndex some every forEach reduce reduceRight sort toSorted".split(
    " ",
  ),
);
const tests = new Set(
  "includes startsWith endsWith some every has test match search indexOf findIndex keys values entries forEach push".split(
    " ",
  ),
);

const paths = new WeakMap<object, string | undefined>();

/** The target of proxies. A bound function is callable and constructible, and has no non-configurable property that a proxy must expose. */
export const proxyTarget = function proxyTarget(): void {}.bind(null) as () => unknown;

/** Returns the path of a recording proxy, or undefined for any other value. */
export function proxyPath(value: unknown): string | undefined {
  return (typeof value === "object" && value !== null) || typeof value === "function" ? paths.get(value) : undefined;
}

export const isProxy = (value: object): boolean => paths.has(value);

/** Matches the string form of a recording proxy, `§path§`. */
export const markerPattern = /§([^§]*)§/;

export function useAt(uses: Uses, path: string): Use {
  let use = uses.get(path);
  if (use === undefined) uses.set(path, (use = { calls: new Set(), hints: new Set() }));
  return use;
}

export function join(path: string, name: string): string {
  return path === "" ? name : `${path}${separator}${name}`;
}

/**
 * Creates a recording proxy that writes the operations on it to `uses`.
 * @param known real property values, for the root proxy only
 * @param isTraceable whether `proxyPath` and `markerPattern` can identify the proxy in values that code derives from it
 */
export function recordingProxy(
  uses: Uses,
  path = "",
  known: Readonly<Record<string, unknown>> = {},
  isTraceable = true,
): object {
  const inner = (name: string): object => recordingProxy(uses, join(path, name), {}, isTraceable);
  const marker = isTraceable ? `§${path}§` : "text";
  const read = (name: string): unknown => {
    operations += 1;
    if (operations > maxOperations) throw new Error("it does not end over a value that has everything");
    if (Object.hasOwn(known, name)) return known[name];
    if (absent.has(name) || path.split(separator).length > maxDepth) return undefined;
    if (uses.size > maxReads) throw new Error("too many properties were read");
    useAt(uses, join(path, name));
    return inner(name);
  };
  const made: object = new Proxy(proxyTarget, {
    get: (_, name) => {
      if (name === Symbol.toPrimitive) {
        return (hint: string) => {
          if (path !== "") useAt(uses, path).hints.add(hint);
          return hint === "number" ? 1 : marker;
        };
      }
      if (name === Symbol.iterator) {
        return function* iterate() {
          uses.get(path)?.calls.add("values");
          yield read(elementKey);
        };
      }
      // Spread syntax copies the only own key, the marker, whose value is the whole proxy.
      if (name === marker) return made;
      return typeof name === "symbol" ? undefined : read(name);
    },
    set: (_, name) => {
      if (typeof name === "string") useAt(uses, join(path, name));
      return true;
    },
    has: (_, name) => {
      if (typeof name === "string" && !Object.hasOwn(known, name)) read(name);
      return typeof name === "string";
    },
    ownKeys: () => [marker],
    getOwnPropertyDescriptor: (_, name) =>
      name === marker ? { value: made, enumerable: true, configurable: true } : undefined,
    apply: (_, __, args: unknown[]) => (isAssigning(args) ? made : callProxy(uses, path, args, isTraceable)),
    construct: () => inner(resultKey),
  });
  paths.set(made, isTraceable ? path : undefined);
  return made;
}

/** Detects a call by XState itself. In `enqueue.assign({ last: event.price })`, XState takes the callable proxy for an assigner. */
function isAssigning([args]: readonly unknown[]): boolean {
  return typeof args === "object" && args !== null && "context" in args && "event" in args && "self" in args;
}

/** Returns the callbacks of a case distinction, such as `result.match(onOk, onError)` or `either.caseOf({ Left, Right })`. */
function branchesIn(args: readonly unknown[]): [string, unknown][] {
  const all = Object.entries(args.length === 1 && isPlain(args[0]) ? args[0] : args);
  const isBranch = ([name, run]: [string, unknown]): boolean =>
    /^\w+$/.test(name) && typeof run === "function" && !isProxy(run);
  return all.length > 1 && all.every(isBranch) ? all : [];
}

function callProxy(uses: Uses, path: string, args: readonly unknown[], isTraceable: boolean): unknown {
  operations += 1;
  if (operations > maxOperations) throw new Error("it does not end over a value that has everything");
  const inner = (at: string): object => recordingProxy(uses, at, {}, isTraceable);
  const at = path.lastIndexOf(separator);
  const owner = at === -1 ? "" : path.slice(0, at);
  const method = path.slice(at + 1);
  const branches = branchesIn(args).map(([name, run]) => {
    useAt(uses, join(path, `${name}=>`));
    return attempt(() => (run as (value: object) => unknown)(inner(join(path, `${name}=>`))));
  });
  if (branches.length > 0) return branches[0];
  const isKnown = sameValue.has(method) || element.has(method) || tests.has(method);
  if (!isKnown || owner === "") {
    useAt(uses, join(path, resultKey));
    return inner(join(path, resultKey));
  }
  uses.delete(path);
  useAt(uses, owner).calls.add(method);
  if (callbacks.has(method)) {
    const inside = (): object => {
      useAt(uses, join(owner, elementKey));
      return inner(join(owner, elementKey));
    };
    const [callback] = args;
    const isFold = method === "reduce" || method === "reduceRight";
    if (typeof callback === "function") callback(...(isFold ? [args[1], inside(), 0] : [inside(), 0, []]));
  }
  // These methods convert between a string and a list, so the use of their result says nothing about the receiver.
  if (method === "split" || method === "join") return recordingProxy(new Map(), "part", {}, false);
  if (element.has(method)) return inner(join(owner, elementKey));
  return sameValue.has(method) ? inner(owner) : true;
}

/** Makes a shallow copy. The copy of an error keeps its prototype and own fields, because a guard may read its `code`. */
function copyOf(value: object): object {
  if (Array.isArray(value)) return [...(value as unknown[])];
  if (!(value instanceof Error)) return { ...value };
  const { message, name } = value;
  return Object.assign(Object.create(Object.getPrototypeOf(value) as object) as object, value, { message, name });
}

/**
 * Wraps a real value so that `note` receives the path and the result of each read, and may return a replacement for the result. Only
 * plain objects, arrays and errors are wrapped. The elements of an array have the path segment `*` if `isUniform` accepts its path.
 */
export function spy(
  root: unknown,
  note: (path: string, value: unknown) => unknown,
  isUniform: (path: string) => boolean = () => true,
): unknown {
  const known = new WeakMap<object, object>();
  const wrap = (value: unknown, path: string): unknown => {
    if (!isPlain(value) && !Array.isArray(value) && !(value instanceof Error)) return value;
    // The proxy wraps a copy, because a proxy of a frozen object must return the original property values.
    const made =
      known.get(value) ??
      new Proxy(copyOf(value), {
        get: (target, name) => {
          // A coercion, as in `list[event.at]`, uses the value as a whole and is not recorded as a read.
          if (name === Symbol.toPrimitive)
            return (hint: string) => (hint === "number" ? Number(value) : `${value as unknown as string}`);
          const found: unknown = Reflect.get(target, name);
          const isInherited = typeof found === "function" && !Object.hasOwn(target, name);
          if (typeof name === "symbol" || isInherited || implicitProperties.has(name)) return found;
          const next = join(path, Array.isArray(value) && /^\d+$/.test(name) && isUniform(path) ? elementKey : name);
          return note(next, found) ?? wrap(found, next);
        },
      });
    known.set(value, made);
    return made;
  };
  return wrap(root, "");
}

export function isPlain(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== "object" || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null;
}
