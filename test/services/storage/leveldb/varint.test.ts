/** LevelDB's files store their numbers as varints. */
import { expect, it } from "vitest";
import { readVarint } from "#services/storage/leveldb/varint";
import { join, varint } from "./made-files.ts";

it("reads a varint within its limit, of at most eight bytes and 53 bits", () => {
  for (const value of [0, 127, 128, 16_384, Number.MAX_SAFE_INTEGER]) {
    const bytes = join([255], varint(value));
    expect(readVarint(bytes, 1, bytes.length)).toEqual({ value, end: bytes.length });
    expect(readVarint(bytes, 1, bytes.length - 1)).toBeUndefined();
  }
  for (const bytes of [join(varint(2 ** 53)), join(Buffer.alloc(8, 128), [0])])
    expect(readVarint(bytes, 0, bytes.length)).toBeUndefined();
});
