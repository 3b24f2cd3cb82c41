/**
 * Values as people type and read them, on the command line, in the shell and in the inspector. No number is rounded in
 * either direction.
 */
import { randomUUID } from "node:crypto";
import { invalid, formatArgument } from "../arguments.ts";
import { inertJson, withoutCommands } from "#common/ci-commands";
import { controlCharacters, unicodeEscape } from "#common/control-characters";

const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/**
 * Reads JSON. The result is undefined for other text. An integer that a number cannot hold becomes a bigint.
 * @throws QuorateError INVALID_ARGUMENT if another number would change.
 */
export function parseJsonValue(text: string): unknown {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch {
    return undefined;
  }
  try {
    return withBigints(text, parsed);
  } catch (error) {
    // Millions of escape sequences in one string overflow the stack of a regular expression, as deep nesting does that
    // of a reviver.
    throw error instanceof RangeError ? invalid("the value is too long or nested too deeply") : error;
  }
}

function withBigints(text: string, parsed: unknown): unknown {
  // The reviver of Node.js 20 cannot see the source of a number, so each bigint passes through the parser as a marked
  // string.
  const mark = randomUUID();
  const marked = text.replace(stringOrNumber, (token) =>
    token.startsWith('"') || typeof exactNumber(token) === "number" ? token : `"${mark}${token}"`,
  );
  if (marked === text) return parsed;
  return JSON.parse(marked, (_, value: unknown) =>
    typeof value === "string" && value.startsWith(mark) ? BigInt(value.slice(mark.length)) : value,
  );
}

/** The longest number literal. An integer of 1,024 bytes, the largest that a value can hold, has 2,467 digits. */
export const maxNumberLength = 2500;

/** The most significant digits that programs print for a 64-bit float. */
const floatDigits = 17;

/**
 * @param literal a decimal number.
 * @throws QuorateError INVALID_ARGUMENT if neither a number nor a bigint can hold it.
 */
export function exactNumber(literal: string): number | bigint {
  // The time of a conversion to a bigint grows faster than its length.
  if (literal.length > maxNumberLength)
    throw invalid(`a number has at most ${maxNumberLength} characters: to keep it as text, put it in double quotes`);
  const value = Number(literal);
  const digits = significantDigits(literal);
  const isPrintedAlike = Number.isFinite(value) && significantDigits(String(value)) === digits;
  if (/^-?\d+$/.test(literal)) return isPrintedAlike && BigInt(value) === BigInt(literal) ? value : BigInt(literal);
  if (isPrintedAlike) return value;
  // C prints 0.1 as 0.10000000000000001, which names the same float.
  if (digits.length <= floatDigits && isRoundedTo(value, digits)) return value;
  throw invalid(
    `the number ${formatArgument(literal).slice(1, -1)} would be stored as ${value}: to keep it as text, put it in double quotes`,
  );
}

/** Whether rounding the float gives these digits. At a tie, JavaScript rounds up, and C rounds to the even digit. */
function isRoundedTo(value: number, digits: string): boolean {
  if (significantDigits(value.toPrecision(digits.length)) === digits) return true;
  // oxlint-disable-next-line oxc/number-arg-out-of-range -- The limit is 100 since ES2018.
  return significantDigits(value.toPrecision(100)) === `${digits}5`;
}

function significantDigits(literal: string): string {
  const digits = literal.replace(/e.*|[-.]/gi, "");
  let end = digits.length;
  while (digits[end - 1] === "0") end -= 1;
  return digits.slice(0, end).replace(/^0+/, "");
}

/**
 * JSON for programs. What JSON lacks is a string (bigints, NaN, infinities, dates), an array (maps, sets) or `{ base64
 * }` (bytes). As in `JSON.stringify`, an undefined field is left out.
 */
export function valueJson(value: unknown): string {
  return print(value, (literal) => `"${literal}"`) ?? "null";
}

/**
 * A value for people: a string as `showText` prints it, and everything else as JSON in which each number is written as
 * a number.
 */
export function showValue(value: unknown): string {
  return typeof value === "string" ? showText(value) : (print(value, (literal) => literal) ?? "undefined");
}

/** A key or string as it is. It is quoted if a terminal or a CI runner would act on a part of it, or hide one. */
export function showText(text: string): string {
  return isActive(text) || text !== text.trim() ? quoted(text) : text;
}

/** Whether a terminal, an editor or a CI runner would act on a part of the text. */
export function isActive(text: string): boolean {
  return text.search(controlCharacters) !== -1 || withoutCommands(text) !== text;
}

function quoted(text: string): string {
  return inertJson(JSON.stringify(text)).replaceAll("\ufeff", unicodeEscape);
}

/** @param special prints a number that readers of JSON would refuse or round. */
function print(value: unknown, special: (literal: string) => string): string | undefined {
  if (typeof value === "string") return quoted(value);
  if (typeof value === "bigint" || (typeof value === "number" && !Number.isFinite(value)))
    return special(String(value));
  if (Object.is(value, -0)) return "-0";
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  if (value instanceof Date) return quoted(Number.isNaN(value.getTime()) ? "Invalid Date" : value.toISOString());
  const bytes = bytesOf(value);
  if (bytes !== undefined) return `{"base64":"${bytes.toString("base64")}"}`;
  if (Array.isArray(value) || value instanceof Map || value instanceof Set)
    return `[${Array.from(value as Iterable<unknown>, (item) => print(item, special) ?? "null").join(",")}]`;
  const fields = Object.entries(value).flatMap(([name, item]) => {
    const text = print(item, special);
    return text === undefined ? [] : `${quoted(name)}:${text}`;
  });
  return `{${fields.join(",")}}`;
}

/** The content of a value that holds bytes without another element type. */
export function bytesOf(value: unknown): Buffer | undefined {
  if (value instanceof ArrayBuffer) return Buffer.from(value);
  const isBytes = value instanceof Uint8Array || value instanceof DataView;
  return isBytes ? Buffer.from(value.buffer, value.byteOffset, value.byteLength) : undefined;
}
