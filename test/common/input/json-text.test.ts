/** JSON as people write it (docs/reference/CLI.md, "Text files"). */
import fc from "fast-check";
import { expect, it } from "vitest";
import { jsonFaultIn, parseJsonWithComments, withoutComments } from "#common/input/json-text";

it("comments and trailing commas change no value", () => {
  const comments = fc.constantFrom("", ' // a, "b" ]', " /* é😀, # } */", ' # a, "b /* ]', " #");
  fc.assert(
    fc.property(
      fc.jsonValue({ stringUnit: "binary", maxDepth: 4 }),
      comments,
      fc.boolean(),
      (value, comment, hasCommas) => {
        const strict = JSON.stringify(value, null, 1);
        const text = (hasCommas ? strict.replaceAll(/\n(?= *[\]}])/g, ",\n") : strict).replaceAll("\n", `${comment}\n`);
        expect(parseJsonWithComments("it", `${comment}\n${text}`)).toEqual(JSON.parse(strict));
      },
    ),
  );
});

it("each text that `JSON.parse` refuses has a fault, and no other", () => {
  const tokens = fc.constantFrom(...'[ ] { } , : "a" 1 01 - 1. true /**/ \u00a0 \v \n "\t" "\\x"'.split(" "));
  const isJson = (text: string): boolean => {
    try {
      return JSON.parse(text) !== undefined;
    } catch {
      return false;
    }
  };
  fc.assert(
    fc.property(fc.string({ unit: tokens, maxLength: 6 }), (text) => {
      expect(jsonFaultIn(text) === undefined).toBe(isJson(text));
      const strict = withoutComments(text);
      expect(typeof strict !== "string" || isJson(strict)).toBe(true);
    }),
    { numRuns: 5000 },
  );
});

it.each([
  ['{"a": NaN}', "(line 1, column 7): JSON has no NaN"],
  ['{"a": Infinity}', "JSON has no Infinity"],
  ['{"a": [-Infinity]}', "JSON has no -Infinity"],
  ['{"a": True}', "in lower case"],
  ["# ours\n{a}", "(line 2, column 2)"],
  ["```json\n{}\n```", "Markdown fence"],
  ['{"a": {"b": 1}, "b": 1,\n"a": 2}', "(line 2, column 1): the object has this name twice"],
  [`// deep\n${"[".repeat(1e6)}`, "nested deeper than 100 levels"],
])("a refusal names its cause: %#", (text, cause) => {
  const error = { code: "CONFIG", message: expect.stringContaining(cause) };
  expect(() => parseJsonWithComments("it", text)).toThrow(expect.objectContaining(error));
});
