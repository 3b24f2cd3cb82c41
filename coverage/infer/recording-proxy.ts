/**
 * Stand-ins for values that nobody has given. A phantom has every property and can be called, iterated and made a text; it
 * records what was done with it, which shows the shape that a payload must have.
 */

/** How code used a value. */
export interface Use {
  /** Methods that were called on it. */
  readonly calls: Set<string>;
  /** `number`, `string` or `default`: as what it was taken. `optional`: usually not there. */
  readonly hints: Set<string>;
}

/** By path: `output.user.name`, `items.*.id` for what is in a list, `isOk.()` for what a function returns. */
export type Uses = Map<string, Use>;

const separator = ".";
const elementKey = "*";
const resultKey = "()";
/** Code that walks up `node.parent.parent` would never end. */
const maxDepth = 10;
const maxReads = 20_000;
/** What one function may do with phantoms: `while (list.find(...))` would never end. */
const maxOperations = 3000;
let operations = 0;

/** To be called before each function that is run over phantoms. */
export function allowOperations(): void {
  operations = 0;
}

/** What code gives that may not be made for phantoms; undefined if it throws. */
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
/** Asked by the language itself. */
const ofEveryValue = new Set(["toString", "valueOf", "toJSON", "then", "constructor"]);
/** Methods whose result stands for the same value. */
const sameValue = new Set(
  (
    "trim trimStart trimEnd toLowerCase toUpperCase toLocaleLowerCase toLocaleUpperCase normalize padStart padEnd replace replaceAll " +
    "slice substring substr concat filter map flatMap sort toSorted reverse toReversed flat split join toString valueOf toFixed with toSpliced"
  ).split(" "),
);
/** Methods whose result is something inside. */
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

const paths = new WeakMap<object, string>();

/** Can be called and constructed, and has no property that a proxy must show. */
export const shell = function shell(): void {}.bind(null) as () => unknown;

/** Where a phantom came from; undefined for real values. */
export function phantomPath(value: unknown): string | undefined {
  return (typeof value === "object" && value !== null) || typeof value === "function" ? paths.get(value) : undefined;
}

/** What a text made of a phantom looks like: `§path§`. */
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
 * @param known properties that are real, at the root only
 * @param isFollowed whether it can be found again in what code makes of it
 */
export function phantom(
  uses: Uses,
  path = "",
  known: Readonly<Record<string, unknown>> = {},
  isFollowed = true,
): object {
  const inner = (name: string): object => phantom(uses, join(path, name), {}, isFollowed);
  const marker = isFollowed ? `§${path}§` : "text";
  const read = (name: string): unknown => {
    operations += 1;
    if (operations > maxOperations) throw new Error("it does not end over a value that has everything");
    if (Object.hasOwn(known, name)) return known[name];
    if (absent.has(name) || path.split(separator).length > maxDepth) return undefined;
    if (uses.size > maxReads) throw new Error("too many properties were read");
    useAt(uses, join(path, name));
    return inner(name);
  };
  const made: object = new Proxy(shell, {
    get: (_, name) => {
      if (name === Symbol.toPrimitive) {
        return (hint: string) => {
          if (path !== "") useAt(uses, path).hints.add(hint);
          return hint === "number" ? 1 : marker;
        };
      }
      if (name === Symbol.iterator) {
        return function* iterate() {
          yield read(elementKey);
        };
      }
      // What `...` copies: the whole of it.
      if (name === marker) return made;
      return typeof name === "symbol" ? undefined : read(name);
    },
    set: (_, name) => {
      if (typeof name === "string") useAt(uses, join(path, name));
      return true;
    },
    has: (_, name) => typeof name === "string",
    ownKeys: () => [marker],
    getOwnPropertyDescriptor: (_, name) =>
      name === marker ? { value: made, enumerable: true, configurable: true } : undefined,
    apply: (_, __, args: unknown[]) => (isAssigning(args) ? made : callPhantom(uses, path, args, isFollowed)),
    construct: () => inner(resultKey),
  });
  if (isFollowed) paths.set(made, path);
  return made;
}

/** XState calls what is given to `enqueue.assign({ last: event.price })`, if it looks like a function. */
function isAssigning([args]: readonly unknown[]): boolean {
  return typeof args === "object" && args !== null && "context" in args && "event" in args && "self" in args;
}

function callPhantom(uses: Uses, path: string, args: readonly unknown[], isFollowed: boolean): unknown {
  operations += 1;
  if (operations > maxOperations) throw new Error("it does not end over a value that has everything");
  const inner = (at: string): object => phantom(uses, at, {}, isFollowed);
  const at = path.lastIndexOf(separator);
  const owner = at === -1 ? "" : path.slice(0, at);
  const method = path.slice(at + 1);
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
  if (element.has(method)) return inner(join(owner, elementKey));
  return sameValue.has(method) ? inner(owner) : true;
}

/** Errors count as plain: a guard may read their `code`. */
function copyOf(value: object): object {
  if (Array.isArray(value)) return [...(value as unknown[])];
  if (!(value instanceof Error)) return { ...value };
  const { message, name } = value;
  return Object.assign(Object.create(Object.getPrototypeOf(value) as object) as object, value, { message, name });
}

/** A real value whose reads are told to `note`. Only plain objects and lists are looked into. */
export function spy(
  value: unknown,
  note: (path: string) => void,
  path = "",
  known = new WeakMap<object, object>(),
): unknown {
  if (!isPlain(value) && !Array.isArray(value) && !(value instanceof Error)) return value;
  const before = known.get(value);
  if (before !== undefined) return before;
  // A copy: a frozen object would forbid a proxy to show anything else than its own values.
  const copy = copyOf(value);
  const made = new Proxy(copy, {
    get: (target, name) => {
      // As `list[event.at]` asks: nothing inside of it is meant.
      if (name === Symbol.toPrimitive)
        return (hint: string) => (hint === "number" ? Number(value) : `${value as unknown as string}`);
      const found: unknown = Reflect.get(target, name);
      const isOwn = Array.isArray(value) && typeof found === "function";
      if (typeof name === "symbol" || isOwn || ofEveryValue.has(name)) return found;
      const next = join(path, Array.isArray(value) && /^\d+$/.test(name) ? elementKey : name);
      note(next);
      return spy(found, note, next, known);
    },
  });
  known.set(value, made);
  return made;
}

export function isPlain(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== "object" || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null;
}
