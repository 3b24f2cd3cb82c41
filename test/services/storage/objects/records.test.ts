/** The bounds of an object's record and hash, the overlay and the cache. */
import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";
import { describe, expect, it } from "vitest";
import { copyBytes, viewOf } from "#services/storage/objects/bytes";
import { contentHash, hasContentHash, sameHash } from "#services/storage/objects/content-hash";
import { ObjectCache } from "#services/storage/objects/object-cache";
import {
  decodeObject,
  decodeVerified,
  inRecord,
  isIntactRecord,
  objectKeyOf,
  recordBytes,
  uncheckedPlaceIn,
  type ValuePlace,
  valueBytesIn,
  verifyObject,
  writeObject,
} from "#services/storage/objects/object-codec";
import { Overlay } from "#services/storage/objects/overlay";
import { makeBatch, makeObject } from "#test/support/suites/storage-parts";
import { flip } from "../trace.ts";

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

describe("a content hash", () => {
  it.each([
    ["漢".repeat(6000), "漢".repeat(6000), 1],
    ["漢".repeat(10_921), "", 0],
    ["k", "1.1", 32_768 - 13],
    ["k", "1.1", 32_768 - 12],
  ])("covers every byte around the size of its buffer (%#)", (name, version, length) => {
    const [header, value] = [Buffer.alloc(9, 1), Buffer.alloc(length, 7)];
    header.writeUInt32BE(Buffer.byteLength(name), 1);
    header.writeUInt32BE(Buffer.byteLength(version), 5);
    const digest = createHash("sha256").update(header).update(name).update(version).update(value).digest();
    expect([...contentHash(name, version, value)]).toEqual([digest[0]! | 1, ...digest.subarray(1, 16)]);
  });

  it("fails with any other bit or length", () => {
    const { version, value, hash } = object;
    const others = [Buffer.concat([hash], 17), hash.subarray(0, 15)];
    for (let bit = 0; bit < 128; bit += 1)
      others.push(hash.map((byte, at) => (at === bit >> 3 ? byte ^ (1 << (bit % 8)) : byte)));
    expect(others.filter((other) => hasContentHash("k", version, value, other) || sameHash(hash, other))).toEqual([]);
    expect([hasContentHash("k", version, value, hash), sameHash(hash, Buffer.from(hash))]).toEqual([true, true]);
  });
});

it("copies a range of any length between views, and nothing beside it", () => {
  const source = Uint8Array.from({ length: 100 }, (_, n) => n + 1).subarray(3);
  for (const length of [0, 1, 64, 65]) {
    const target = new Uint8Array(length + 4);
    copyBytes(source, 5, 5 + length, target, 2);
    expect([...target]).toEqual([0, 0, ...viewOf(source, 5, 5 + length), 0, 0]);
    expect(viewOf(source, 5, 5 + length)).toEqual(source.subarray(5, 5 + length));
  }
});

it("shows the newest pending write of a key until its commit is durable", () => {
  const [overlay, other] = [new Overlay(), makeObject("other", "1")];
  const objects: [string, typeof object][] = [object, other].map((one) => ["a", one]);
  const first = overlay.add(makeBatch({ objects, removed: [["a", "k"]] }));
  const second = overlay.add(makeBatch({ removed: [["a", "k"]] }));
  const seen = () => [overlay.get("a", "k"), overlay.get("a", "other")];
  expect([...seen(), overlay.get("b", "k")]).toEqual([null, other, undefined]);
  overlay.markDurable(second);
  overlay.markDurable(second);
  expect(seen()).toEqual([object, other]);
  overlay.markDurable(first);
  expect(seen()).toEqual([undefined, undefined]);
});

it("caches by ensemble and segment, and weighs key and value together", () => {
  const cache = new ObjectCache(16 * 4000);
  expect(cache.isEmpty).toBe(true);
  for (const ensemble of ["a", "b"]) cache.set(ensemble, 7, object);
  cache.delete("a", 7);
  cache.set("a", 8, makeObject("k".repeat(2000), "v".repeat(2001)));
  expect([cache.isEmpty, cache.has("a", 7), cache.has("a", 8), cache.has("b", 7)]).toEqual([false, false, false, true]);
});
