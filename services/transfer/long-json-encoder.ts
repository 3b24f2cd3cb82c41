/** Encodes long JSON piece by piece, into the bytes that `encodeValue` gives for the parsed value. */
import { QuorateError } from "#common/errors";
import { largestValueBytes } from "#protocol/consensus/object";
import { invalid } from "../rpc/arguments.ts";
import { packValue } from "../rpc/values/value-pack.ts";
import { parseJsonValue } from "../rpc/values/value-text.ts";
import { pathOfField, TooLarge, Unstorable, ValueWalk } from "../rpc/values/value-walk.ts";
import { asEncoded, refusalOf } from "../rpc/values/values.ts";
import { LongJson, maxPieceLength } from "./long-json.ts";
import { isRecord } from "./tagged-json.ts";

/**
 * Returns what a client can write: a `LongJson`, or an object with one as a field, is encoded in advance.
 * @throws QuorateError INVALID_ARGUMENT as soon as the value exceeds the largest size, or a part cannot be stored.
 */
export function writable(value: unknown): unknown {
  const parts = isRecord(value) ? Object.values(value) : [value];
  if (!parts.some((part) => part instanceof LongJson)) return value;
  try {
    return asEncoded(new Encoder().encode(value));
  } catch (error) {
    if (error instanceof RangeError) throw invalid("the value is too long or nested too deeply");
    throw error instanceof QuorateError ? error : refusalOf(error, largestValueBytes);
  }
}

class Encoder {
  readonly #walk = new ValueWalk(Infinity);
  #bytes = Buffer.alloc(0);
  #length = 0;

  encode(value: unknown): Uint8Array {
    // As in `valueOf`, a whole value with the tag `$undefined` becomes null.
    const whole = (part: unknown): unknown => (part instanceof LongJson ? (resolved(part) ?? null) : part);
    if (isRecord(value)) this.#object(Object.keys(value), (name) => whole(value[name]), 1);
    else this.#value(whole(value), 1);
    return this.#bytes.subarray(0, this.#length);
  }

  #value(value: unknown, depth: number): void {
    if (!(value instanceof LongJson)) return this.#append(packValue(this.#walk.packable(value, depth)));
    const { outline, start, convert } = value;
    // The walk refuses any part that is nested too deeply.
    this.#walk.packable(null, depth);
    if (outline.text[start] === "[") return this.#array(value, depth);
    const fields = outline.fieldsOf(start);
    const names = inObjectOrder([...fields.keys()]);
    this.#object(names, (name) => resolved(new LongJson(outline, fields.get(name) as number, convert)), depth);
  }

  #object(names: readonly string[], valueOf: (name: string) => unknown, depth: number): void {
    this.#append(headerOf("map", names.length));
    for (const name of names) {
      this.#walk.checkName(name);
      this.#append(packValue(name));
      below(name, () => this.#value(valueOf(name), depth + 1));
    }
  }

  /** Neighbouring short items are parsed and packed together, which is several times faster. */
  #array(array: LongJson, depth: number): void {
    const { outline, start, convert } = array;
    const pieces: { readonly index: number; readonly start: number; end: number }[] = [];
    let count = 0;
    for (const item of outline.partsOf(start)) {
      const piece = pieces.at(-1);
      const end = outline.endOf(item);
      if (piece !== undefined && end - piece.start <= maxPieceLength) piece.end = end;
      else pieces.push({ index: count, start: item, end });
      count += 1;
    }
    this.#append(headerOf("array", count));
    for (const piece of pieces) {
      if (isLong(array, piece.start)) {
        below(piece.index, () => this.#value(resolved(new LongJson(outline, piece.start, convert)), depth + 1));
        continue;
      }
      const items = parse(array, `[${outline.text.slice(piece.start, piece.end)}]`) as unknown[];
      const packable = items.map((item, at) => below(piece.index + at, () => this.#walk.packable(item, depth + 1)));
      this.#append(packValue(packable).subarray(headerOf("array", items.length).length));
    }
  }

  #append(bytes: ArrayLike<number>): void {
    const length = this.#length + bytes.length;
    if (length > largestValueBytes) throw new TooLarge();
    if (length > this.#bytes.length) this.#bytes = Buffer.concat([this.#bytes], 2 * length);
    this.#bytes.set(bytes, this.#length);
    this.#length = length;
  }
}

/** Parses a part that is short, or that may be a tag, which a conversion must see together with its content. */
function resolved(json: LongJson): unknown {
  return isLong(json, json.start) && !mayBeTag(json) ? json : parse(json, json.outline.textOf(json.start));
}

function mayBeTag({ outline, start, convert }: LongJson): boolean {
  if (convert === undefined || outline.text[start] !== "{") return false;
  const [name = "", other] = outline.fieldsOf(start).keys();
  return other === undefined && (name.startsWith("$") || name === "base64");
}

function isLong({ outline }: LongJson, part: number): boolean {
  return outline.isContainer(part) && outline.endOf(part) - part > maxPieceLength;
}

function parse({ convert }: LongJson, piece: string): unknown {
  const value = parseJsonValue(piece);
  return convert === undefined ? value : convert(value);
}

/** Adds an index or a name to the path in an error. */
function below<T>(step: number | string, encode: () => T): T {
  try {
    return encode();
  } catch (error) {
    if (!(error instanceof Unstorable)) throw error;
    throw Unstorable.at(typeof step === "number" ? `[${step}]` : pathOfField(step), error);
  }
}

/** An object lists the names that are array indices first, in ascending order. */
function inObjectOrder(names: readonly string[]): string[] {
  const isIndex = (name: string): boolean => /^(?:0|[1-9]\d*)$/.test(name) && Number(name) < 2 ** 32 - 1;
  const indices = names.filter(isIndex).sort((one, other) => Number(one) - Number(other));
  return indices.concat(names.filter((name) => !isIndex(name)));
}

/** Returns the shortest MessagePack header of a container. */
function headerOf(kind: "array" | "map", count: number): number[] {
  const [fixed, with16Bits, with32Bits] = kind === "array" ? [0x90, 0xdc, 0xdd] : [0x80, 0xde, 0xdf];
  if (count < 16) return [fixed + count];
  const bytes = [24, 16, 8, 0].map((shift) => (count >>> shift) & 0xff);
  return count < 2 ** 16 ? [with16Bits, ...bytes.slice(2)] : [with32Bits, ...bytes];
}
