/** Any data of a user's program can be shown: nothing throws, none of its code runs, and what comes out is small. */
import fc from "fast-check";
import { expect, it } from "vitest";
import type { Json } from "#protocol/trace";
import { isChanged, partsOf } from "#visualizer/application/cuts";
import { PlainReader, toPlain } from "#visualizer/application/plain-data";
import { differences } from "#visualizer/history/difference";

const read = (value: unknown) => new PlainReader(() => 0).read(value);

it("anything becomes plain, bounded data", () => {
  fc.assert(
    fc.property(
      fc.anything({ withBigInt: true, withDate: true, withMap: true, withSet: true, withTypedArray: true }),
      (value) => {
        const plain = read({ value });
        expect(JSON.parse(JSON.stringify(plain))).toEqual(plain);
      },
    ),
    { examples: [[-0]] },
  );
});

it("none of the program's code runs", () => {
  const refuse = (): never => {
    throw new Error("this is the program's own code");
  };
  const { proxy: revoked, revoke } = Proxy.revocable({}, {});
  revoke();
  const strange = {
    get thrown() {
      return refuse();
    },
    proxy: new Proxy({}, { get: refuse, ownKeys: refuse, getPrototypeOf: refuse, has: refuse }),
    revoked,
    json: { toJSON: refuse, toString: refuse },
    date: Object.assign(new Date(0), { getTime: refuse }),
    error: Object.defineProperty(new Error("x"), "message", { get: refuse }),
    map: new Map<unknown, unknown>([[{ toString: refuse }, 1]]),
    call: Object.defineProperty(refuse, "name", { get: refuse }),
  };
  const plain = read(strange);
  expect(plain).toMatchObject({
    thrown: "(getter)",
    proxy: "(proxy)",
    revoked: "(proxy)",
    date: "1970-01-01T00:00:00.000Z",
  });
  expect(read(revoked)).toEqual({ value: "(proxy)" });
});

it("a megabyte of bytes is a number, and of many objects the first ones are shown", () => {
  expect(read({ buffer: Buffer.alloc(1_000_000) })).toEqual({ buffer: "(1000000 bytes)" });
  const rows = Array.from({ length: 20_000 }, (_, n) => ({
    n,
    name: `row ${n}`,
    tags: ["a", "b"],
    more: { deep: { n } },
  }));
  const wide = Object.fromEntries(rows.map((row) => [`k${row.n}`, row]));
  for (const value of [{ rows }, wide, { rows: new Set(rows) }]) {
    const text = JSON.stringify(read(value));
    expect(text.length).toBeLessThan(40_000);
    expect(text).toContain("row 0");
  }
});

