/**
 * The only module that imports msgpackr. It loads the self-contained build `index-no-eval`, which has its own table of extensions:
 * an application's `addExtension` from "msgpackr" does not reach it. See docs/internals/decisions/0027-values.md.
 */
import { addExtension, Packr } from "msgpackr/index-no-eval";

const common = { useRecords: false, variableMapSize: true, useBigIntExtension: true, useToJSON: false };

export function createPackr(options: ConstructorParameters<typeof Packr>[0]): Packr {
  return new Packr({ ...common, ...options });
}

/**
 * Reserves space in msgpackr's output. msgpackr passes this function to an extension as its second argument, although
 * its type declarations omit that.
 */
type Allocate = (bytes: number) => {
  readonly target: Uint8Array;
  readonly targetView: DataView;
  readonly position: number;
};

/** msgpackr requires a type code for every extension. An extension that uses `Allocate` never writes this code. */
const unusedType = 0x7f;

function packBytes(bytes: Uint8Array, allocate: Allocate): void {
  const { length } = bytes;
  const width = length < 0x100 ? 1 : length < 0x1_00_00 ? 2 : 4;
  const { target, position } = allocate(1 + width + length);
  target[position] = 0xc4 + (width >> 1);
  for (let index = 0; index < width; index += 1) target[position + width - index] = length >>> (8 * index);
  target.set(bytes, position + 1 + width);
}

/**
 * Registers msgpackr extensions. msgpackr tests an object against each extension with `instanceof`, newest extension first, and reaches its built-in
 * one for byte arrays almost last. Byte arrays are the most frequent objects in frames, so for speed this function also registers an extension for
 * them, which is tested first.
 */
export function addExtensions(...extensions: Parameters<typeof addExtension>[0][]): void {
  for (const extension of extensions) addExtension(extension);
  addExtension({ Class: Uint8Array, type: unusedType, pack: packBytes as never });
}

/** Replaces the function that decodes an extension. */
export function setReader(type: number, read: (items: unknown[]) => object): void {
  addExtension({ type, read });
}

class NegativeZero {
  readonly value = -0;
}

/** msgpackr writes -0 as the integer 0. It writes this stand-in as the float -0. */
export const negativeZero: object = new NegativeZero();

function packNegativeZero({ value }: NegativeZero, allocate: Allocate): void {
  const { targetView, position } = allocate(9);
  targetView.setUint8(position, 0xcb);
  targetView.setFloat64(position + 1, value);
}

class LateDate {
  readonly ms: number;

  constructor(ms: number) {
    this.ms = ms;
  }
}

/**
 * Returns a Date, or a stand-in for one after 2106, which is stored as a timestamp of 96 bits. msgpackr would use 64 bits
 * until 2514, and stored values are compared by their bytes.
 */
export function packableDate(ms: number): object {
  // eslint-disable-next-line no-restricted-globals -- a stored date, not the clock
  return ms >= 2 ** 32 * 1000 ? new LateDate(ms) : new Date(ms);
}

function packLateDate({ ms }: LateDate, allocate: Allocate): void {
  const { target, targetView, position } = allocate(15);
  target.set([0xc7, 12, 0xff], position);
  targetView.setUint32(position + 3, (ms % 1000) * 1e6);
  targetView.setBigInt64(position + 7, BigInt(ms) / 1000n);
}

addExtensions(
  { Class: NegativeZero, type: unusedType, pack: packNegativeZero as never },
  { Class: LateDate, type: unusedType, pack: packLateDate as never },
);

/**
 * Returns the view as a Uint8Array of this realm. msgpackr recognizes bytes by `instanceof`, which fails for another
 * realm's, such as a Buffer under Jest.
 */
export function localBytes(view: ArrayBufferView): Uint8Array {
  return view instanceof Uint8Array ? view : new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
}

/** msgpackr decodes strings of more bytes than this with a TextDecoder, which drops one leading U+FEFF (a byte order mark, BOM). */
const maxIntactBytes = 64;
const bom = [0xef, 0xbb, 0xbf];

/**
 * Whether msgpackr drops a leading BOM. False if it finds no TextDecoder, or if a later version keeps the character.
 */
const dropsBom = ((): boolean => {
  const packr = createPackr({});
  const text = "\ufeff".padEnd(maxIntactBytes, "x");
  return packr.unpack(packr.pack(text)) !== text;
})();

/** A string that would lose its first character: the offsets of its type byte and of its text, and the text's length in bytes. */
export interface BomString {
  readonly head: number;
  readonly start: number;
  readonly length: number;
}

/** Whether msgpackr would drop the first character of the string whose text is at `start`. */
export function losesBom(bytes: Uint8Array, start: number, length: number): boolean {
  return (
    length > maxIntactBytes &&
    bytes[start] === bom[0] &&
    bytes[start + 1] === bom[1] &&
    bytes[start + 2] === bom[2] &&
    dropsBom
  );
}

/**
 * Returns a copy in which each of these strings begins with a second BOM, for the decoder to drop. Arrays and maps
 * count elements, not bytes, so only the headers of the strings change.
 */
export function withSpareBoms(bytes: Uint8Array, strings: readonly BomString[]): Uint8Array {
  const str32HeadBytes = 5;
  const copy = new Uint8Array(bytes.length + strings.length * (str32HeadBytes + bom.length));
  const view = new DataView(copy.buffer);
  let from = 0;
  let to = 0;
  for (const { head, start, length } of strings) {
    copy.set(bytes.subarray(from, head), to);
    to += head - from;
    view.setUint8(to, 0xdb);
    view.setUint32(to + 1, bom.length + length);
    copy.set(bom, to + str32HeadBytes);
    to += str32HeadBytes + bom.length;
    from = start;
  }
  copy.set(bytes.subarray(from), to);
  return copy.subarray(0, to + bytes.length - from);
}
