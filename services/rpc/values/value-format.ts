/**
 * The stored format of values: MessagePack with the extensions below. Except for `map`, they are the extensions that msgpackr uses with its option
 * `moreTypes`. Clients of every release must be able to read this format, so any addition needs a feature gate (protocol/cluster/features.ts).
 */

/** The maximum nesting depth. A Set takes two levels, and a Map three. */
export const maxDepth = 100;
/**
 * Reads accept two more levels than writes, because clients of 0.1.0 let the members of an innermost Set or Map exceed
 * `maxDepth`.
 */
export const maxReadDepth = maxDepth + 2;
/** The longest bigint, in bytes of its two's complement. */
export const maxBigIntBytes = 1024;

export const extensions = {
  /** The payload is one ignored byte. */
  undefined: 0x00,
  /** The payload is the number in big-endian two's complement. */
  bigInt: 0x42,
  /** The payload is one ignored byte. An array of pairs follows the extension. */
  map: 0x4d,
  /** The payload is one ignored byte. An array follows the extension. */
  set: 0x73,
  /** The payload is one byte for the array's type, followed by the array's bytes. */
  typedArray: 0x74,
  /** MessagePack's own timestamp. Any length other than 4, 8 and 12 is an invalid Date. */
  timestamp: 0xff,
} as const;

/** The typed arrays, indexed by the code of their type. */
export const typedArrays = [
  Int8Array,
  Uint8Array,
  Uint8ClampedArray,
  Int16Array,
  Uint16Array,
  Int32Array,
  Uint32Array,
  Float32Array,
  Float64Array,
  BigInt64Array,
  BigUint64Array,
] as const;
export const arrayBufferCode = 16;
export const dataViewCode = 17;
/** Clients of 0.1.0 write this code for a subclass of a typed array. The type of its elements is unknown, so it reads as a Uint8Array. */
export const subclassCode = 255;
