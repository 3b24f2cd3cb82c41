/**
 * The marks with which plain data says that a value was cut, and how two values with such marks compare. The marks are
 * a stored format: recordings hold them, and applications and inspectors of different releases exchange them.
 */
import type { Json } from "#protocol/trace";

/** The field that counts what a record lacks. Earlier releases also put it in place of a whole value. */
export const cutMark = "…";

/** Stands for a whole context or event that was not read. */
export const leftOut = { [cutMark]: "left out: to read it each time takes too long" } as const;

export function cutText(start: string, length: number): string {
  // In V8, a slice keeps its whole string alive. Slicing a concatenation copies its characters first.
  return (start.length === length ? ` ${start}` : ` ${start}… (${length} characters)`).slice(1);
}

export function cutList(items: readonly Json[], size: number): Json {
  return items.length === size ? items : [...items, `… ${size - items.length} more`];
}

export function cutRecord(fields: readonly (readonly [string, Json])[], size: number): Json {
  return Object.fromEntries(fields.length === size ? fields : [...fields, [cutMark, `${size - fields.length} more`]]);
}

/** What is known of a list or a record. */
export interface Parts {
  readonly isList: boolean;
  /** The items or fields that were kept, by index or name. */
  readonly fields: ReadonlyMap<string, Json>;
  /** How many were cut. It is NaN if the value was not read at all. */
  readonly missing: number;
}

/** Returns undefined for a value that has no parts. */
export function partsOf(value: Json | undefined): Parts | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  const isList = Array.isArray(value);
  const fields = new Map<string, Json>(Object.entries(value));
  const name = isList ? String(value.length - 1) : cutMark;
  const mark = fields.get(name);
  const pattern = isList ? /^… (\d+) more$/ : /^(\d+) more$|^left out: /;
  const found = typeof mark === "string" ? pattern.exec(mark) : null;
  if (found !== null) fields.delete(name);
  return { isList, fields, missing: found === null ? 0 : Number(found[1]) };
}

/** Whether nothing is known about a value. The last two forms are those of earlier releases, at their depth limit. */
function isUnknown(value: Json | undefined): boolean {
  return typeof value === "string" ? /^(…|\{…\}|\[\d+ items\])$/.test(value) : Number.isNaN(partsOf(value)?.missing);
}

/** The texts that only name a value, as opaque-values.ts and Stately's client write them. An actor's id identifies it. */
const onlyNamed =
  /^\((getter|proxy|circular|cannot be read|\d+ bytes|(DOM|React) .*|[A-Z][\w .]*)\)$|^function [\w$ ]*$|^\[(Object|Array|Circular)\]$|^\w*Error: /;

/** A key that is cut, or a map's key that is an object, could be replaced without a trace. */
const isVagueKey = (name: string): boolean => isCutText(name) || /^\(key \d+\)$/.test(name);

/** Whether a value could change without a trace in its plain data. It does not look into fields and items. */
export function isIncomplete(value: Json): boolean {
  if (typeof value === "string") return isUnknown(value) || onlyNamed.test(value) || isCutText(value);
  const { fields = new Map<string, Json>(), missing = 0 } = partsOf(value) ?? {};
  return missing !== 0 || fields.has(cutMark) || [...fields.keys()].some(isVagueKey);
}

function isCutText(text: string): boolean {
  return startAndLength(text)[0] !== text;
}

/** Returns a field of a value. A field that the value may have lost to a cut is unknown, and not absent. */
export function fieldOf(parts: Parts | undefined, name: string): Json | undefined {
  if (parts === undefined || parts.fields.has(name)) return parts?.fields.get(name);
  const isBeyond = parts.isList && Number(name) >= parts.fields.size + parts.missing;
  return parts.missing === 0 || isBeyond ? undefined : cutMark;
}

function startAndLength(text: string): readonly [string, number] {
  const [, start, length] = /^(.*)… \((\d+) characters\)$/s.exec(text) ?? [];
  return start === undefined ? [text, text.length] : [start, Number(length)];
}

/** Whether two values are known to differ, wherever each was cut. An absent value is undefined. */
export function isChanged(before: Json | undefined, after: Json | undefined): boolean {
  if (before === after) return false;
  if (isUnknown(before) || isUnknown(after)) return false;
  if (typeof before === "string" && typeof after === "string") {
    const [[one, length], [other, otherLength]] = [startAndLength(before), startAndLength(after)];
    return length !== otherLength || !(one.startsWith(other) || other.startsWith(one));
  }
  const [old, now] = [partsOf(before), partsOf(after)];
  if (old === undefined || now === undefined || old.isList !== now.isList) return true;
  if (old.fields.size + old.missing !== now.fields.size + now.missing) return true;
  return [...new Set([...old.fields.keys(), ...now.fields.keys()])].some((name) =>
    isChanged(fieldOf(old, name), fieldOf(now, name)),
  );
}
