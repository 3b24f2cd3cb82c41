/** The loops for short texts and byte ranges must do what Node.js does: their results are on disks. */
import { crc32 } from "node:zlib";
import fc from "fast-check";
import { expect, it } from "vitest";
import { crcOfText } from "#services/runtime/crc";
import { copyBytes, crcOfBytes, viewOf, writeText } from "#services/storage/objects/bytes";

it("texts are summed and written as by Node.js", () => {
  const unit = fc.constantFrom("a", "\0", "\x7f", "\x80", "é", "😀", "\ud800");
  fc.assert(
    fc.property(fc.oneof(fc.string({ maxLength: 80, size: "max" }), fc.string({ unit })), (text) => {
      const target = Buffer.alloc(400);
      expect(target.subarray(3, 3 + writeText(target, text, 3))).toEqual(Buffer.from(text));
      expect(crcOfText(text)).toBe(crc32(text));
    }),
  );
});

it("byte ranges are summed and copied as by Node.js", () => {
  fc.assert(
    fc.property(
      fc.uint8Array({ minLength: 9, maxLength: 140, size: "max" }),
      fc.nat(5),
      fc.nat(2 ** 32 - 1),
      (all, start, before) => {
        const bytes = all.subarray(2);
        expect(crcOfBytes(bytes, start, before)).toBe(crc32(bytes.subarray(start), before));
        expect(crcOfBytes(bytes, start, before, bytes.length - 1)).toBe(crc32(bytes.subarray(start, -1), before));
        const target = new Uint8Array(bytes.length - start + 1);
        copyBytes(bytes, start, bytes.length - 1, target, 1);
        expect([...target]).toEqual([0, ...bytes.subarray(start, -1), 0]);
      },
    ),
  );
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
