/** Formats an application's data, as plain-data.ts has converted it. Applications and the page share this module. */
import type { Json } from "#protocol/trace";

/** JSON has no `undefined`, and `null` would be another value. */
export const undefinedMark = "(undefined)";

/** Returns JSON, except that `undefined` is written as in JavaScript. */
export function plainText(value: Json): string {
  if (value === undefinedMark) return "undefined";
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(plainText).join()}]`;
  const fields = Object.entries(value).map(([name, item]) => `${JSON.stringify(name)}:${plainText(item)}`);
  return `{${fields.join()}}`;
}
