// @module-tag slow
/** The encoding of values, and the rejection of malformed ones. */
import fc from "fast-check";
import { runInNewContext } from "node:vm";
import { addExtension, Packr } from "msgpackr";
import { describe, expect, test } from "vitest";
import { decodeValue, encodeValue } from "#services/rpc/values/values";

const limit = 512 * 1024;
const roundTrip = (value: unknown): unknown => decodeValue(encodeValue(value, limit), "k");

const marked = `\ufeff${"x".repeat(70)}`;

class Price {
  readonly currency = "EUR";
  readonly #cents = 250;
  get cents(): number {
    return this.#cents;
  }
}
class PriceWithJson extends Price {
  toJSON(): unknown {
    return { cents: this.cents, currency: this.currency };
  }
}

function nested(depth: number, innermost: unknown = 1): unknown {
  let value = innermost;
  for (let level = 0; level < depth; level += 1) value = [value];
  return value;
}

describe("values come back as they were", () => {
  const values: readonly [string, unknown][] = [
    ["null", null],
    ["numbers", [0, 1.5, -1, 2 ** 40, Number.MAX_SAFE_INTEGER, Number.NaN, Number.POSITIVE_INFINITY]],
    ["bigints", [1n, 2n ** 63n, -(2n ** 200n)]],
    ["strings", ["", "ü€😀", "x".repeat(70_000)]],
    ["objects", { a: 1, b: { c: undefined }, constructor: "x", hasOwnProperty: "y", "1": 2 }],
    [
      "maps apart from objects",
      new Map<unknown, unknown>([
        ["a", { x: 1 }],
        [{ y: 2 }, new Map([[1, new Set([new Map()])]])],
      ]),
    ],
    ["sets", new Set<unknown>([1, "a", new Set([null])])],
    ["dates", [new Date(0), new Date(1_234_567_890_123), new Date(-5)]],
    ["buffers", Buffer.from("abc")],
    ["typed arrays", [new Uint8Array([1, 2]), new Float64Array([0.5]), new BigInt64Array([-1n]), new ArrayBuffer(3)]],
    ["the deepest nesting", nested(99)],
    ["negative zero", [-0]],
    ["a leading U+FEFF", { [marked]: [marked, "\ufeff"] }],
    [
      "U+FEFF at each size of a string's head, and bytes that look like it",
      [61, 62, 252, 253, 65_532, 65_533].map((length) => {
        const text = `\ufeff${"x".repeat(length)}`;
        return new Map([[text, new Set([`\ufeff${text}`, Buffer.from(text)])]]);
      }),
    ],
    ["buffers at each size of their head", [0, 255, 256, 65_535, 65_536].map((length) => Buffer.alloc(length, 7))],
    ["empty and tiny typed arrays", [0, 1, 3, 7, 15].map((length) => new Int8Array(length))],
    ["strings whose head grows", [15, 16, 127, 128, 32_767, 32_768].map((length) => "é".repeat(length))],
    ["extreme dates", [new Date(8.64e15), new Date(-8.64e15 + 1), new Date(2 ** 32 * 1000), new Date(Number.NaN)]],
    ["the longest bigints", [2n ** 8191n - 1n, -(2n ** 8191n), 2n ** 64n, -(2n ** 63n) - 1n]],
    ["more than 65,535 fields", Object.fromEntries(Array.from({ length: 65_536 }, (_, n) => [n, 0]))],
  ];
  test.each(values)("%s", (_name, value) => expect(roundTrip(value)).toStrictEqual(value));

  test("any JSON", () => {
    fc.assert(
      fc.property(fc.json(), (text) => {
        const value: unknown = JSON.parse(JSON.stringify(JSON.parse(text)));
        // Property names that objects treat specially, and lone surrogates, are refused by tests of their own.
        if (JSON.stringify(value).includes("__proto__") || /\p{Surrogate}/u.test(deepText(value))) return;
        expect(roundTrip(value)).toEqual(value);
      }),
    );
  });

  const classWith = (body: string): unknown => runInNewContext(`const _x = new WeakMap(); new (class A { ${body} })`);
  const converted: readonly [string, unknown, unknown][] = [
    ["a URL", new URL("https://shop.invalid/a"), "https://shop.invalid/a"],
    ["inherited private fields", new PriceWithJson(), { cents: 250, currency: "EUR" }],
    ["compiled private fields", classWith("a = 1; constructor() { _x.set(this, 2) } toJSON() { return 2 }"), 2],
    ["private methods and statics", classWith('a = "; #b;"; static #n = 0; #m() {} // ; #c;\n'), { a: "; #b;" }],
    ["an empty class", classWith("m() {}"), {}],
    ["no prototype", Object.assign(Object.create(null), { a: 1 }), { a: 1 }],
    ["holes", Object.assign([], { 1: 1 }), [undefined, 1]],
    ["a subclass of a typed array", new (class extends Int16Array {})([-2]), new Int16Array([-2])],
    ["proxies", new Proxy({ a: new Proxy([1], {}) }, {}), { a: [1] }],
    [
      "another realm",
      runInNewContext("[{}, new Date(5), new Map([[1, new Set([2])]]), new Int8Array([3]), new ArrayBuffer(1)]"),
      [{}, new Date(5), new Map([[1, new Set([2])]]), new Int8Array([3]), new ArrayBuffer(1)],
    ],
  ];
  test.each(converted)("in its stored form: %s", (_name, value, form) => expect(roundTrip(value)).toStrictEqual(form));

  test("a getter is read once, and may encode another value", () => {
    let reads = 0;
    const value = {
      before: "a",
      get now() {
        return (reads += 1) === 1 ? roundTrip({ inner: 1 }) : Symbol("changed");
      },
    };
    expect(roundTrip(value)).toEqual({ before: "a", now: { inner: 1 } });
  });

  test("a field may have the name of a read-only property of Object.prototype", async () => {
    // A second copy of the package replaces the extensions in the table that both share.
    const copy = "../../../../services/rpc/values/value-pack.ts?copy";
    await import(copy);
    const value = [{ valueOf: new Map([[{ a: 1 }, new Set([{ valueOf: marked }])]]) }];
    let result: unknown;
    Reflect.defineProperty(Object.prototype, "valueOf", { writable: false });
    try {
      result = roundTrip(value);
    } finally {
      Reflect.defineProperty(Object.prototype, "valueOf", { writable: true });
    }
    expect(result).toStrictEqual(value);
  });

  test("a toJSON method does not decide what is stored if the fields hold the content", () => {
    class Account {
      amount = 5;
      toJSON(): unknown {
        return "something else";
      }
    }
    expect(roundTrip(new Account())).toEqual({ amount: 5 });
  });

  test("the bytes are the value's own: a later change of the value or of the frame shows in neither", () => {
    const bytes = Buffer.from([1, 2, 3]);
    const encoded = encodeValue({ bytes }, limit);
    bytes[0] = 9;
    const decoded = decodeValue(encoded, "k") as { bytes: Uint8Array };
    encoded.fill(0);
    expect([...decoded.bytes]).toEqual([1, 2, 3]);
  });
});

