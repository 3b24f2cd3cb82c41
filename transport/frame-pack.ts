/** The MessagePack of frames: nested arrays of null, booleans, numbers, strings and bytes. */
import { MessagePackReader } from "#machines/protocol/msgpack-reader";
import { MessagePackWriter } from "#machines/protocol/msgpack-writer";

const writer = new MessagePackWriter((bytes) => Buffer.allocUnsafeSlow(bytes));

export function packFrame(wire: readonly unknown[]): Uint8Array {
  writer.discard();
  write(wire);
  return writer.take();
}

function write(wire: unknown): void {
  if (typeof wire === "number") writer.number(wire);
  else if (typeof wire === "string") writer.string(wire);
  else if (wire === null) writer.byte(0xc0);
  else if (typeof wire === "boolean") writer.byte(wire ? 0xc3 : 0xc2);
  else if (Array.isArray(wire)) {
    writer.arrayHead(wire.length);
    for (const item of wire) write(item);
  } else if (ArrayBuffer.isView(wire)) writer.binary(wire as Uint8Array);
  else throw new TypeError(`a frame cannot carry a value of the type ${typeof wire}`);
}

/** Byte strings come out as plain Uint8Arrays that share the frame's memory. @param bytes have passed `scanFrame`. */
export function unpackFrame(bytes: Uint8Array): unknown {
  return new FrameUnpacker(bytes).value();
}

class FrameUnpacker extends MessagePackReader {
  // The getters of a typed array are slow.
  readonly #memory = this.bytes.buffer;
  readonly #offset = this.bytes.byteOffset;
  #buffer: Buffer | undefined;

  protected utf8(start: number, end: number): string {
    this.#buffer ??= Buffer.from(this.#memory, this.#offset, this.bytes.length);
    return this.#buffer.toString(undefined, start, end);
  }

  value(): unknown {
    const type = this.byte();
    if (type < 0x80) return type;
    if (type >= 0xe0) return type - 0x100;
    if (type < 0xa0) return this.#array(type & 0x0f);
    if (type < 0xc0) return this.string(type & 0x1f);
    if (type >= 0xc4 && type <= 0xc6) {
      const length = this.uint(1 << (type - 0xc4));
      return new Uint8Array(this.#memory, this.#offset + this.skip(length), length);
    }
    if (type >= 0xdc) return this.#array(this.uint(type === 0xdc ? 2 : 4));
    if (type === 0xcf) return this.uint(4) * 2 ** 32 + this.uint(4);
    if (type === 0xd3) return (this.uint(4) | 0) * 2 ** 32 + this.uint(4);
    return this.scalar(type);
  }

  #array(count: number): unknown[] {
    const items = new Array<unknown>(count);
    for (let index = 0; index < count; index += 1) items[index] = this.value();
    return items;
  }
}
