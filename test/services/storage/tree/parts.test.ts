/** The hashes, pages and caches below a tree, at their bounds. */
import { expect, it } from "vitest";
import { hashAt, hashInto, isHashAt, isZero, Sum, zeroHash } from "#services/storage/tree/hashes";
import { InnerPages } from "#services/storage/tree/inner-pages";
import { LruCache } from "#services/storage/tree/lru-cache";
import { pageNumber } from "#services/storage/tree/shape";
import { flip, times } from "../trace.ts";

it("numbers the pages of all levels without a gap", () => {
  const numbers = times(5, (level) => [pageNumber(level, 0), pageNumber(level, 16 ** level - 1)]);
  expect(numbers.join(" ")).toBe("0,0 1,16 17,272 273,4368 4369,69904");
});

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

it("sends only the children that a page has", () => {
  const page = Buffer.alloc(256).fill(1, 0, 16).fill(2, 240);
  const pages = new InnerPages((index, target) =>
    page.forEach((byte, at) => target.setUint8(at, index === 7 ? byte : 0)),
  );
  expect([...pages.read(4, 7)]).toEqual([128, 1, ...page.subarray(0, 16), ...page.subarray(240)]);
  expect([pages.read(4, 8).length, pages.read(0, 0).length]).toEqual([0, 0]);
});

it("refreshes a limited number of pages at a time, to the same top hash, and frees empty pages", () => {
  let byte = 1;
  const [atOnce, inSteps] = times(
    2,
    () => new InnerPages((_, target) => times(256, (at) => target.setUint8(at, byte))),
  );
  const touchAll = (pages: InnerPages) => times(10, (n) => pages.touch(n * 6000));
  [atOnce!, inSteps!].forEach(touchAll);
  expect(times(3, () => (inSteps!.refresh(4), inSteps!.stalePages))).toEqual([6, 2, 0]);
  expect([inSteps!.topHash(), inSteps!.allocatedBytes > 0]).toEqual([atOnce!.topHash(), true]);
  byte = 0;
  touchAll(inSteps!);
  expect([inSteps!.topHash(), inSteps!.allocatedBytes]).toEqual([zeroHash, 0]);
});

it("keeps two generations in a cache, and no entry that is too heavy", () => {
  const cache = new LruCache<string, string>(4, 2);
  const setAll = (keys: string, weight = 2) => {
    for (const key of keys) cache.set(key, key, weight);
    return "abcdef"
      .split("")
      .map((key) => cache.get(key) ?? "")
      .join("");
  };
  expect([setAll("abcd"), setAll("e"), setAll("ce", 3)]).toEqual(["abcd", "cde", "d"]);
});
