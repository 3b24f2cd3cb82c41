/** Converts between users' values and the opaque bytes that nodes store. docs/reference/API.md lists the stored form of each kind of value. */
import { QuorateError } from "#common/errors";
import { messageOf } from "#common/realms";
import { invalid, formatArgument } from "../arguments.ts";
import { packValue, unpackValue } from "./value-pack.ts";
import { Unstorable, ValueWalk } from "./value-walk.ts";

/** The longest path that a message shows. */
const maxPathLength = 200;

/** The symbol is registered, because the command line's bundle and the library each have a copy of this module. */
const encodedMark = Symbol.for("quorate.encoded");

/** Marks the bytes of an encoded value, so that a write takes them in place of that value. */
export function asEncoded(bytes: Uint8Array): Uint8Array {
  return Object.assign(bytes.subarray(), { [encodedMark]: true });
}

/** Reverses `asEncoded`, and returns any other value as it is. */
export function asDecoded(value: unknown, key: string): unknown {
  return isEncoded(value) ? decodeValue(value, key) : value;
}

export function isEncoded(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && encodedMark in value;
}

/**
 * @throws QuorateError INVALID_ARGUMENT when a part cannot be stored (the message names its path), or when the bytes
 * would be more than `maxBytes`.
 */
export function encodeValue(value: unknown, maxBytes: number): Uint8Array {
  if (value === undefined) throw invalid("the value is undefined: use null for an empty value, or delete the key");
  let bytes: Uint8Array;
  try {
    bytes = isEncoded(value) ? value.subarray() : packValue(new ValueWalk(maxBytes).packable(value));
  } catch (thrown) {
    throw refusalOf(thrown, maxBytes);
  }
  if (bytes.length > maxBytes) throw tooLarge(maxBytes);
  return bytes;
}

/** Converts what a `ValueWalk` has thrown into an error for the caller. */
export function refusalOf(thrown: unknown, maxBytes: number): QuorateError {
  const error = Unstorable.at("value", thrown);
  return error instanceof Unstorable ? toInvalidArgument(error) : tooLarge(maxBytes);
}

function toInvalidArgument({ path, message, cause }: Unstorable): QuorateError {
  const place = path.length > maxPathLength ? `${path.slice(0, maxPathLength)}…` : path;
  return new QuorateError("INVALID_ARGUMENT", `${place} ${message}`, cause === undefined ? undefined : { cause });
}

function tooLarge(maxBytes: number): QuorateError {
  return invalid(`the value is too large: at most ${maxBytes} bytes are allowed. Split it, or store a reference`);
}

/**
 * Decodes a stored value.
 * @param key names the value in an error message.
 * @param mayShare the caller owns `bytes`, so a large Buffer value may share their memory.
 * @throws QuorateError CORRUPT if `bytes` is not a result of `encodeValue`.
 */
export function decodeValue(bytes: Uint8Array, key: string, mayShare = false): unknown {
  const head = bufferHeadBytes(bytes, 0, bytes.length);
  if (head > 0) {
    // A value that shares memory keeps the whole underlying buffer alive. So share only if the value fills more than 1/8 of that buffer, and is so
    // large that a frame holds at most one such value.
    const isShared = mayShare && bytes.length > 40_000 && 8 * bytes.length > bytes.buffer.byteLength;
    return isShared
      ? Buffer.from(bytes.buffer, bytes.byteOffset + head, bytes.length - head)
      : Buffer.from(bytes.subarray(head));
  }
  try {
    return unpackValue(bytes);
  } catch (cause) {
    throw corrupt(key, messageOf(cause), cause);
  }
}

/** Returns the length of the MessagePack header if the given range encodes exactly one Buffer, and otherwise 0. */
export function bufferHeadBytes(bytes: Uint8Array, start: number, length: number): number {
  const token = bytes[start] ?? 0;
  if (token < 0xc4 || token > 0xc6) return 0;
  const head = 1 + (1 << (token - 0xc4));
  let size = 0;
  for (let at = 1; at < head; at += 1) size = 256 * size + (bytes[start + at] ?? 0);
  return head + size === length ? head : 0;
}

function corrupt(key: string, what: string, cause?: unknown): QuorateError {
  const message = `the stored value of ${formatArgument(key)} is no value that a client writes (${what}): put or delete the key to repair it`;
  return new QuorateError("CORRUPT", message, { cause });
}
