/** What people type is stored unchanged or refused, and what is printed shows what is stored. */
import { expect, it } from "vitest";
import { parseStatements, SyntaxFault } from "#cli/shell/parser";
import { fromValue, printTerm, type ShellTerm, toValue } from "#cli/shell/terms";
import { showValue, valueJson } from "#services/rpc/values/value-text";
import { typedValueOf } from "#services/transfer/value-types";

it.each<[string, unknown]>([
  ["1234567890123456789", 1_234_567_890_123_456_789n],
  [
    '{"a":[-9007199254740993,"12345678901234567890 \\" 1e999"]}',
    { a: [-(2n ** 53n) - 1n, '12345678901234567890 " 1e999'] },
  ],
  ["[9007199254740992,1e300,1.50,0.10000000000000001,-0,0e999]", [2 ** 53, 1e300, 1.5, 0.1, -0, 0]],
  ["007", "007"],
  ["1e999 and more", "1e999 and more"],
])("%s is read exactly", (text, value) => expect(typedValueOf(text)).toStrictEqual(value));

it.each(["1234e5678", '{"a":[1e-400]}', "3.141592653589793238", "9007199254740993.0"])("%s is refused", (text) => {
  expect(() => typedValueOf(text)).toThrow(expect.objectContaining({ code: "INVALID_ARGUMENT" }));
});

it("a long integer in absurd nesting is a fault of the value", () => {
  const text = `${"[".repeat(50_000)}12345678901234567891${"]".repeat(50_000)}`;
  expect(() => typedValueOf(text)).toThrow(expect.objectContaining({ code: "INVALID_ARGUMENT" }));
});

it("prints what JSON lacks, and no control character", () => {
  const value = [
    2n ** 60n,
    Number.NaN,
    -Infinity,
    -0,
    new Date(Number.NaN),
    Uint8Array.of(1).buffer,
    new Set(["\u009b"]),
  ];
  const rest = '-0,"Invalid Date",{"base64":"AQ=="},["\\u009b"]]';
  expect(showValue(value)).toBe(`[1152921504606846976,NaN,-Infinity,${rest}`);
  expect(valueJson(value)).toBe(`["1152921504606846976","NaN","-Infinity",${rest}`);
  expect(["a b", "a ", "\u001b[2J"].map(showValue)).toEqual(["a b", '"a "', '"\\u001b[2J"']);
});

it("the shell changes no value either", () => {
  const typed = (text: string) => (parseStatements(`${text}.`)[0]!.expression as { term: ShellTerm }).term;
  expect(() => typed("1234e5678")).toThrow(SyntaxFault);
  expect(toValue(typed(String.raw`"\r\x41\x{1F600}\0\q"`))).toBe("\rA😀\0q");
  expect(toValue(typed(printTerm(fromValue("\u001b\r"))))).toBe("\u001b\r");
  expect(printTerm(fromValue([undefined, -0, new Date(Number.NaN)]))).toBe('[undefined,-0.0,<<"Invalid Date">>]');
  const entries = ["a", '"a"'].map((key) => [typed(key), typed("1")] as const);
  expect(() => toValue({ kind: "map", entries })).toThrow(/would become the same/);
});
