/** Formats an application's data, as plain-data.ts has converted it. Applications and the page share this module. */
import type { Json } from "#protocol/trace";

/** JSON has no `undefined`, and `null` would be another value. */
export const undefinedMark = "(undefined)";

/** JSON has no bigints either, and a number would be another value. */
export const bigintMark = (digits: string): string => `(${digits}n)`;

/** Returns the bigint for which a value is the mark, or else the value. */
export function withBigint(value: unknown): unknown {
  return typeof value === "string" && /^\(-?\d+n\)$/.test(value) ? BigInt(value.slice(1, -2)) : value;
}

/** Returns JSON, except that `undefined` and bigints are written as in JavaScript. */
export function plainText(value: Json): string {
  if (value === undefinedMark) return "undefined";
  if (typeof withBigint(value) === "bigint") return (value as string).slice(1, -1);
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(plainText).join()}]`;
  const fields = Object.entries(value).map(([name, item]) => `${JSON.stringify(name)}:${plainText(item)}`);
  return `{${fields.join()}}`;
}
