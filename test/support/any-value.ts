/** Generators of values, keys and options, each with what docs/reference/API.md says becomes of it. */
import { runInNewContext } from "node:vm";
import fc from "fast-check";
import { maxTtlMs } from "#protocol/operations/expiry";

/** The stored form of a value that must be refused. */
export const refused = Symbol("refused");

export interface Case {
  readonly value: unknown;
  readonly form: unknown;
}

const same = (value: unknown): Case => ({ value, form: value });
const refusal = (value: unknown): Case => ({ value, form: refused });
const foreign = (code: string, argument?: unknown): unknown =>
  (runInNewContext(code) as (of: unknown) => unknown)(argument);
const fail = (): never => {
  throw new Error("no");
};

const names = ["constructor", "toJSON", "toString", "then", "length", "hasOwnProperty", "0", "", "__proto__"];
const beginnings = ["", "", "\ufeff", "\0", "\0~", "\0lock/", "\0counter/", "\u2028", "\u{10ffff}"];
const text = fc.oneof(
  { weight: 3, arbitrary: fc.constantFrom(...names) },
  { weight: 1, arbitrary: fc.constantFrom("\ud800", `${"x".repeat(70)}\udc00`) },
  {
    weight: 20,
    arbitrary: fc
      .tuple(
        fc.constantFrom(...beginnings),
        fc.oneof(fc.string(), fc.string({ unit: "binary" })),
        fc.constantFrom(0, 0, 0, 30, 64, 255, 1010, 1023),
      )
      .map(([beginning, middle, length]) => (beginning + middle).padEnd(length, "x")),
  },
);

class Private {
  readonly #content: unknown;
  constructor(content: unknown) {
    this.#content = content;
  }
  get content(): unknown {
    return this.#content;
  }
}
class PrivateWithJson extends Private {
  toJSON(): unknown {
    return { content: this.content };
  }
}
class Public {
  toJSON(): unknown {
    return fail();
  }
}

const cycle: unknown[] = [];
cycle.push({ cycle });
const revoked = Proxy.revocable({}, {});
revoked.revoke();
/** Functions, because fast-check would inspect the values. */
const unstorable: readonly (() => unknown)[] = [
  () => fail,
  () => Symbol("s"),
  () => cycle,
  () => [revoked.proxy],
  () => new Private(1),
  () => new URLSearchParams("a=1"),
  () => new Blob(["x"]),
  () => new WeakRef(cycle),
  () => new Headers({ a: "b" }),
  () => Object(1n),
  () => /x/,
  () => foreign("() => new TypeError('x')"),
  () => Object.create(Map.prototype),
  () => Object.defineProperty({}, "a", { enumerable: true, get: fail }),
  () => /b/.exec("abc"),
  () => 2n ** 8191n,
];

const date = fc.date({ noInvalidDate: false });
const leaf = fc.oneof(
  fc
    .oneof(fc.double(), fc.integer(), fc.maxSafeInteger(), fc.boolean(), fc.constantFrom(null, undefined, -0))
    .map(same),
  fc.oneof(fc.bigInt(), fc.bigInt({ min: -(2n ** 65n), max: 2n ** 65n }), date).map(same),
  fc.oneof(fc.uint8Array(), fc.int16Array(), fc.float64Array(), fc.bigInt64Array()).map(same),
  fc
    .uint8Array()
    .chain((bytes) => fc.constantFrom(Buffer.from(bytes), bytes.buffer, new DataView(bytes.buffer)).map(same)),
  text.map((value) => (value.isWellFormed() ? same(value) : refusal(value))),
  date.map((form) => ({ value: foreign("(ms) => new Date(ms)", form.getTime()), form })),
  fc.int16Array().map((form) => ({ value: foreign("(items) => new Int16Array(items)", form), form })),
  fc.webUrl().map((href) => ({ value: new URL(href), form: new URL(href).href })),
  fc.nat(unstorable.length - 1).map((index) => refusal(unstorable[index]?.())),
);

