/** How the fields of a record become an entry, and back (docs/reference/FORMATS.md, `kv import`). */
import { describe, expect, it } from "vitest";
import { csvRow, unguarded } from "#services/transfer/csv-cells";
import { entryOf, fieldNamed, type Fields, layoutOf, recordOf } from "#services/transfer/records";
import { at, type SourceOptions, valueOfBytes } from "#services/transfer/source";
import { QuorateError } from "#common/errors";
import { listening } from "./sources.ts";

type Flags = Partial<SourceOptions> & { readonly isText?: boolean };

function read(fields: Fields, { isText = false, ...flags }: Flags = {}) {
  const { options, said } = listening(flags);
  return { ...entryOf(fields, layoutOf(Object.keys(fields), options), options, isText), said };
}

const cells = { isText: true };
const bytes = { base64: "AQ==" };

it.each<[Fields, Flags, unknown]>([
  [{ value: "1" }, {}, "1"],
  [{ value: "TRUE" }, {}, "TRUE"],
  [{ value: { $bigint: "1" } }, {}, { $bigint: "1" }],
  [{ value: { $bigint: "1" }, type: "tagged" }, {}, 1n],
  [{ value: { $undefined: null }, type: "tagged" }, {}, null],
  [{ value: "AQ==", Type: " Bytes " }, {}, Buffer.of(1)],
  [{ value: "AQ==", type: "text" }, {}, "AQ=="],
  [{ value: 1, type: "" }, {}, 1],
  [{ value: "AQ==" }, { type: "bytes" }, Buffer.of(1)],
  [{ value: "1" }, cells, "1"],
  [{ value: "1", type: "" }, cells, "1"],
  [{ value: "[1]", type: "json" }, cells, [1]],
  [{ value: "FALSE", type: "json" }, cells, false],
  [{ value: '{"$bigint":"1"}', type: "tagged" }, cells, 1n],
  [{ value: bytes }, {}, bytes],
  [{ value: [bytes, { a: bytes }, null, "x"], version: "1.1" }, {}, [Buffer.of(1), { a: Buffer.of(1) }, null, "x"]],
  [{ value: { ...bytes, b: 1 }, version: "1.1" }, {}, { ...bytes, b: 1 }],
  [{ value: JSON.stringify(bytes), type: "json", version: "1.1" }, cells, bytes],
  [{ value: 1, other: 2 }, { keyField: "key" }, { value: 1, other: 2 }],
  [
    { a: "1", b: "true" },
    { keyField: "key", type: "json", ...cells },
    { a: 1, b: true },
  ],
  [{ value: 1, v: "AQ==", type: "bytes", ttlMs: 5 }, { valueField: "v" }, "AQ=="],
  [{ value: 1, v: 2 }, { keyField: "key", valueField: "v" }, 2],
  [{ value: 1, "": 2 }, {}, 1],
])("the record %j with %j has the value %o", (fields, flags, value) => {
  expect(read({ key: "k", ...fields }, flags)).toEqual({ key: "k", value, said: [] });
});

it("--type overrides the field, and every field that is left out is named", () => {
  expect(read({ key: "k", value: "AQ==", type: "bytes", note: 1 }, { type: "text" })).toEqual({
    ...{ key: "k", value: "AQ==" },
    said: ['the field "type" is not imported', 'the field "note" is not imported'],
  });
});

it.each([null, "", 0, -1, "-1", "false", "FALSE"])("a field ttl with %j means no expiry", (ttl) => {
  expect(read({ key: "k", value: 1, ttl })).toEqual({ key: "k", value: 1, said: [] });
});

it.each<[Fields, number]>([
  [{ ttl: "60s" }, 60_000],
  [{ TTL: "1h30m" }, 5_400_000],
  [{ ttl_seconds: 60 }, 60_000],
  [{ ttlSeconds: "60" }, 60_000],
  [{ ttlSeconds: 1.1 }, 1100],
  [{ ttlSeconds: "5m" }, 300_000],
  [{ ttlMs: 62_227.4 }, 62_228],
])("the lifetime %j names its unit, and is %d ms", (fields, ttlMs) => {
  expect(read({ key: "k", value: 1, ...fields })).toEqual({ key: "k", value: 1, ttlMs, said: [] });
});

it("an integer is a key", () => {
  expect([7, 2n ** 70n].map((key) => read({ key, value: 1 }).key)).toEqual(["7", "1180591620717411303424"]);
});

it.each([
  [5, 5],
  [" 1500 ", 1500],
  ["1500.0", 1500],
  ["3.6E+06", 3_600_000],
  ["30s", 30_000],
  [" ", undefined],
  [null, undefined],
])("the expiry %j is %j ms", (field, ttlMs) => {
  for (const name of ["ttlMs", "TTL_MS", "expiresInMs"])
    expect(read({ key: "k", value: 1, [name]: field })).toEqual({ key: "k", value: 1, ttlMs, said: [] });
});

