/**
 * Builds a value from its stored bytes. The bytes may be hostile: no length field is trusted, so time and memory stay in proportion to the
 * number of bytes (HAZARDS "Bus and decoding").
 */
import { MessagePackReader } from "#machines/protocol/msgpack-reader";
import {
  arrayBufferCode,
  dataViewCode,
  extensions,
  maxBigIntBytes,
  maxDepth,
  subclassCode,
  typedArrays,
} from "./value-format.ts";

/** Clients of 0.1.0 let the members of an innermost Set or Map exceed `maxDepth`. */
const maxReadDepth = maxDepth + 2;

/** Recent ASCII field names, by a hash of their bytes. V8 has interned these strings already, which makes them fast as property keys. */
const recentNames = Array.from({ length: 1024 }, () => "");

/** The result shares no memory with `bytes`. @throws Error that says what is wrong with the bytes. */
export function readValue(bytes: Uint8Array): unknown {
  const reader = new ValueReader(bytes);
  const value = reader.value(1);
  return reader.at === bytes.length ? value : reader.fail("more bytes than one value");
}

class ValueReader extends MessagePackReader {
  #buffer: Buffer | undefined;

  protected utf8(start: number, end: number): string {
    const { bytes } = this;
    this.#buffer ??= Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    return this.#buffer.toString(undefined, start, end);
  }

  value(depth: number): unknown {
    if (depth > maxReadDepth) this.fail("nested too deep");
    const type = this.byte();
    if (type < 0x80) return type;
    if (type < 0x90) return this.#object(type & 0x0f, depth);
    if (type < 0xa0) return this.#array(type & 0x0f, depth);
    if (type < 0xc0) return this.string(type & 0x1f);
    if (type >= 0xe0) return type - 0x100;
    if (type >= 0xde) return this.#object(this.uint(type === 0xde ? 2 : 4), depth);
    if (type >= 0xdc) return this.#array(this.uint(type === 0xdc ? 2 : 4), depth);
    if (type >= 0xc4 && type <= 0xc6) return Buffer.from(this.#view(this.uint(1 << (type - 0xc4))));
    if (type >= 0xc7 && type <= 0xc9) return this.#extension(this.uint(1 << (type - 0xc7)), depth);
    if (type >= 0xd4 && type <= 0xd8) return this.#extension(1 << (type - 0xd4), depth);
    if (type === 0xcf) return this.#uint64();
    if (type === 0xd3) return BigInt.asIntN(64, this.#uint64());
    return this.scalar(type);
  }

  #view(length: number): Uint8Array {
    const start = this.skip(length);
    return this.bytes.subarray(start, start + length);
  }

  #uint64(): bigint {
    return (BigInt(this.uint(4)) << 32n) | BigInt(this.uint(4));
  }

  #array(count: number, depth: number): unknown[] {
    const items: unknown[] = [];
    for (let index = 0; index < count; index += 1) items.push(this.value(depth + 1));
    return items;
  }

  #object(count: number, depth: number): object {
    const object: Record<string, unknown> = {};
    for (let index = 0; index < count; index += 1) {
      const name = this.#name();
      if (name === "__proto__") this.fail("a forbidden name");
      const value = this.value(depth + 1);
      try {
        object[name] = value;
      } catch {
        // The application has frozen Object.prototype, and the name is one of its properties.
        Object.defineProperty(object, name, { value, enumerable: true, writable: true, configurable: true });
      }
    }
    return object;
  }

  #name(): string {
    const type = this.byte();
    if (type >= 0xd9 && type <= 0xdb) return this.scalar(type) as string;
    if (type < 0xa0 || type >= 0xc0) this.fail("a name that is no string");
    const length = type & 0x1f;
    const { bytes } = this;
    const start = this.skip(length);
    let hash = length;
    let bits = 0;
    for (let at = start; at < this.at; at += 1) {
      hash = (Math.imul(hash, 31) + (bytes[at] as number)) | 0;
      bits |= bytes[at] as number;
    }
    const slot = hash & (recentNames.length - 1);
    const recent = recentNames[slot] as string;
    let isSame = recent.length === length;
    for (let index = 0; isSame && index < length; index += 1)
      isSame = recent.charCodeAt(index) === bytes[start + index];
    if (isSame) return recent;
    this.at = start;
    const name = this.string(length);
    if (bits < 0x80) recentNames[slot] = name;
    return name;
  }

  #extension(length: number, depth: number): unknown {
    const type = this.byte();
    // eslint-disable-next-line no-restricted-globals -- a stored date, not the clock
    if (type === extensions.timestamp) return new Date(this.#time(length));
    if (type === extensions.typedArray && length > 0) return this.#typedArray(length);
    if (type === extensions.bigInt && length > 0 && length <= maxBigIntBytes)
      return BigInt.asIntN(8 * length, BigInt(`0x${Buffer.from(this.#view(length)).toString("hex")}`));
    if (length !== 1 || (type !== extensions.undefined && type !== extensions.set && type !== extensions.map))
      this.fail("an extension that values do not use");
    this.skip(1);
    if (type === extensions.undefined) return undefined;
    const items = this.value(depth + 1);
    if (!Array.isArray(items)) return this.fail("a set or map without its list");
    if (type === extensions.set) return new Set(items);
    return items.every(Array.isArray) ? new Map(items as [unknown, unknown][]) : this.fail("a map without pairs");
  }

  /** Milliseconds since 1970. */
  #time(length: number): number {
    if (length === 4) return 1000 * this.uint(4);
    if (length === 8) {
      const high = this.uint(4);
      return Math.floor((high >>> 2) / 1e6) + 1000 * ((high & 3) * 2 ** 32 + this.uint(4));
    }
    if (length === 12) return Math.floor(this.uint(4) / 1e6) + 1000 * ((this.uint(4) | 0) * 2 ** 32 + this.uint(4));
    this.skip(length);
    return Number.NaN;
  }

  #typedArray(length: number): object {
    const code = this.byte();
    const { buffer } = new Uint8Array(this.#view(length - 1));
    if (code === arrayBufferCode) return buffer;
    if (code === dataViewCode) return new DataView(buffer);
    const Kind = code === subclassCode ? Uint8Array : typedArrays[code];
    return Kind === undefined ? this.fail("an unknown typed array") : new Kind(buffer);
  }
}