function fail(): never {
  throw new Error("no");
}

describe("the format is that of 0.1.0", () => {
  const packr = new Packr({ useRecords: false, mapsAsObjects: true, moreTypes: true, copyBuffers: true });

  test("each reads what the other writes", () => {
    const kinds = {
      withBigInt: true,
      withDate: true,
      withSet: true,
      withTypedArray: true,
      stringUnit: "grapheme",
    } as const;
    const key = fc.string().filter((name) => name !== "__proto__");
    const anything = fc.anything({ ...kinds, key }).filter((value) => value !== undefined);
    fc.assert(
      fc.property(anything, (value) => {
        expect(packr.unpack(encodeValue(value, limit))).toStrictEqual(value);
        const older = packr.pack(value);
        expect(decodeValue(older, "k")).toStrictEqual(packr.unpack(older));
      }),
      { seed: 3, numRuns: 300 },
    );
  });

  test("extensions that the application registers with msgpackr change nothing", () => {
    class Point {
      x = 1;
    }
    addExtension({ Class: Point, type: 0x4d, write: () => "other", read: () => "other" });
    expect(roundTrip([new Point(), new Map([[1, 2]])])).toStrictEqual([{ x: 1 }, new Map([[1, 2]])]);
  });
});

function deepText(value: unknown): string {
  if (typeof value === "string") return value;
  if (typeof value !== "object" || value === null) return "";
  return Object.entries(value)
    .map(([name, item]) => name + deepText(item))
    .join(" ");
}

