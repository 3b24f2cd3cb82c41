/**
 * Validates MessagePack bytes without decoding them. The decoder then sees only input that is complete, has a limited depth, and has no extensions
 * that run code or alias other data. Without the scan, 40 bytes of nested array headers cost the decoder seconds and
 * gigabytes.
 */
import { type BomString, losesBom } from "#protocol/msgpack";
import { extensions, maxBigIntBytes, maxReadDepth } from "./value-format.ts";

/** The bytes of "__proto__". Quorate's clients never write a field of this name, and a decoder would have to rename it. */
const protoKey = [0x5f, 0x5f, 0x70, 0x72, 0x6f, 0x74, 0x6f, 0x5f, 0x5f];

/**
 * Checks in linear time that `bytes` holds exactly one valid value.
 * @returns the strings whose leading byte order mark (BOM) the decoder would drop, so that the caller can protect it.
 * @throws Error that describes the first problem.
 */
export function scanValue(bytes: Uint8Array): readonly BomString[] {
  return new Scan(bytes).run();
}

/** Each parsing method advances `#at` past the element that it is named after, and returns false if that element is malformed. */
class Scan {
  readonly #bytes: Uint8Array;
  readonly #bomStrings: BomString[] = [];
  #at = 0;
  #error: string | null = null;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  run(): readonly BomString[] {
    if (this.#value(0) && this.#remaining() > 0) this.#fail("more bytes than one value");
    if (this.#error !== null) throw new Error(this.#error);
    return this.#bomStrings;
  }

  #remaining(): number {
    return this.#bytes.length - this.#at;
  }

  #fail(what: string): false {
    this.#error ??= `${what} at byte ${this.#at}`;
    return false;
  }

  #skip(length: number): boolean {
    if (length > this.#remaining()) return this.#fail("cut short");
    this.#at += length;
    return true;
  }

  /** Reads a length field of 1, 2 or 4 bytes. Returns -1 if the input ends early. */
  #length(width: number): number {
    const at = this.#at;
    if (!this.#skip(width)) return -1;
    let length = 0;
    for (let n = at; n < at + width; n += 1) length = 256 * length + (this.#bytes[n] as number);
    return length;
  }

  #sized(width: number): boolean {
    const length = this.#length(width);
    return length !== -1 && this.#skip(length);
  }

  #string(width: number): boolean {
    const head = this.#at - 1;
    if (!this.#sized(width)) return false;
    const start = head + 1 + width;
    const length = this.#at - start;
    if (losesBom(this.#bytes, start, length)) this.#bomStrings.push({ head, start, length });
    return true;
  }

  #items(count: number, depth: number): boolean {
    if (count < 0 || count > this.#remaining()) return this.#fail("cut short");
    for (let item = 0; item < count; item += 1) if (!this.#value(depth)) return false;
    return true;
  }

  #entries(count: number, depth: number): boolean {
    if (count < 0 || count * 2 > this.#remaining()) return this.#fail("cut short");
    for (let entry = 0; entry < count; entry += 1) if (!this.#name(depth) || !this.#value(depth)) return false;
    return true;
  }

  #name(depth: number): boolean {
    const token = this.#bytes[this.#at] ?? 0;
    const isShort = token >= 0xa0 && token < 0xc0;
    if (!isShort && (token < 0xd9 || token > 0xdb)) return this.#fail("a name that is no string");
    const start = this.#at + (isShort ? 1 : 1 + (1 << (token - 0xd9)));
    if (!this.#value(depth)) return false;
    const isProto =
      this.#at - start === protoKey.length && protoKey.every((code, i) => this.#bytes[start + i] === code);
    return !isProto || this.#fail("a forbidden name");
  }

  #extension(length: number, depth: number): boolean {
    const type = this.#bytes[this.#at];
    if (length < 0 || type === undefined) return this.#fail("cut short");
    this.#at += 1;
    if (length === 1 && (type === extensions.set || type === extensions.map)) {
      const isList = this.#skip(1) && isArray(this.#bytes[this.#at]);
      return isList ? this.#value(depth) : this.#fail("a set or map without its list");
    }
    const isKnown =
      (type === extensions.undefined && length === 1) ||
      (type === extensions.bigInt && length > 0 && length <= maxBigIntBytes) ||
      (type === extensions.typedArray && length > 0) ||
      type === extensions.timestamp;
    return isKnown ? this.#skip(length) : this.#fail("an extension that values do not use");
  }

  #value(outer: number): boolean {
    const depth = outer + 1;
    if (depth > maxReadDepth) return this.#fail("nested too deep");
    const token = this.#bytes[this.#at];
    if (token === undefined) return this.#fail("cut short");
    this.#at += 1;
    if (token < 0x80 || token >= 0xe0) return true;
    if (token < 0x90) return this.#entries(token & 0x0f, depth);
    if (token < 0xa0) return this.#items(token & 0x0f, depth);
    if (token < 0xc0) return this.#skip(token & 0x1f);
    if (token === 0xc0 || token === 0xc2 || token === 0xc3) return true;
    if (token >= 0xc4 && token <= 0xc6) return this.#sized(1 << (token - 0xc4));
    if (token >= 0xc7 && token <= 0xc9) return this.#extension(this.#length(1 << (token - 0xc7)), depth);
    if (token === 0xca) return this.#skip(4);
    if (token === 0xcb) return this.#skip(8);
    if (token >= 0xcc && token <= 0xd3) return this.#skip(1 << ((token - 0xcc) & 3));
    if (token >= 0xd4 && token <= 0xd8) return this.#extension(1 << (token - 0xd4), depth);
    if (token >= 0xd9 && token <= 0xdb) return this.#string(1 << (token - 0xd9));
    if (token === 0xdc || token === 0xdd) return this.#items(this.#length(token === 0xdc ? 2 : 4), depth);
    if (token === 0xde || token === 0xdf) return this.#entries(this.#length(token === 0xde ? 2 : 4), depth);
    return this.#fail("a byte that MessagePack does not use");
  }
}

function isArray(token: number | undefined): boolean {
  return token !== undefined && ((token >= 0x90 && token < 0xa0) || token === 0xdc || token === 0xdd);
}
