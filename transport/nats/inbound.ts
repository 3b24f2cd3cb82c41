/**
 * Reads a NATS socket into chunks that end at message boundaries. The NATS client hands out a message that lies within one chunk as a view, but joins
 * any other in a buffer that it regrows and copies. So a large message gets one buffer of its exact size here, and the socket reads directly into it.
 */
import { Buffer } from "node:buffer";
import type { OnReadOpts } from "node:net";

const scratchBytes = 64 * 1024;
/** A larger message is delivered in pieces, so that its header alone cannot claim more memory than this. */
export const maxChunkBytes = 8 * 2 ** 20;
export const maxLineBytes = 2 ** 20;
/** The NATS client 3.5 has this limit too. Version 3.3 would collect a message of any size. */
const maxPayloadBytes = 64 * 2 ** 20;
const newline = 0x0a;
const zero = 0x30;
const crlfBytes = 2;
const nothing = Buffer.alloc(0);

/** Returns the number of bytes that follow a protocol line: the payload and its CRLF after MSG and HMSG, and otherwise 0. */
function bytesAfter(bytes: Buffer, start: number, lineEnd: number): number {
  // No other operation of a server begins with M or H.
  const first = (bytes[start] as number) | 0x20;
  if (first !== 0x6d && first !== 0x68) return 0;
  let at = lineEnd;
  while ((bytes[at] as number) <= 0x20) at -= 1;
  let size = 0;
  for (let unit = 1; (bytes[at] as number) >= zero && (bytes[at] as number) <= zero + 9; unit *= 10, at -= 1)
    size += unit * ((bytes[at] as number) - zero);
  return size + crlfBytes;
}

export class Inbound {
  /** The option `onread` of the socket. */
  readonly onread: OnReadOpts = {
    buffer: () => this.#target?.subarray(this.#filled) ?? this.#scratch,
    callback: (count) => {
      if (this.#target === null) this.#split(this.#scratch.subarray(0, count));
      else this.#advance(count);
      return true;
    },
  };
  /** Called when there are chunks to take. */
  onChunk: () => void = () => undefined;
  readonly #scratch = Buffer.allocUnsafeSlow(scratchBytes);
  readonly #onOversize: () => void;
  #chunks: Uint8Array[] = [];
  /** The beginning of a line whose end has not arrived. */
  #partialLine: Buffer = nothing;
  /** The buffer of an incomplete message, or null between messages. */
  #target: Buffer | null = null;
  #filled = 0;
  /** The bytes of that message that do not fit into `#target`. */
  #beyond = 0;

  /** @param onOversize called if a line exceeds `maxLineBytes`, or a message `maxPayloadBytes`. It must close the socket. */
  constructor(onOversize: () => void) {
    this.#onOversize = onOversize;
  }

  /** Takes bytes that were read without `onread`. */
  push(bytes: Buffer): void {
    let at = 0;
    while (this.#target !== null && at < bytes.length) {
      const count = bytes.copy(this.#target, this.#filled, at);
      at += count;
      this.#advance(count);
    }
    if (at < bytes.length) this.#split(bytes.subarray(at));
  }

  /** Removes and returns the chunks that have arrived. The caller owns their bytes. */
  take(): Uint8Array[] {
    const chunks = this.#chunks;
    this.#chunks = [];
    return chunks;
  }

  #split(read: Buffer): void {
    const bytes = this.#partialLine.length === 0 ? read : Buffer.concat([this.#partialLine, read]);
    let whole = 0;
    let end = 0;
    while (end <= bytes.length) {
      whole = end;
      const lineEnd = bytes.indexOf(newline, whole);
      if (lineEnd < 0) break;
      end = lineEnd + 1 + bytesAfter(bytes, whole, lineEnd);
    }
    this.#partialLine = nothing;
    if (end - bytes.length > maxPayloadBytes + crlfBytes) this.#onOversize();
    else if (end > bytes.length) {
      this.#expect(end - whole);
      this.#filled = bytes.copy(this.#target as Buffer, 0, whole);
    } else if (bytes.length - whole > maxLineBytes) this.#onOversize();
    else if (whole < bytes.length) this.#partialLine = Buffer.from(bytes.subarray(whole));
    if (whole > 0) this.#deliver(Buffer.from(bytes.subarray(0, whole)));
  }

  #expect(count: number): void {
    this.#target = count === 0 ? null : Buffer.allocUnsafeSlow(Math.min(count, maxChunkBytes));
    this.#filled = 0;
    this.#beyond = Math.max(0, count - maxChunkBytes);
  }

  #advance(count: number): void {
    const target = this.#target as Buffer;
    this.#filled += count;
    if (this.#filled < target.length) return;
    this.#expect(this.#beyond);
    this.#deliver(target);
  }

  #deliver(chunk: Uint8Array): void {
    this.#chunks.push(chunk);
    this.onChunk();
  }
}
