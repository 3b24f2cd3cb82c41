/**
 * Writes the MessagePack types that frames and values share. docs/decisions/0027-values.md explains why no library does this.
 * Format: https://github.com/msgpack/msgpack/blob/master/spec.md
 */

/** Results are views of a slab of at least this size, because an allocation costs more than encoding a small value. */
const slabBytes = 32 * 1024;
/** Below this length, a loop copies ASCII faster than a call into Node.js. */
const shortLength = 32;
/** Room beside the bytes of a string: for its head, and for one character more, whose absence shows that nothing was cut off. */
const stringSpareBytes = 16;

/** The part of Node.js's Buffer that the writer needs. */
export interface Slab extends Uint8Array {
  /** Writes as many whole characters as fit, in UTF-8. @returns the number of bytes. */
  write(text: string, offset: number): number;
}

export class MessagePackWriter {
  readonly #allocate: (bytes: number) => Slab;
  #slab: Slab;
  #view: DataView;
  #start = 0;
  #at = 0;

  /** @param allocate returns memory that nobody else uses. It need not be zeroed. */
  constructor(allocate: (bytes: number) => Slab) {
    this.#allocate = allocate;
    this.#slab = allocate(0);
    this.#view = new DataView(this.#slab.buffer);
  }

  /** The number of bytes written since the last `take` or `discard`. */
  get length(): number {
    return this.#at - this.#start;
  }

  /** Returns what was written. The writer never changes these bytes again. */
  take(): Uint8Array {
    const bytes = this.since(0);
    this.#start = this.#at;
    return bytes;
  }

  /** A view of what was written after `length` had this value. */
  since(length: number): Uint8Array {
    return this.#slab.subarray(this.#start + length, this.#at);
  }

  discard(): void {
    this.#at = this.#start;
  }

  byte(byte: number): void {
    this.#reserve(1);
    this.#slab[this.#at++] = byte;
  }

  /** Writes a type byte and an unsigned big-endian number. */
  head(type: number, value: number, width: 1 | 2 | 4): void {
    this.#reserve(5);
    this.#slab[this.#at++] = type;
    this.uint(value, width);
  }

  uint(value: number, width: 1 | 2 | 4): void {
    this.#reserve(4);
    if (width === 1) this.#slab[this.#at] = value;
    else if (width === 2) this.#view.setUint16(this.#at, value);
    else this.#view.setUint32(this.#at, value);
    this.#at += width;
  }

  /** Writes the low 64 bits, without a type byte. */
  uint64(value: bigint): void {
    this.#reserve(8);
    this.#view.setBigUint64(this.#at, value);
    this.#at += 8;
  }

  /** Writes a length in 1, 2 or 4 bytes. The type bytes of the three widths are consecutive, and `type8` is the first. */
  sized(type8: number, length: number): void {
    if (length < 0x100) this.head(type8, length, 1);
    else if (length < 0x1_00_00) this.head(type8 + 1, length, 2);
    else this.head(type8 + 2, length, 4);
  }

  /** Integers beyond 32 bits, and -0, are written as floats: the 64-bit integer types stand for bigints. */
  number(value: number): void {
    if (value >>> 0 === value && (value !== 0 || 1 / value > 0)) {
      if (value < 0x80) this.byte(value);
      else this.sized(0xcc, value);
    } else if (value < 0 && (value | 0) === value) {
      if (value >= -0x20) this.byte(value & 0xff);
      else if (value >= -0x80) this.head(0xd0, value, 1);
      else if (value >= -0x80_00) this.head(0xd1, value, 2);
      else this.head(0xd2, value, 4);
    } else {
      this.#reserve(9);
      this.#slab[this.#at] = 0xcb;
      this.#view.setFloat64(this.#at + 1, value);
      this.#at += 9;
    }
  }

  /** A lone surrogate is written as U+FFFD. */
  string(text: string): void {
    if (!this.shortAscii(text)) this.utf8(text);
  }

  /** Writes the string if it is short and ASCII. @returns whether it is. */
  shortAscii(text: string): boolean {
    const { length } = text;
    if (length >= shortLength) return false;
    this.#reserve(shortLength);
    const slab = this.#slab;
    let at = this.#at;
    slab[at++] = 0xa0 | length;
    for (let index = 0; index < length; index += 1) {
      const unit = text.charCodeAt(index);
      if (unit > 0x7f) return false;
      slab[at++] = unit;
    }
    this.#at = at;
    return true;
  }

  utf8(text: string): void {
    // Counting the bytes takes as long as writing them, so the first attempt assumes ASCII.
    this.#reserve(text.length + stringSpareBytes);
    let from = this.#at + stringHeadBytes(text.length);
    let size = this.#slab.write(text, from);
    if (this.#at + size + stringSpareBytes > this.#slab.length) {
      this.#reserve(3 * text.length + stringSpareBytes);
      from = this.#at + stringHeadBytes(text.length);
      size = this.#slab.write(text, from);
    }
    const to = this.#at + stringHeadBytes(size);
    if (to !== from) this.#slab.copyWithin(to, from, from + size);
    if (size < 0x20) this.byte(0xa0 | size);
    else this.sized(0xd9, size);
    this.#at += size;
  }

  binary(bytes: Uint8Array): void {
    this.sized(0xc4, bytes.length);
    this.raw(bytes);
  }

  raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#slab.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  arrayHead(count: number): void {
    if (count < 0x10) this.byte(0x90 | count);
    else if (count < 0x1_00_00) this.head(0xdc, count, 2);
    else this.head(0xdd, count, 4);
  }

  mapHead(count: number): void {
    if (count < 0x10) this.byte(0x80 | count);
    else if (count < 0x1_00_00) this.head(0xde, count, 2);
    else this.head(0xdf, count, 4);
  }

  #reserve(bytes: number): void {
    if (this.#at + bytes > this.#slab.length) this.#grow(bytes);
  }

  #grow(bytes: number): void {
    const { length } = this;
    const slab = this.#allocate(bytes + 2 * length + slabBytes);
    slab.set(this.since(0));
    this.#slab = slab;
    this.#view = new DataView(slab.buffer, slab.byteOffset, slab.length);
    this.#start = 0;
    this.#at = length;
  }
}

function stringHeadBytes(size: number): number {
  return size < 0x20 ? 1 : size < 0x100 ? 2 : size < 0x1_00_00 ? 3 : 5;
}
