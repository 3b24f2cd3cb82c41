/** Parses the JSON that people write, and locates its faults. No message quotes the text, which may hold a secret. */
import type * as Jsonc from "jsonc-parser";
import { QuorateError } from "../errors.ts";

export interface JsonFault {
  readonly line: number;
  readonly column: number;
  readonly reason: string;
}

/** `JSON.parse` builds all values before a fault, so it does not locate the faults of a longer text. */
const maxReparsedLength = 2 ** 20;

const reasons: Readonly<Record<string, string>> = {
  InvalidSymbol: "names and strings need double quotes",
  InvalidNumberFormat: "the number is malformed",
  PropertyNameExpected: "a name in double quotes is expected",
  ValueExpected: "a value is expected",
  ColonExpected: "a colon is expected",
  CommaExpected: "a comma is expected",
  CloseBraceExpected: "a closing brace is expected",
  CloseBracketExpected: "a closing bracket is expected",
  EndOfFileExpected: "the text continues after the value",
  InvalidCommentToken: "comments are not allowed",
  UnexpectedEndOfComment: "a comment is not closed",
  UnexpectedEndOfString: "a string is not closed",
  UnexpectedEndOfNumber: "the number is incomplete",
  InvalidUnicode: "\\u needs four hexadecimal digits",
  InvalidEscapeCharacter: "a backslash in a string must be doubled",
  InvalidCharacter: "a control character in a string must be escaped",
};

/** @throws QuorateError CONFIG */
export function parseJson(what: string, text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    throw notJson(what, jsonFaultIn(text));
  }
}

/**
 * Like `parseJson`, but it accepts trailing commas and comments: those of JavaScript, and lines that begin with `#`.
 */
export function parseJsonWithComments(what: string, text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    // A JSON string cannot span lines, so such a line is never part of one.
    const source = text.replaceAll(/^[ \t]*#.*/gm, "");
    const parsed = parseWithJsonc(source, { allowTrailingComma: true });
    if (parsed !== undefined && parsed.fault === undefined) return parsed.value;
    throw notJson(what, parsed?.fault ?? jsonFaultIn(source));
  }
}

/** Returns the first violation of strict JSON. The result is undefined if there is none, or if it cannot be located. */
export function jsonFaultIn(text: string): JsonFault | undefined {
  const fault = firstStrictFault(text);
  if (fault !== undefined || text.length > maxReparsedLength) return fault;
  try {
    JSON.parse(text);
    return undefined;
  } catch (error) {
    const [, position] = /(?:in|after) JSON at position (\d+)(?: \(.*\))?$/.exec((error as Error).message) ?? [];
    return position === undefined ? undefined : faultAt(text, Number(position), "the character is unexpected");
  }
}

/** Returns ` (line 1, column 2): REASON`, which follows the words "is not JSON". */
export function formatFault(fault: JsonFault | undefined): string {
  return fault === undefined ? "" : ` (line ${fault.line}, column ${fault.column}): ${fault.reason}`;
}

function notJson(what: string, fault: JsonFault | undefined): QuorateError {
  return new QuorateError("CONFIG", `${what} is not JSON${formatFault(fault)}`);
}

function faultAt(text: string, offset: number, reason: string): JsonFault {
  const before = text.slice(0, offset);
  const lineBreak = /\r\n|\n|\r/g;
  let line = 1;
  let lineStart = 0;
  for (; lineBreak.test(before); line += 1) lineStart = lineBreak.lastIndex;
  return { line, column: before.length - lineStart + 1, reason };
}

/**
 * The parser is required at its first use, so that valid JSON does not pay for loading it, and because esbuild cannot
 * bundle its UMD modules.
 */
function loadJsonc(): typeof Jsonc {
  return process.getBuiltinModule("node:module").createRequire(import.meta.url)("jsonc-parser") as typeof Jsonc;
}

/** The search builds no tree and ends at the first fault, so that a long text does not exhaust the heap. */
function firstStrictFault(text: string): JsonFault | undefined {
  let fault: JsonFault | undefined;
  try {
    const jsonc = loadJsonc();
    const onError = (code: Jsonc.ParseErrorCode, offset: number): never => {
      fault = faultAt(text, offset, reasons[jsonc.printParseErrorCode(code)] ?? "the character is unexpected");
      throw new SyntaxError(fault.reason);
    };
    jsonc.visit(text, { onError }, { disallowComments: true });
  } catch {
    // Without a fault, the parser is not installed, or the nesting has overflowed its stack.
  }
  return fault;
}

/** @returns undefined if the parser is not installed, as beside a bundle, or if the nesting overflows its stack. */
function parseWithJsonc(
  text: string,
  options: Jsonc.ParseOptions,
): { readonly value: unknown; readonly fault: JsonFault | undefined } | undefined {
  try {
    const jsonc = loadJsonc();
    const errors: Jsonc.ParseError[] = [];
    const tree = jsonc.parseTree(text, errors, options);
    const [first] = errors;
    // The parser's objects have no prototype. A clone is made of ordinary ones. Jest's jsdom has no `structuredClone`.
    const { deserialize, serialize } = process.getBuiltinModule("node:v8");
    if (first === undefined)
      return { value: tree && deserialize(serialize(jsonc.getNodeValue(tree))), fault: undefined };
    const reason = reasons[jsonc.printParseErrorCode(first.error)] ?? "the character is unexpected";
    return { value: undefined, fault: faultAt(text, first.offset, reason) };
  } catch {
    return undefined;
  }
}