describe("what cannot be carried is refused, with its place", () => {
  const cycle: Record<string, unknown> = {};
  cycle["self"] = [cycle];
  let shared: unknown = ["x"];
  for (let level = 0; level < 90; level += 1) shared = [shared, shared];
  const refused: readonly [string, unknown, RegExp][] = [
    ["undefined", undefined, /undefined/],
    ["functions", { a: [() => 1] }, /value\.a\[0\] is a function/],
    ["symbols", Symbol("s"), /symbol/],
    ["cycles", cycle, /contains itself/],
    ["cycles through maps", ((map) => map.set("m", map))(new Map<string, unknown>()), /contains itself/],
    ["parts shared 2^90 times", shared, /bytes/],
    ["nesting beyond the limit", nested(101), /deeper/],
    ["half surrogate pairs", ["\ud800"], /surrogate/],
    ["half surrogate pairs in names", { "\udc00": 1 }, /surrogate/],
    ["a name __proto__", JSON.parse('{"a":{"__proto__":{"x":1}}}'), /value\.a has a field named/],
    ["promises", Promise.resolve(1), /await/],
    ["errors", new Error("x"), /name and message/],
    ["huge whole numbers", 2n ** 9000n, /whole number/],
    ["private fields without toJSON", { a: [new Price()] }, /value\.a\[0\] .* "Price" with private fields/],
    ["opaque built-in objects", { "a b": new Blob(["x"]) }, /value\["a b"\] cannot be stored/],
    ["iterators", new Map([["k", [1].values()]]), /value\.get\("k"\) cannot be stored/],
    ["inherited data alone", Object.create({ a: 1 }), /no content in enumerable fields/],
    ["errors of another realm", runInNewContext("new Error('x')"), /an Error/],
    ["regular expressions of another realm", runInNewContext("/x/"), /a RegExp/],
    ["boxed primitives", Object("text"), /boxed/],
    ["fields named by symbols", { a: 1, [Symbol("s")]: 2 }, /symbol/],
    ["named fields of arrays", Object.assign([1], { total: 2 }), /additional field "total"/],
    ["named fields of maps", Object.assign(new Map(), { total: 2 }), /additional field "total"/],
    ["keys that toJSON merges", new Set([new URL("a:b"), new URL("a:b")]), /makes equal/],
    ["a set too deep for its members", nested(98, new Set([1])), /deeper/],
    [
      "a getter that throws",
      Object.defineProperty({}, "a", { enumerable: true, get: fail }),
      /value\.a cannot be read: no/,
    ],
    ["a proxy that throws", { a: new Proxy({}, { ownKeys: fail }) }, /value\.a cannot be read: no/],
    ["too many bytes", Buffer.alloc(limit), /at most 524288/],
    ["too long a string", "x".repeat(limit), /at most 524288/],
  ];
  test.each(refused)("%s", (_name, value, message) => {
    expect(() => encodeValue(value, limit)).toThrowError(expect.objectContaining({ code: "INVALID_ARGUMENT" }));
    expect(() => encodeValue(value, limit)).toThrow(message);
  });
});

describe("hostile bytes end CORRUPT, and change nothing else", () => {
  const record = Buffer.from([0xd4, 0x72, 0x40, 0x91, 0xa1, 0x61, 0x01]);
  const hostile: readonly [string, Uint8Array][] = [
    ["nothing", new Uint8Array()],
    [
      "nested array headers that claim 4 billion items each",
      Buffer.concat(Array.from({ length: 8 }, () => Buffer.from([0xdd, 0xff, 0xff, 0xff, 0xff]))),
    ],
    ["depth", Buffer.alloc(5000, 0x91)],
    ["a map that claims more than there is", Buffer.from([0xdf, 0x7f, 0xff, 0xff, 0xff, 0xa1, 0x61])],
    [
      "__proto__ as a name",
      Buffer.concat([Buffer.from([0x81, 0xa9]), Buffer.from("__proto__"), Buffer.from([0x81, 0xa1, 0x78, 0x01])]),
    ],
    [
      "__proto__ as a long name",
      Buffer.concat([Buffer.from([0x81, 0xd9, 9]), Buffer.from("__proto__"), Buffer.from([1])]),
    ],
    ["a name that is no string", Buffer.from([0x81, 0x01, 0x01])],
    ["a record definition", record],
    ["a reference", Buffer.from([0xd6, 0x70, 0, 0, 0, 1])],
    ["bundled strings", Buffer.from([0xd6, 0x62, 0, 0, 0, 9])],
    ["a typed array of half elements", Buffer.from([0xc7, 4, 0x74, 8, 1, 2, 3])],
    ["an unknown typed array", Buffer.from([0xc7, 2, 0x74, 99, 1])],
    ["a set of no list", Buffer.from([0xd4, 0x73, 0, 0x05])],
    ["a map whose pairs are none", Buffer.from([0xd4, 0x4d, 0, 0x91, 0x05])],
    ["two values", Buffer.from([1, 2])],
    ["the byte that is never used", Buffer.from([0xc1])],
  ];
  test.each(hostile)("%s", (_name, bytes) => {
    expect(() => decodeValue(bytes, "alice")).toThrowError(
      expect.objectContaining({ code: "CORRUPT", message: expect.stringContaining('"alice"') }),
    );
  });

  test("random bytes give a value or CORRUPT", () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 64 }), (bytes) => {
        const code = codeOf(() => decodeValue(bytes, "k"));
        expect(["CORRUPT", "none"]).toContain(code);
      }),
      { numRuns: 3000, seed: 2 },
    );
    expect(({} as Record<string, unknown>)["x"]).toBeUndefined();
  });
});

function codeOf(run: () => unknown): unknown {
  try {
    run();
  } catch (error) {
    return (error as { code?: unknown }).code;
  }
  return "none";
}
