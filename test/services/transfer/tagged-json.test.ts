/** The tagged JSON of `kv export` is a file format: each value has one form, and a malformed tag is refused. */
import { expect, it } from "vitest";
import { fromBase64, fromTagged, isPlainJson, isRecord, toTagged } from "#services/transfer/tagged-json";

it.each<[unknown, unknown]>([
  [undefined, { $undefined: null }],
  [-12n, { $bigint: "-12" }],
  [-0, { $number: "-0" }],
  [Number.NaN, { $number: "NaN" }],
  [-Infinity, { $number: "-Infinity" }],
  [2 ** 53, { $number: "9007199254740992" }],
  [new Date(1), { $date: "1970-01-01T00:00:00.001Z" }],
  [new Date(Number.NaN), { $date: null }],
  [new Map([[1n, [null]]]), { $map: [[{ $bigint: "1" }, [null]]] }],
  [new Map(), { $map: [] }],
  [new Set([1n, "a"]), { $set: [{ $bigint: "1" }, "a"] }],
  [Uint8Array.of(1, 2).buffer, { $ArrayBuffer: "AQI=" }],
  [Buffer.of(0, 1, 2).subarray(1), { $bytes: "AQI=" }],
  [Uint8Array.of(1, 2), { $Uint8Array: "AQI=" }],
  [Int16Array.of(513), { $Int16Array: "AQI=" }],
  [new DataView(Uint8Array.of(1, 2, 3).buffer), { $DataView: "AQID" }],
  [
    [1, 1n],
    [1, { $bigint: "1" }],
  ],
  [{ a: 1n }, { a: { $bigint: "1" } }],
  [{ $date: 1n }, { $object: { $date: { $bigint: "1" } } }],
  [
    { $a: 1, b: 1n },
    { $a: 1, b: { $bigint: "1" } },
  ],
])("%o is no plain JSON, and is tagged as %j", (value, tagged) => {
  expect(isPlainJson(value)).toBe(false);
  expect(toTagged(value)).toStrictEqual(tagged);
  expect(fromTagged(tagged, expect.fail)).toStrictEqual(value);
});

it.each([[null], [""], [false], [0], [-1.5], [2 ** 53 - 1], [1e21], [[]], [{}], [{ a: [1, { b: "c" }] }]])(
  "%j is plain JSON, and needs no tag",
  (value) => {
    expect([isPlainJson(value), toTagged(value), fromTagged(value, expect.fail)]).toStrictEqual([true, value, value]);
  },
);

it.each<object>([
  ...[{ $when: "AA==" }, { $when: null }, { $when: {} }, { $when: [] }, { $when: "1" }],
  ...[{ $bigint: "1.5" }, { $bigint: "" }, { $bigint: 1 }, { $number: "1x" }, { $number: "" }, { $number: 1 }],
  ...[{ $date: 1 }, { $object: [] }, { $object: null }, { $set: {} }, { $set: "ab" }],
  ...[{ $map: {} }, { $map: [[1, 2], [3]] }, { $map: [[1, 2, 3]] }, { $map: ["ab"] }],
  ...[{ $bytes: "no!" }, { $ArrayBuffer: "no!" }, { $Uint8Array: "no!" }, { $Int16Array: "AQID" }],
])("%j is refused", (json) => {
  const message = `the tag "${Object.keys(json)[0]}" is unknown, or its content is malformed`;
  expect(() => fromTagged([json], expect.fail)).toThrow(expect.objectContaining({ code: "INVALID_ARGUMENT", message }));
});

it("base64 may lack its padding, but nothing in it is skipped", () => {
  expect(["", "AQ", "AQ==", "AQI"].map(fromBase64)).toEqual([[], [1], [1], [1, 2]].map((bytes) => Buffer.from(bytes)));
  for (const text of ["A", "A Q==", "AQ==AQ==", "AR==", 1, null]) expect(fromBase64(text)).toBeUndefined();
});

it("only a plain object is a record", () => {
  expect([{}, [], null, undefined, "a", new Date()].filter(isRecord)).toEqual([{}]);
});
