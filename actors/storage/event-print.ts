/** Computes the fingerprint by which a receipt tells a repeated event from another one. It is a stored format. */
import { createHash } from "node:crypto";
import { decodeValue, encodeValue } from "#services/rpc/values/values";
import { pack, plain, salvage } from "./values.ts";

/** Events have one fingerprint if their stored forms differ only in the order of fields, or in undefined fields. */
export function eventPrintOf(event: unknown): string {
  const stored = decodeValue(encodeValue(salvage(pack(event), Infinity), Infinity), "");
  return createHash("sha256")
    .update(textOf(plain(stored)))
    .digest("base64url")
    .slice(0, 22);
}

function textOf(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value !== "object" || value === null) return `${typeof value} ${String(value)}`;
  if (Array.isArray(value)) return `[${value.map(textOf).join()}]`;
  const type = Object.prototype.toString.call(value);
  const unordered = (parts: Iterable<unknown>): string => `${type}(${Array.from(parts, textOf).sort().join()})`;
  if (type === "[object Object]") return unordered(Object.entries(value).filter(([, field]) => field !== undefined));
  if (type === "[object Map]" || type === "[object Set]") return unordered(value as Iterable<unknown>);
  return `<${Buffer.from(encodeValue(value, Infinity)).toString("base64")}>`;
}