type Build = (parts: unknown[]) => unknown;
const pairs = (parts: unknown[]): [number, unknown][] => parts.map((part, index) => [index, part]);
const boxes = (parts: unknown[]): unknown[] => parts.map((part) => [part]);
const array: Build = (parts) => parts;
const map: Build = (parts) => new Map(pairs(parts));
const set: Build = (parts) => new Set(boxes(parts));
/** How a container is built, and how its stored form is. */
const containers: readonly (readonly [Build, Build])[] = [
  [array, array],
  [map, map],
  [set, set],
  [(parts) => new Proxy(parts, {}), array],
  [(parts) => Object.assign([...parts], { length: parts.length + 1 }), (parts) => [...parts, undefined]],
  [(parts) => foreign("(pairs) => new Map(pairs)", pairs(parts)), map],
  [(parts) => foreign("(items) => new Set(items)", boxes(parts)), set],
  [(parts) => new PrivateWithJson(parts), (content) => ({ content })],
  [(parts) => Object.assign(new Public(), { parts }), (parts) => ({ parts })],
];

function containing(parts: readonly Case[], build: Build, buildForm: Build): Case {
  const value = build(parts.map((part) => part.value));
  const forms = parts.map(({ form }) => form);
  return { value, form: forms.includes(refused) ? refused : buildForm(forms) };
}

function withFields(fields: readonly (readonly [string, Case])[]): Case {
  const build: Build = (parts) => Object.fromEntries(fields.map(([name], index) => [name, parts[index]]));
  const parts = fields.map(([, part]) => part);
  const object = containing(parts, build, build);
  return fields.every(([name]) => name !== "__proto__" && name.isWellFormed()) ? object : refusal(object.value);
}

export const anyValue = fc.letrec<{ value: Case }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    leaf,
    fc
      .tuple(fc.array(tie("value"), { maxLength: 3 }), fc.constantFrom(...containers))
      .map(([parts, builds]) => containing(parts, ...builds)),
    fc.uniqueArray(fc.tuple(text, tie("value")), { maxLength: 3, selector: ([name]) => name }).map(withFields),
  ),
})).value;

const limits = [
  0,
  -0,
  -1,
  0.5,
  1,
  2 ** 31 - 1,
  2 ** 31,
  maxTtlMs,
  maxTtlMs + 1,
  2 ** 53 - 1,
  2 ** 53,
  Infinity,
  Number.NaN,
];
const odd = [undefined, null, true, "", "5", "\ud800", 5n, Symbol("s"), [], [null], {}, Object.create(null), fail];

/** Something in the place of an argument or an option. */
export const anyOption: fc.Arbitrary<unknown> = fc.constantFrom<unknown>(...limits, ...odd.slice(0, -1), new Date(0));

export const anyKey = fc.oneof({ weight: 12, arbitrary: text }, { weight: 1, arbitrary: anyOption }).map((key) => ({
  key,
  isValid: typeof key === "string" && key !== "" && key.isWellFormed() && Buffer.byteLength(key) <= 1024,
}));

const accepted = fc.oneof(
  fc.constant(undefined),
  fc.record({ ttlMs: fc.oneof(fc.constant(maxTtlMs), fc.integer({ min: 1e8, max: maxTtlMs })) }),
  fc.constant({ timeoutMs: 2 ** 31 - 1 }),
);
const rejected = fc.oneof(
  fc.record({ ttlMs: fc.constantFrom<unknown>(0, 0.5, maxTtlMs + 1, Infinity, ...odd.slice(1)) }),
  fc.record({ timeoutMs: fc.constantFrom<unknown>(0, 2 ** 31, Number.NaN, ...odd.slice(1)) }),
);

export const anyWriteOptions = fc.oneof(
  {
    weight: 6,
    arbitrary: accepted.map((options): { options: unknown; isValid: boolean } => ({ options, isValid: true })),
  },
  { weight: 1, arbitrary: rejected.map((options) => ({ options, isValid: false })) },
);
