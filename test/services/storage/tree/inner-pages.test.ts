/** The inner pages of a tree hold the hashes of their children. */
import { expect, it } from "vitest";
import { zeroHash } from "#services/storage/tree/hashes";
import { InnerPages } from "#services/storage/tree/inner-pages";
import { times } from "../trace.ts";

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
