/** The cache of a tree's pages has a bounded weight. */
import { expect, it } from "vitest";
import { LruCache } from "#services/storage/tree/lru-cache";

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
