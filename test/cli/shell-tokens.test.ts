// @module-tag isolated
/** V8 stops optimizing regular expressions in a process that has compiled many, and their loops then need more stack. */
import { setFlagsFromString } from "node:v8";
import { afterAll, expect, it } from "vitest";
import { parseStatements } from "#cli/shell/parser";

setFlagsFromString("--no-regexp-optimization");
afterAll(() => setFlagsFromString("--regexp-optimization"));

const room = 2 ** 22 - 8;

it.each([
  ["white space", () => `1${" ".repeat(room)}.`],
  ["a comment", () => `1. %${"€".repeat(room)}`],
  ["an atom", () => `${"a".repeat(room)}.`],
  ["a quoted atom", () => `'${"€".repeat(room)}'.`],
  ["a string", () => `"${"€".repeat(room)}".`],
  ["a string of escapes", () => `"${'\\"'.repeat(room / 2)}".`],
])("a statement of the greatest length can be %s", (_, text) => {
  expect(parseStatements(text())).toHaveLength(1);
});

it("a number of that length is refused by its own limit", () => {
  expect(() => parseStatements(`${"0".repeat(room)}.`)).toThrow("a number has at most");
});
