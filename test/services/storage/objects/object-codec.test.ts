/** An object's record is read back as it was written, and a damaged one is refused. Source: PROTOCOL P10. */
import { crc32 } from "node:zlib";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { rangeOf } from "#services/storage/database/database";
import { contentHash } from "#services/storage/objects/content-hash";
import {
  decodeObject,
  decodeVerified,
  inRecord,
  isIntactRecord,
  objectKeyOf,
  objectPrefix,
  recordBytes,
  uncheckedPlaceIn,
  valueBytesIn,
  type ValuePlace,
  verifyObject,
  writeObject,
} from "#services/storage/objects/object-codec";
import { encodeObject } from "#test/support/stored";
import { makeObject } from "#test/support/suites/storage-parts";
import { flip } from "../trace.ts";

describe("object records", () => {
  const object = makeObject("key", "value", 2 ** 52, 2 ** 53 - 1);
  const name = objectKeyOf("demo", "key");

  it("come back as they were", () => {
    for (const written of [object, makeObject("key", null), makeObject("key", "")]) {
      const decoded = decodeObject("demo", "key", encodeObject(name, written));
      expect(decoded.ok && contentHash("key", decoded.value.version, decoded.value.value)).toEqual(written.hash);
      expect(decoded.ok && decoded.value.ballot).toEqual(written.ballot);
    }
  });

  it("fail with any bit flipped, cut at any length, or under any other key", () => {
    const record = encodeObject(name, object);
    for (let bit = 0; bit < record.length * 8; bit++) {
      const flipped = Buffer.from(record);
      flipped[bit >> 3] = (flipped[bit >> 3] ?? 0) ^ (1 << (bit & 7));
      expect(decodeObject("demo", "key", flipped).ok).toBe(false);
    }
    for (let length = 0; length < record.length; length++)
      expect(decodeObject("demo", "key", record.subarray(0, length)).ok).toBe(false);
    for (const [ensemble, key] of [
      ["demo", "kex"],
      ["demp", "key"],
      ["d", "emokey"],
    ] as const)
      expect(decodeObject(ensemble, key, record).ok).toBe(false);
    expect(decodeObject("demo", "key", Buffer.alloc(record.length)).ok).toBe(false);
  });

  it("lie within the range of their ensemble and of no other", () => {
    const ensembles = fc.stringMatching(/^[A-Za-z0-9][A-Za-z0-9_-]{0,4}$/);
    fc.assert(
      fc.property(ensembles, ensembles, fc.string({ unit: "grapheme" }), (ensemble, other, key) => {
        const { gte, lt } = rangeOf(objectPrefix(other));
        const bytes = objectKeyOf(ensemble, key);
        expect(bytes.compare(gte) >= 0 && bytes.compare(lt) < 0).toBe(ensemble === other);
      }),
    );
  });
});

const key = objectKeyOf("a", "k");
const place = { file: 1, offset: 2, length: 5 };
const object = makeObject("k", "value", 3, 4);
const encode = (one = object, at?: ValuePlace) => writeObject(Buffer.alloc(recordBytes(one, !!at)), key, one, at);
const whatOf = (result: object) => ("what" in result ? result.what : "ok");

/** Gives a changed record a valid checksum. */
function sealed(record: Buffer): Buffer {
  record.writeUInt32BE(crc32(record.subarray(5), crc32(key)), 1);
  return record;
}

describe("a record", () => {
  it("may be as short as its header", () => {
    const empty = makeObject("k", "", 1, 1, "");
    const record = encode(empty);
    expect([whatOf(verifyObject("a", empty, record)), valueBytesIn(record)]).toEqual(["ok", 0]);
    expect([isIntactRecord("a", "k", record), uncheckedPlaceIn(encode(empty, place))]).toEqual([true, place]);
    const cut = record.subarray(0, -1);
    expect(isIntactRecord("a", "k", sealed(Buffer.from(cut)))).toBe(false);
    expect(whatOf(decodeObject("a", "k", cut))).toContain("too short");
    expect(uncheckedPlaceIn(encode(empty, place).subarray(0, -1))).toBeUndefined();
  });

  it("tells the length of its value without a check", () => {
    const records = [encode(), encode(object, place), encode(makeObject("k", null))];
    expect(records.map(valueBytesIn)).toEqual([5, 5, 0]);
    expect(uncheckedPlaceIn(encode(makeObject("k", "longer than a place")))).toBeUndefined();
  });

  it.each<[string, Buffer | undefined]>([
    ["missing from the store", undefined],
    ["no known format", flip(encode(), 0)],
    ["fails its checksum", flip(encode(), -1)],
    ["malformed", sealed(encode().fill(3, 5, 6))],
    ["malformed", sealed(encode().fill(9, 39, 40))],
    ["missing from the log", encode(object, place)],
    ["does not have its hash", sealed(flip(encode(), -1))],
    ["not the one that the tree names", encode({ ...object, ballot: { epoch: 3, seq: 5 } })],
    ["not the one that the tree names", encode(makeObject("k", "other", 3, 4))],
  ])("is damaged with the reason %j", (what, record) => {
    expect(verifyObject("a", object, record)).toEqual({ kind: "damaged", what: expect.stringContaining(what) });
  });

  it("refers to a large value, which is verified like any other", () => {
    const record = encode(object, place);
    expect(uncheckedPlaceIn(record)).toEqual(place);
    expect(whatOf(decodeVerified("a", "k", record, () => Buffer.from("value")))).toBe("ok");
    expect(whatOf(decodeVerified("a", "k", record, () => Buffer.from("other")))).toContain("its hash");
  });

  it("lends its bytes to an object", () => {
    for (const one of [object, makeObject("k", null)]) {
      const [value, hash] = [one.value && Buffer.from(one.value), Buffer.from(one.hash)];
      expect(inRecord(one, encode(one))).toEqual({ ...one, value, hash });
    }
  });
});
