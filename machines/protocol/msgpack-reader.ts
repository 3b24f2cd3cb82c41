/** Reads the MessagePack types that frames and values share. It is the counterpart of msgpack-writer.ts. */

/** Up to this length, ASCII is decoded faster here than by a call into Node.js. */
const shortLength = 32;
/** For each short length, the arguments of `String.fromCharCode`. */
const codesOfLength = Array.from({ length: shortLength + 1 }, (_, length) => Array.from({ length }, () => 0));
const floatBytes = new Uint8Array(8);
const floatView = new DataView(floatBytes.buffer);

/** Each method throws a plain Error if the bytes do not hold what it reads. */
export abstract class MessagePackReader {
  readonly bytes: Uint8Array;
  at = 0;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  /** Decodes these bytes as UTF-8. It must keep a leading U+FEFF, which a TextDecoder drops by default. */
  protected abstract utf8(start: number, end: number): string;

  fail(what: string): never {
    throw new Error(`${what} at byte ${this.at}`);
  }

  /** Moves over so many bytes. @returns where they begin. */
  skip(length: number): number {
    const start = this.at;
    if (length > this.bytes.length - start) this.fail("cut short");
    this.at = start + length;
    return start;
  }

  byte(): number {
    return this.bytes[this.skip(1)] as number;
  }

  /** An unsigned big-endian number. */
  uint(width: number): number {
    let value = 0;
    for (let at = this.skip(width); at < this.at; at += 1) value = 256 * value + (this.bytes[at] as number);
    return value;
  }

  string(length: number): string {
    const start = this.skip(length);
    const { bytes } = this;
    if (length <= shortLength) {
      const codes = codesOfLength[length] as number[];
      let bits = 0;
      for (let index = 0; index < length; index += 1) bits |= codes[index] = bytes[start + index] as number;
      if (bits < 0x80) return String.fromCharCode.apply(null, codes);
    }
    return this.utf8(start, start + length);
  }

  /** Reads what follows the type byte of nil, a boolean, a float, an integer of at most 32 bits, or a string with a length field. */
  scalar(type: number): null | boolean | number | string {
    switch (type) {
      case 0xc0:
        return null;
      case 0xc2:
        return false;
      case 0xc3:
        return true;
      case 0xca:
        return this.#float(4).getFloat32(0);
      case 0xcb:
        return this.#float(8).getFloat64(0);
      case 0xcc:
      case 0xcd:
      case 0xce:
        return this.uint(1 << (type - 0xcc));
      case 0xd0:
        return (this.byte() << 24) >> 24;
      case 0xd1:
        return (this.uint(2) << 16) >> 16;
      case 0xd2:
        return this.uint(4) | 0;
      case 0xd9:
      case 0xda:
      case 0xdb:
        return this.string(this.uint(1 << (type - 0xd9)));
      default:
        return this.fail("a byte that MessagePack does not use");
    }
  }

  #float(width: number): DataView {
    const start = this.skip(width);
    for (let index = 0; index < width; index += 1) floatBytes[index] = this.bytes[start + index] as number;
    return floatView;
  }
}
