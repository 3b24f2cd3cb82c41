/** Parses the JSON that people write, and locates its faults. No message quotes the text, which may hold a secret. */
import { createScanner, type JSONVisitor, printParseErrorCode, visit } from "jsonc-parser";
import { QuorateError } from "../errors.ts";

export interface JsonFault {
  readonly line: number;
  readonly column: number;
  readonly reason: string;
}

/** The parser is recursive. No configuration and no stored value has more levels. */
const maxDepth = 100;

/** No configuration is longer, so the names that must be unique are never masked. */
const maxUnmaskedLength = 2 ** 22;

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
 * Like `parseJson`, but it accepts comments and trailing commas. It refuses a repeated name, which would hide a field.
 */
export function parseJsonWithComments(what: string, text: string): unknown {
  const json = withoutComments(withoutHashComments(text), { hasUniqueNames: true });
  if (typeof json !== "string") throw notJson(what, json);
  return JSON.parse(json) as unknown;
}

/** The configuration of NATS has such comments. The parser does not know them, but its scanner skips the strings. */
function withoutHashComments(text: string): string {
  const scanner = createScanner(text);
  const lineEnd = /[\r\n]|$/g;
  let kept = "";
  let start = 0;
  while (scanner.getPosition() < text.length) {
    scanner.scan();
    const offset = scanner.getTokenOffset();
    const column = /["/]/.test(text.charAt(offset)) ? -1 : text.slice(offset, scanner.getPosition()).indexOf("#");
    if (column === -1) continue;
    kept += text.slice(start, offset + column);
    lineEnd.lastIndex = offset;
    start = lineEnd.exec(text)?.index ?? text.length;
    scanner.setPosition(start);
  }
  return kept + text.slice(start);
}

/**
 * Returns strict JSON, with spaces in place of comments and trailing commas, or else the first fault. The result is text,
 * so that the caller can read long numbers exactly, and long arrays piece by piece.
 */
export function withoutComments(text: string, rules: Rules = {}): string | JsonFault {
  const units = Buffer.from(text, "utf16le");
  const onExtra = (offset: number, length: number): void =>
    void units.fill(" ", 2 * offset, 2 * (offset + length), "utf16le");
  return jsonFaultIn(text, { ...rules, onExtra }) ?? units.toString("utf16le");
}

interface Rules {
  readonly hasUniqueNames?: boolean;
  /** Receives each comment and trailing comma. Without it, they are faults. */
  readonly onExtra?: (offset: number, length: number) => void;
}

/** Returns the first fault, if there is one. The parser builds no tree, so a long text does not exhaust the heap. */
export function jsonFaultIn(text: string, { hasUniqueNames = false, onExtra }: Rules = {}): JsonFault | undefined {
  /** The names of each open array or object. */
  const open: (Set<string> | undefined)[] = [];
  /** The offset of a comma that no value has followed yet. */
  let comma: number | undefined;
  let hasEnded = false;
  const begin = (offset: number): void => {
    comma = undefined;
    if (open.push(hasUniqueNames ? new Set() : undefined) > maxDepth)
      throw new Stop(offset, `it is nested deeper than ${maxDepth} levels`);
  };
  const end = (): void => {
    if (comma !== undefined) onExtra?.(comma, 1);
    comma = undefined;
    open.pop();
    hasEnded = open.length === 0;
  };
  const visitor: JSONVisitor = {
    ...{ onArrayBegin: begin, onObjectBegin: begin, onArrayEnd: end, onObjectEnd: end },
    onLiteralValue: () => (comma = undefined),
    onSeparator: (sign, offset) => (comma = sign === "," ? offset : undefined),
    onComment: (offset, length) => onExtra?.(offset, length),
    onObjectProperty: (name, offset) => {
      if (open.at(-1)?.has(name) === true) throw new Stop(offset, "the object has this name twice");
      open.at(-1)?.add(name);
    },
    onError: (code, offset) => {
      const isAfterComma = comma !== undefined && /[\]}]/.test(text.charAt(offset));
      const reason = isAfterComma ? "remove the comma before the bracket" : reasonAt(text.slice(offset, offset + 10));
      const name = printParseErrorCode(code);
      const isAfterValue = hasEnded && name === "InvalidSymbol";
      throw new Stop(
        offset,
        reason ?? reasons[isAfterValue ? "EndOfFileExpected" : name] ?? "the character is unexpected",
      );
    },
  };
  try {
    visit(text.length > maxUnmaskedLength ? masked(text) : text, visitor, {
      allowTrailingComma: onExtra !== undefined,
      disallowComments: onExtra === undefined,
    });
    return undefined;
  } catch (error) {
    if (error instanceof Stop) return faultAt(text, error.offset, error.message);
    throw error;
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

/** Overwrites the short escape sequences, of which the parser would hold each as a piece of its string on the heap. */
function masked(text: string): string {
  const units = Buffer.from(text, "utf16le");
  for (const { index } of text.matchAll(/\\["\\/bfnrt]/g)) units.writeUInt32LE(0x5f_005f, 2 * index);
  return units.toString("utf16le");
}

/** Ends the parser's run, which would otherwise go on after a fault. */
class Stop extends Error {
  readonly offset: number;

  constructor(offset: number, reason: string) {
    super(reason);
    this.offset = offset;
  }
}

/** Names what other languages and editors leave in JSON. @param rest is the text from the fault on. */
function reasonAt(rest: string): string | undefined {
  const [word] = /^(?:[-+]?(?:NaN|Infinity)|undefined)\b/.exec(rest) ?? [];
  if (word !== undefined) return `JSON has no ${word}: write null, or a string`;
  if (/^(?:True|False|None)\b/.test(rest)) return "JSON has true, false and null, in lower case";
  if (rest.startsWith("#")) return "# begins no comment: remove the line, or write // where comments are allowed";
  return rest.startsWith("```") ? "remove the Markdown fence (```)" : undefined;
}
