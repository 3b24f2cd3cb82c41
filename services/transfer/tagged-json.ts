/**
 * JSON that holds every storable value exactly. A part that JSON lacks becomes an object with one field, such as `{
 * "$date": "2026-01-01T00:00:00.000Z" }`.
 */
import { formatArgument, invalid } from "../rpc/arguments.ts";
import { exactNumber } from "../rpc/values/value-text.ts";
import { dateOf } from "./date-text.ts";

const views = [
  ...[Int8Array, Uint8Array, Uint8ClampedArray, Int16Array, Uint16Array, Int32Array, Uint32Array],
  ...[Float32Array, Float64Array, BigInt64Array, BigUint64Array, DataView],
];

/** Whether JSON holds the value exactly, also for a reader that turns long integers into bigints. */
export function isPlainJson(value: unknown): boolean {
  if (typeof value === "number") return isPlainNumber(value);
  if (value === null || typeof value === "string" || typeof value === "boolean") return true;
  return (Array.isArray(value) || isRecord(value)) && Object.values(value).every(isPlainJson);
}

function isPlainNumber(value: number): boolean {
  const isLongInteger = Number.isInteger(value) && !Number.isSafeInteger(value) && Math.abs(value) < 1e21;
  return Number.isFinite(value) && !Object.is(value, -0) && !isLongInteger;
}

export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}

/** @param value a value as a read returns it. */
export function toTagged(value: unknown): unknown {
  if (value === undefined) return { $undefined: null };
  if (typeof value === "bigint") return { $bigint: String(value) };
  if (typeof value === "number" && !isPlainNumber(value))
    return { $number: Object.is(value, -0) ? "-0" : String(value) };
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(toTagged);
  if (value instanceof Date) return { $date: Number.isNaN(value.getTime()) ? null : value.toISOString() };
  if (value instanceof Map) return { $map: toTagged([...value]) };
  if (value instanceof Set) return { $set: toTagged([...value]) };
  if (value instanceof ArrayBuffer) return { $ArrayBuffer: Buffer.from(value).toString("base64") };
  if (ArrayBuffer.isView(value)) {
    const tag = Buffer.isBuffer(value) ? "$bytes" : `$${value.constructor.name}`;
    return { [tag]: Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString("base64") };
  }
  const fields = mapFields(value, toTagged);
  return tagOf(value) === undefined ? fields : { $object: fields };
}

/** Reports that a value could not be stored as it was written. */
export type Warn = (text: string) => void;

/** @throws QuorateError INVALID_ARGUMENT for an unknown or malformed tag. */
export function fromTagged(json: unknown, warn: Warn): unknown {
  const inner = (part: unknown): unknown => fromTagged(part, warn);
  if (Array.isArray(json)) return json.map(inner);
  if (!isRecord(json)) return json;
  const tag = tagOf(json);
  if (tag === undefined) return mapFields(json, inner);
  const content = json[tag];
  if (tag === "$undefined") return undefined;
  if (tag === "$date" && content === null) return new Date(Number.NaN);
  if (tag === "$object" && isRecord(content)) return mapFields(content, inner);
  if (tag === "$set" && Array.isArray(content)) return new Set(content.map(inner));
  if (tag === "$map" && Array.isArray(content) && content.every((pair) => Array.isArray(pair) && pair.length === 2))
    return new Map(content.map(inner) as [unknown, unknown][]);
  const value = typeof content === "string" ? fromText(tag, content, warn) : undefined;
  if (value === undefined && tag === "$date" && typeof content === "string")
    throw invalid(
      `the tag "$date" is malformed: it takes a date such as "2026-01-31T12:00:00Z", not ${formatArgument(content)}. The text must name an existing day, with a year of four digits, in which day and month cannot be confused, and whose zone, if any, is UTC, GMT or an offset`,
    );
  if (value === undefined) throw invalid(`the tag ${formatArgument(tag)} is unknown, or its content is malformed`);
  return value;
}

function fromText(tag: string, text: string, warn: Warn): unknown {
  if (tag === "$bigint") return /^-?\d+$/.test(text) ? BigInt(exactNumber(text)) : undefined;
  if (tag === "$number") return text === "-0" || String(Number(text)) === text ? Number(text) : undefined;
  if (tag === "$date") return dateOf(text, warn);
  const bytes = fromBase64(text);
  if (tag === "$bytes" || bytes === undefined) return bytes;
  const { buffer } = new Uint8Array(bytes);
  if (tag === "$ArrayBuffer") return buffer;
  const View = views.find(({ name }) => `$${name}` === tag);
  if (View === undefined || ("BYTES_PER_ELEMENT" in View && bytes.length % View.BYTES_PER_ELEMENT !== 0))
    return undefined;
  return new (View as new (buffer: ArrayBuffer) => unknown)(buffer);
}

/** Returns undefined unless `text` is base64. `Buffer.from` alone would skip whatever it does not understand. */
export function fromBase64(text: unknown): Buffer | undefined {
  if (typeof text !== "string") return undefined;
  const bytes = Buffer.from(text, "base64");
  return bytes.toString("base64") === text.padEnd(4 * Math.ceil(text.length / 4), "=") ? bytes : undefined;
}

function tagOf(object: object): string | undefined {
  const [name, other] = Object.keys(object);
  return other === undefined && name?.startsWith("$") === true ? name : undefined;
}

export function mapFields(object: object, change: (value: unknown) => unknown): Record<string, unknown> {
  return Object.fromEntries(Object.entries(object).map(([name, value]) => [name, change(value)]));
}
