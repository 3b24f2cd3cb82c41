/** Errors and references survive the store, and no code takes the marker of an omitted part for a value. */
import { expect, it } from "vitest";
import { addressOf, pack, packThrown, plain, salvage, unpack } from "#actors/storage/values";
import { decodeValue, encodeValue } from "#services/rpc/values/values";

const refOf = (address: string, id: string) => ({ [addressOf]: address, id });
const error = Object.assign(new TypeError("bad", { cause: Object.assign(new Error("inner"), { name: "Own" }) }), {
  code: 7,
});

it.each([error, refOf("a/L.1", "kid"), { $quorate: "actor", error }, null, new Date(5)])(
  "restores %o within each container",
  (part) => {
    const value = { list: [part, part], map: new Map([[part, part]]), set: new Set([part]) };
    expect(unpack(decodeValue(encodeValue(pack(value), Infinity), "k"), refOf)).toStrictEqual(value);
  },
);

it("leaves plain values alone, and shows the others as plain ones", () => {
  const value = { list: [{}, Number.NaN], map: new Map([[1, {}]]), set: new Set([{}]) };
  expect(pack(value)).toBe(value);
  expect(plain(pack([error, refOf("a", "kid"), { $quorate: 1 }, null]))).toEqual([
    { name: "TypeError", message: "bad", code: 7, cause: { name: "Own", message: "inner" } },
    { actor: "kid" },
    { $quorate: 1 },
    null,
  ]);
});

it("keeps the storable fields of what is thrown", () => {
  expect([{ status: 500, retry: () => 1 }, { stack: "own" }, "text"].map(packThrown)).toEqual([
    { status: 500 },
    { stack: "own" },
    "text",
  ]);
});

it.each([{}, new Error("bad")])("omits only the large field of %o, which then cannot be read", (base) => {
  const rest = salvage(pack(Object.assign(base, { id: 1, body: "x".repeat(2000) })), 1000);
  expect(() => (unpack(rest, refOf) as { body: string }).body).toThrow("could not be stored");
  for (const shown of [unpack(rest, refOf, true), plain(rest)])
    expect(shown).toMatchObject({ id: 1, body: "[not stored: it is too large]" });
});
