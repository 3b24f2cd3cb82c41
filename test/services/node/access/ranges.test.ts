/** A selection is allowed exactly if the user's rights cover all keys in it. Source: docs/operations/ACCESS.md. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { coversKey, coversRange } from "#protocol/cluster/access";
import { compareKeys } from "#protocol/operations/key-order";
import { codeOf } from "../../features/locks/clients.ts";
import { secured } from "./secured.ts";

it("prefixes cover a range exactly if they cover each of its keys", () => {
  const letters = ["a", "b", "c", "\ud7ff", "\ue000", "\uffff", "\u{10000}", "\u{10ffff}"];
  // With the successor of each letter, a gap between two prefixes contains one of these keys.
  const alphabet = ["\u0000", ...letters, "d", "\ue001", "\u{10001}"];
  const longer = (texts: string[]) => texts.flatMap((text) => alphabet.map((letter) => text + letter));
  const keys = [...alphabet, ...longer(alphabet), ...longer(longer(alphabet))];
  const text = (minLength: number) => fc.string({ unit: fc.constantFrom(...letters), minLength, maxLength: 2 });
  let covered = 0;
  const property = fc.property(
    fc.array(text(1), { minLength: 3, maxLength: 12 }),
    text(0),
    text(0),
    (prefixes, a, b) => {
      const [start = "", end = ""] = b === "" ? [a, b] : [a, b].toSorted(compareKeys);
      fc.pre(start !== end);
      const isInside = (key: string) => compareKeys(key, start) >= 0 && (end === "" || compareKeys(key, end) < 0);
      const expected = keys.every((key) => !isInside(key) || coversKey(prefixes, key));
      if (expected) covered += 1;
      expect(coversRange(prefixes, { prefix: "", start, end })).toBe(expected);
    },
  );
  fc.assert(property, { numRuns: 1000, seed: 5 });
  expect(covered).toBeGreaterThan(10);
});

it("lists, mirrors and clear take the ranges inside a user's rights, and no others", async () => {
  const { cluster, end, clientOf, store } = await secured({
    alice: { write: ["demo/a/", "demo/x", "demo/y"], read: ["demo/z"] },
  });
  const alice = clientOf("alice").ensemble("demo");
  const codes = async (range: { start?: string; end?: string }) => [
    await codeOf(cluster, alice.list(range, { reverse: true }).toArray()),
    await codeOf(cluster, alice.mirror(range)),
    await codeOf(cluster, alice.clear(range)),
  ];
  for (const range of [
    { start: "a/1", end: "a/3" },
    { start: "a/", end: "a0" },
    { start: "x5", end: "z" },
  ])
    expect([range, await codes(range)]).toEqual([range, ["ok", "ok", "ok"]]);
  for (const range of [
    { start: "a/1" },
    { end: "a/3" },
    { start: "a", end: "a/3" },
    { start: "a/", end: "a0\u0000" },
    { start: "a/", end: "x5" },
    {},
  ])
    expect([range, await codes(range)]).toEqual([range, ["FORBIDDEN", "FORBIDDEN", "FORBIDDEN"]]);
  expect(await codeOf(cluster, alice.snapshot())).toBe("FORBIDDEN");

  await end(Promise.all([store.put("y1", 1), store.put("z1", 1)]));
  expect(await codes({ start: "y", end: "z5" })).toEqual(["ok", "ok", "FORBIDDEN"]);
  expect((await end(store.get("y1")))?.value).toBe(1);
});
