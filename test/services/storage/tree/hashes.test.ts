/** A tree's hashes are ranges of 16 bytes in larger buffers. */
import { expect, it } from "vitest";
import { hashAt, hashInto, isHashAt, isZero, Sum, zeroHash } from "#services/storage/tree/hashes";
import { flip } from "../trace.ts";

it("compares, copies and sums exactly the 16 bytes of a hash", () => {
  for (let at = 0; at < 20; at += 1) {
    const [bytes, isOutside] = [flip(Buffer.alloc(20), at), at < 2 || at >= 18];
    expect([isZero(bytes, 2), isHashAt(zeroHash, bytes, 2)]).toEqual([isOutside, isOutside]);
    const [sum, twice] = [new Sum(), Sum.from(hashAt(bytes, 2))];
    sum.add(bytes, 2);
    twice.addSum(sum);
    expect([[...sum.toBytes()], [...twice.toBytes()]]).toEqual(
      [1, 2].map((n) => [...bytes.subarray(2, 18)].map((byte) => n * byte)),
    );
    sum.subtract(bytes, 2);
    expect(sum.toBytes()).toEqual(zeroHash);
  }
  const target = Buffer.alloc(18);
  hashInto(Buffer.from("abc"), target, 1);
  expect(target.toString("hex")).toBe("00ba7816bf8f01cfea414140de5dae222300");
});