it.each<[Fields, Flags, string]>([
  [{ key: 1.5, value: 1 }, {}, "the key must be a string or an integer"],
  [{ key: null, value: 1 }, {}, "the key must be a string or an integer"],
  [{ id: "k", value: 1 }, {}, 'there is no field "key": name another one with --key-field'],
  [{ key: "k", valeu: 1 }, {}, 'there is no field "value"; did you mean "valeu"?'],
  [{ key: "k", value: 1 }, { valueField: "payload" }, 'no field "payload": name another one with --value-field'],
  [{ key: "k", value: "1", type: "int" }, {}, 'the type "int" is none of'],
  [{ key: "k", value: 1, type: "text" }, {}, "must be a string"],
  [{ key: "k", value: "no!", type: "bytes" }, {}, "must be base64"],
  [{ key: "k", value: "a", type: "json" }, cells, "the value is not JSON"],
  [{ key: "k", value: 1, ttlMs: "soon" }, {}, "the expiry must be"],
  [{ key: "k", value: 1, ttlMs: "3.000" }, {}, 'not "3.000"'],
  [{ key: "k", value: 1, ttlMs: "1M" }, {}, "the expiry must be"],
  [{ key: "k", value: 1, ttl: 60 }, {}, "rename the field to ttlSeconds or ttlMs"],
  [{ key: "k", value: "1", TTL: "60" }, cells, "rename the field to ttlSeconds or ttlMs"],
  [{ key: "k", value: 1, expires: 60 }, {}, 'pass --value-field "value"'],
  [{ key: "k", value: 1, type: "json", expires: 60 }, {}, "remove the field"],
  [{ key: "k", value: "1", "Expires at": "2027-01-01" }, cells, '"Expires at" looks like an expiry'],
  [{ key: "k", value: 1, ttlMs: null, session_ttl: 5 }, {}, '"session_ttl" looks like an expiry'],
  [{ key: "k", value: 1, ttlMs: null, expired: 1 }, {}, "remove the field"],
  [{ key: "k", value: 1, ttlMs: true }, {}, "the expiry must be"],
])("the record %j with %j is refused: %s", (fields, flags, cause) => {
  expect(() => read(fields, flags)).toThrow(cause);
});

it("a field with the exact name wins over one that is spelled alike", () => {
  expect(["key", "KEY", "id"].map((name) => fieldNamed(["x", "Key", "key"], name))).toEqual(["key", "Key", undefined]);
});

it.each<[object, object]>([
  [{ value: { a: 1 } }, { value: { a: 1 } }],
  [{ value: Buffer.of(1) }, { value: "AQ==", type: "bytes" }],
  [
    { value: 1n, expiresInMs: 7.1 },
    { value: { $bigint: "1" }, type: "tagged", ttlMs: 8 },
  ],
  [
    { value: 1, expiresInMs: 0 },
    { value: 1, ttlMs: 1 },
  ],
])("the entry %o is exported as %j", (entry, record) => {
  expect(recordOf({ key: "k", version: "1.1", value: null, ...entry })).toStrictEqual({ key: "k", ...record });
});

describe("a cell of an exported CSV file", () => {
  it.each([
    ["plain", "plain"],
    ["-1.5", "-1.5"],
    ["-1+1", "'-1+1"],
    ["'a", "''a"],
    ["a;b", '"a;b"'],
    ["a ", '"a "'],
    ["a\nb", String.raw`"'""a\nb"""`],
  ])("with %j is %s", (text, cell) => {
    expect(csvRow([text, "x"])).toBe(`${cell},x\r\n`);
  });

  it("loses only an apostrophe that an export has added", () => {
    expect(["'=1", "''a", String.raw`'"a\nb"`].map(unguarded)).toEqual(["=1", "'a", "a\nb"]);
    for (const cell of ["a=1", "'tis", "'1", "'\"open", 'x"a"']) expect(unguarded(cell)).toBe(cell);
  });
});

it("the bytes of another store are text if they can be, unless a type is given", () => {
  const [text, binary] = [Buffer.from("[1]"), Buffer.of(255)];
  const types = [undefined, "text", "json", "bytes"] as const;
  expect(types.map((type) => valueOfBytes(text, type))).toEqual(["[1]", "[1]", [1], text]);
  expect([valueOfBytes(binary, undefined), valueOfBytes(binary, "bytes")]).toEqual([binary, binary]);
  for (const type of ["text", "json"] as const) expect(() => valueOfBytes(binary, type)).toThrow("is not UTF-8");
});

it("only a fault of the input gets its place", () => {
  const failing = (error: Error) => () =>
    at("f", "line 2", () => {
      throw error;
    });
  expect(failing(new QuorateError("INVALID_ARGUMENT", "wrong"))).toThrow("f, line 2: wrong");
  expect(failing(new RangeError("stack"))).toThrow("f, line 2: the value is too long or nested too deeply");
  for (const error of [new QuorateError("CORRUPT", "other"), new Error("other")])
    expect(failing(error)).toThrow(/^other$/);
});

it.each([
  ["00.123456", 1],
  ["00.123000001", 1],
  ["00.123000", 0],
])("a date with the seconds %s is imported with %i warnings", (seconds, count) => {
  const { value, said } = read({ key: "k", type: "tagged", value: [{ $date: `2026-03-01T00:00:${seconds}` }] });
  expect(value).toEqual([new Date("2026-03-01T00:00:00.123Z")]);
  expect(said).toEqual(Array(count).fill(expect.stringContaining("below a millisecond")));
});
