/**
 * Long arrays and objects stay text until they are encoded. An empty object takes one byte in a stored value but about
 * 60 on the heap, so even a value within the size limit could exhaust the heap if it were parsed whole.
 */
import { parseJsonValue } from "../rpc/values/value-text.ts";
import { JsonOutline } from "./json-outline.ts";

/** A text of up to this many characters is parsed whole. */
export const maxPieceLength = 2 ** 18;

/** A container of up to this many characters takes about as much memory as a `LongJson`. */
const maxTinyLength = 16;

/** Replaces the objects that stand for other values, such as tags, at every depth. */
type Conversion = (value: unknown) => unknown;

/** A valid array or object that has not been parsed. */
export class LongJson {
  readonly outline: JsonOutline;
  readonly start: number;
  readonly convert: Conversion | undefined;

  constructor(outline: JsonOutline, start: number, convert?: Conversion) {
    this.outline = outline;
    this.start = start;
    this.convert = convert;
  }

  /** Returns the same text, to whose pieces `next` is applied as they are parsed. */
  converted(next: Conversion): LongJson {
    const { outline, start, convert } = this;
    return new LongJson(outline, start, convert === undefined ? next : (value) => next(convert(value)));
  }
}

/** Like `parseJsonValue`, but a long array or object becomes a `LongJson`. */
export function parseLazily(text: string): unknown {
  if (text.length <= maxPieceLength || !/^\s*[[{]/.test(text)) return parseJsonValue(text);
  const outline = JsonOutline.of(text);
  return outline && new LongJson(outline, outline.root);
}

/** Parses the top level of a long object, and returns any other result of `parseLazily` as it is. */
export function withFields(value: unknown): unknown {
  if (!(value instanceof LongJson) || value.outline.text[value.start] !== "{") return value;
  const { outline, start } = value;
  return Object.fromEntries(Array.from(outline.fieldsOf(start), ([name, part]) => [name, partAt(outline, part)]));
}

export function* itemsOf({ outline, start }: LongJson): Generator<unknown> {
  for (const part of outline.partsOf(start)) yield partAt(outline, part);
}

function partAt(outline: JsonOutline, part: number): unknown {
  return outline.isContainer(part) && outline.endOf(part) - part > maxTinyLength
    ? new LongJson(outline, part)
    : parseJsonValue(outline.textOf(part));
}