it("what takes long is cut short, and then read less often", () => {
  let ms = 0;
  const reader = new PlainReader(() => (ms += 0.1));
  const rows = Array.from({ length: 50 }, () => Array.from({ length: 50 }, () => 1));
  const texts = Array.from({ length: 100 }, () => JSON.stringify(reader.read({ rows })));
  expect(texts[0]).toMatch(/^\{"rows":\[\[1,1,.*"… \d+ more"/);
  expect(texts.at(-1)).toContain("left out");
  ms += 2000;
  expect(JSON.stringify(reader.read({ rows }))).toBe(texts[0]);
});

it("a small context is whole although the process was paused while it was read", () => {
  let nowMs = 0;
  const context = { seen: 0, user: { name: "ada", roles: ["admin"] } };
  expect(new PlainReader(() => (nowMs += 20)).read(context)).toEqual(context);
});

const names = fc.stringMatching(/^[a-z]{1,8}$/);
const small = fc
  .jsonValue({ maxDepth: 3 })
  .map((value) => JSON.stringify(value))
  .filter((text) => text.length < 60 && !text.includes("__proto__"))
  .map((text) => JSON.parse(text) as Json);
const range = <T>(length: number, make: (n: number) => T): T[] => Array.from({ length }, (_, n) => make(n));
const table = (size: number, value: unknown) => Object.fromEntries(range(size, (n) => [`k${n}`, value]));
const large = fc.tuple(fc.integer({ min: 30, max: 300 }), fc.nat(4)).map(([size, shape]) => {
  const text = "word ".repeat(size);
  const shapes = [
    () => text,
    () => range(size, (id) => ({ id, text })),
    () => table(size, text),
    () => table(size, table(size, 1)),
    () => range(size, () => range(size, (n) => n)),
  ];
  return shapes[shape]!() as Json;
});
const field = fc.oneof(
  small.map((value) => ({ value, isSmall: true })),
  large.map((value) => ({ value, isSmall: false })),
);
const contexts = fc.dictionary(names, field, { maxKeys: 25, size: "max", noNullPrototype: true }).map((fields) => ({
  context: Object.fromEntries(Object.entries(fields).map(([name, { value }]) => [name, value])),
  smallNames: Object.keys(fields).filter((name) => fields[name]?.isSmall),
}));

/** Converts a value until the given number of looks at the clock. */
function cutAfter(value: unknown, looks: number): Json {
  let left = looks;
  return toPlain(value, () => (left -= 1) < 0);
}

it("every small field is whole, whatever its neighbours hold, also one level down", () => {
  fc.assert(
    fc.property(contexts, large, ({ context, smallNames }, first) => {
      for (const plain of [read(context), read({ first, context })["context"] as Record<string, Json>])
        for (const name of smallNames) expect(plain[name]).toEqual(context[name]);
    }),
    { numRuns: 40 },
  );
});

it("a form of 200 small fields is whole, and of a further field only the count is left", () => {
  expect(read(table(200, "some text"))).toEqual(table(200, "some text"));
  expect(read(table(201, "some text"))).toEqual({ ...table(200, "some text"), "…": "1 more" });
});

it("whatever is cut states its true size", () => {
  const faultsIn = (plain: Json, value: unknown): unknown[] => {
    const parts = partsOf(plain);
    if (parts === undefined)
      return plain === value || (plain as string).endsWith(`… (${String(value).length} characters)`) ? [] : [plain];
    if (parts.fields.size + parts.missing !== Object.keys(value as object).length) return [plain];
    return [...parts.fields].flatMap(([name, part]) => faultsIn(part, Reflect.get(value as object, name)));
  };
  const deep = range(9, () => 0).reduce<Json>((inner) => ({ inner, n: 1 }), 1);
  fc.assert(
    fc.property(contexts, fc.nat(2000), ({ context }, looks) => {
      expect(faultsIn(cutAfter({ deep, ...context }, looks), { deep, ...context })).toEqual([]);
    }),
    { numRuns: 40 },
  );
});

it("a cut is no change, wherever it falls, and hides no change of a small field", () => {
  fc.assert(
    fc.property(contexts, fc.nat(2000), large, ({ context }, looks, other) => {
      const before = read({ ...context, "the step": 1 });
      const after = read({ "a new field": other, ...context, "the step": 2 });
      expect(isChanged(toPlain(context), cutAfter(context, looks))).toBe(false);
      expect(differences(before, after).map(({ path }) => path)).toEqual(["the step", "a new field"]);
    }),
    { numRuns: 40 },
  );
});

it("a list or a text that grows beyond its cut has changed", () => {
  expect(isChanged(toPlain(range(120, String)), toPlain(range(121, String)))).toBe(true);
  expect(isChanged(toPlain("x".repeat(900)), toPlain("x".repeat(901)))).toBe(true);
});

it("the cuts of earlier observers are no changes", () => {
  const whole = { rows: [{ id: 1 }, { id: 2 }], user: { name: "Ada" }, tags: ["a"], n: 1 };
  expect(isChanged(whole, { rows: [{ id: 1 }, "…"], user: "{…}", tags: "[1 items]", n: "…" })).toBe(false);
  expect(isChanged({ "…": "left out: to read it each time takes too long" }, whole)).toBe(false);
});

it("React elements and cycles are named", () => {
  const element = (kind: string, type: unknown) => ({ $$typeof: Symbol.for(kind), type, props: {}, owner: {} });
  const Row = (): null => null;
  const context: Record<string, unknown> = {
    tag: element("react.element", "div"),
    row: element("react.transitional.element", Row),
    memo: element("react.transitional.element", { type: { render: Row } }),
  };
  context["self"] = context;
  expect(read(context)).toEqual({
    tag: "(React <div>)",
    row: "(React <Row>)",
    memo: "(React <Row>)",
    self: "(circular)",
  });
});
