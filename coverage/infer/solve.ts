/** Derives new values for a payload field from the operands of a comparison, so that the comparison gives another result. */
import { dateAt, epochMs } from "../engine/freeze.ts";
import { copyPlain } from "../engine/in-place.ts";
import { isEqual, isLong, isMap, isSet, isWritable, tagOf } from "../engine/values.ts";
import { attempt, isPlain } from "../engine/recording-proxy.ts";
import { structured, type PayloadSlot } from "./samples.ts";
import type { Comparison } from "./tracer.ts";

const maxMembers = 16;
const maxLength = 5000;

/**
 * Lists replacements for a field that holds `value`. In `exact`, the value itself is an operand. In `derived`, an operand may have
 * been computed from it. For a list field, a number is the list's new length.
 */
export function replacements(
  value: unknown,
  { kind }: PayloadSlot,
  { operator, operands }: Comparison,
): { readonly exact: unknown[]; readonly derived: unknown[] } {
  const exact: unknown[] = [];
  const derived: unknown[] = [];
  if (operator === "truthy" && isEqual(value, operands[0])) exact.push(...opposites(value));
  // The code tests a length, as in `!title.trim().length`.
  if (operator === "truthy" && (typeof value === "string" || Array.isArray(value)) && value.length === operands[0])
    derived.push(typeof value === "string" ? "" : 0);
  if (operator === "??" && isEqual(value, operands[0])) exact.push(undefined);
  for (const [at, own] of operands.entries()) {
    for (const other of operands.toSpliced(at, 1)) {
      const near = nearValues(own, other, operator);
      if (isEqual(value, own)) exact.push(...(kind === "list" ? [...near.filter(isList), [other], 0] : near));
      else derived.push(...transformed(value, own, near));
      // An earlier step has put the value into a collection, in which this one looks up a constant.
      if (operator === "call" && Object(other) !== other && holds(own, value)) derived.push(other);
      // A loop that compares element by element has the expected list as an operand of its lookups.
      if ((kind === "list" || kind === "any") && isList(other) && !isEqual(value, other)) derived.push(other);
    }
  }
  const usable = (values: readonly unknown[]): unknown[] =>
    [...new Set(values)]
      .filter((one) => !isEqual(one, value) && !isLong(one) && isWritable(one))
      .map((one) => copyPlain(one));
  return { exact: usable(exact), derived: usable(derived) };
}

const isList = (value: unknown): boolean => Array.isArray(value) || ArrayBuffer.isView(value);

const holds = (collection: unknown, value: unknown): boolean =>
  isMap(collection) || isSet(collection)
    ? collection.has(value)
    : Array.isArray(collection) && collection.includes(value);

function opposites(value: unknown): unknown[] {
  if (typeof value === "boolean") return [!value];
  if (typeof value === "number") return [value === 0 ? 1 : 0];
  return value ? [undefined, null, false] : ["text", true];
}

/** Joins two texts so that each of their words stays whole. */
const joined = (a: string, b: string): string => (/[\p{L}\d]$/u.test(a) && /^[\p{L}\d]/u.test(b) ? `${a}-${b}` : a + b);

/** Lists texts that contain `part`, for a call such as `includes`. A word comes alone, or beside one other text. */
function withPart(text: string, part: string): string[] {
  if (text.includes(part)) return [part];
  if (!/\p{L}{2}/u.test(part)) return [joined(joined(text, part), text), joined(part, text), joined(text, part), part];
  return text.includes("-") ? [part] : [part, joined(part, text), joined(text, part)];
}

