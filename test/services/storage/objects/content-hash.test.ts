/** An object's hash depends on its key, its version and its value. */
import { createHash } from "node:crypto";
import { describe, expect, it } from "vitest";
import { contentHash, hasContentHash, isTombstoneHash, sameHash } from "#services/storage/objects/content-hash";
import { makeObject } from "#test/support/suites/storage-parts";

describe("contentHash", () => {
  it("is SHA-256 over the lengths and the three fields, cut to 16 bytes", () => {
    const bytes = Buffer.concat([
      Buffer.from([1, 0, 0, 0, 2, 0, 0, 0, 1]),
      Buffer.from("é"),
      Buffer.from("v"),
      Buffer.from([7, 8]),
    ]);
    const expected = createHash("sha256").update(bytes).digest().subarray(0, 16);
    // The lowest bit of the first byte tells a value from a tombstone.
    expected[0] = (expected[0] ?? 0) | 1;
    expect(Buffer.from(contentHash("é", "v", Uint8Array.of(7, 8)))).toEqual(expected);
  });

  it("tells apart every two of key, version and value, however they are cut", () => {
    const seen = new Map<string, string>();
    for (const text of ["", "a", "ab", "abc"]) {
      for (let first = 0; first <= text.length; first++) {
        for (let second = first; second <= text.length; second++) {
          const [key, version, value] = [text.slice(0, first), text.slice(first, second), text.slice(second)];
          for (const bytes of [Buffer.from(value), null]) {
            if (bytes === null && value !== "") continue;
            const name = `${key}|${version}|${bytes === null ? "tombstone" : value}`;
            const hash = Buffer.from(contentHash(key, version, bytes)).toString("hex");
            expect(seen.get(hash)).toBeUndefined();
            seen.set(hash, name);
          }
        }
      }
    }
    expect(seen.size).toBeGreaterThan(15);
  });

  it("tells tombstones from values, the empty one too", () => {
    expect(isTombstoneHash(contentHash("k", "v", null))).toBe(true);
    expect(isTombstoneHash(contentHash("k", "v", new Uint8Array(0)))).toBe(false);
  });

  it("hashes values longer than its buffer alike", () => {
    for (const length of [8000, 8191, 8192, 8193, 100_000]) {
      const value = Buffer.alloc(length, 7);
      const header = Buffer.alloc(9);
      header[0] = 1;
      header.writeUInt32BE(1, 1);
      header.writeUInt32BE(1, 5);
      const expected = createHash("sha256")
        .update(Buffer.concat([header, Buffer.from("kv"), value]))
        .digest();
      expected[0] = (expected[0] ?? 0) | 1;
      expect(Buffer.from(contentHash("k", "v", value))).toEqual(expected.subarray(0, 16));
    }
  });
});

const object = makeObject("k", "value", 3, 4);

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