/** Lists the values that `own` could take to match `other`, or to miss it narrowly. */
function nearValues(own: unknown, other: unknown, operator: string): unknown[] {
  // A value that is clamped to 1 is often a share, and only a fraction lies between its bounds.
  if (typeof other === "number")
    return [other, other + 1, other - 1, ...(other === 1 && operator === "<" ? [0.25] : [])];
  if (typeof other === "bigint") return [other, other + 1n, other - 1n];
  if (typeof other === "string") {
    const text = typeof own === "string" ? own : "text";
    if (operator === "in") return [{ ...(isPlain(own) ? own : {}), [other]: true }];
    return operator === "call" ? [...withPart(text, other), "other"] : [other, joined(other, "x")];
  }
  if (other instanceof RegExp) {
    const pattern = new RegExp(other.source, other.flags.replaceAll(/[gy]/g, ""));
    const example = exampleOf(pattern);
    const known = structured.filter((text) => pattern.test(text)).slice(0, 2);
    return [...known, example, ...(typeof own === "string" ? [own + example] : []), "!"];
  }
  if (tagOf(Object(other) as object) === "Date") return [0, 1, -1].map((ms) => dateAt(Number(other) + ms));
  if (other instanceof Uint8Array && operator !== "index") return [other, other.map((byte) => byte ^ 1)];
  if (typeof other !== "object" || other === null) return [other, ...opposites(other)];
  const hasKeys = other instanceof Map || other instanceof Set || (Array.isArray(other) && operator === "index");
  const members = hasKeys ? [...other.keys()] : Array.isArray(other) ? (other as unknown[]) : Object.keys(other);
  const hasMembers = /^(call|index|in)$/.test(operator) && !ArrayBuffer.isView(other);
  return [...(hasMembers ? [...members.slice(0, maxMembers), "other"] : []), other];
}

/** Applies to `value` the change from `own` to each target, assuming that `own` is its length, a substring, or a linear function of it. */
function transformed(value: unknown, own: unknown, targets: readonly unknown[]): unknown[] {
  const numbers = typeof own === "number" ? targets.filter((target) => typeof target === "number") : [];
  const lengths = numbers.filter((length) => Number.isInteger(length) && length >= 0 && length <= maxLength);
  if (Array.isArray(value)) return own === value.length ? lengths : [];
  if (typeof value === "number" && typeof own === "number")
    return numbers
      .flatMap((target) => [value + target - own, value - target + own, Math.round((value * target) / own)])
      .filter(Number.isFinite);
  if (typeof value !== "string") return [];
  if (own === value.length) return lengths.map((length) => value.padEnd(length, value.at(-1) ?? "a").slice(0, length));
  // A computation gives NaN if the text is not a number, or not a date.
  if (Number.isNaN(own)) return [...numbers.map(String), ...numbers, dateAt(epochMs + 86_400_000).toISOString()];
  if (Number(value) === own) return numbers.map(String);
  if (typeof own !== "string" || own === "") return [];
  const lower = value.toLowerCase();
  const places = new Set([lower.indexOf(own.toLowerCase()), lower.lastIndexOf(own.toLowerCase())]);
  return [...places]
    .filter((at) => at >= 0)
    .flatMap((at) =>
      targets
        .filter((target) => typeof target === "string")
        .map((text) => value.slice(0, at) + text + value.slice(at + own.length)),
    );
}

/** Builds a string that is likely to match a pattern: the first alternative of each group, and one character for each class. */
function exampleOf({ source, flags }: RegExp): string {
  let rest = source.replaceAll(/\(\?<?[=!][^()]*\)|\\b/g, "");
  for (let before = ""; before !== rest;) {
    before = rest;
    rest = rest.replace(
      /(?<!\\)\((?:\?:|\?<\w+>)?((?:\\.|[^()|\\])*)(?:\|(?:\\.|[^()\\])*)?\)(?:\{(\d{1,2})[,\d]*\}|[*+?])?/,
      (_, first: string, times = "1") => first.repeat(Number(times)),
    );
  }
  let example = "";
  for (const [, atom = "", times = "1"] of rest.matchAll(
    /(\[(?:\\.|[^\]\\])*\]|\\.|[^^$])(?:\{(\d{1,3})[,\d]*\}|[*+?])?\??/g,
  )) {
    if (atom === "|") break;
    const candidates = [..."a1A _".split(""), ...atom.split("").toReversed()];
    example += (candidates.find((one) => attempt(() => new RegExp(atom, flags).test(one))) ?? "").repeat(Number(times));
  }
  return example;
}
