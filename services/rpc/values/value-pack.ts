/** Packs and unpacks values with msgpackr, and registers the extensions of value-format.ts that it lacks or treats differently. */
import { addExtensions, createPackr, setReader, withSpareBoms } from "#protocol/msgpack";
import { arrayBufferCode, dataViewCode, extensions, subclassCode, typedArrays } from "./value-format.ts";
import { scanValue } from "./value-scan.ts";

/** Stands in for a Map, which msgpackr would write like an object. */
export class PackedMap {
  readonly items: unknown[];

  constructor(items: unknown[]) {
    this.items = items;
  }
}

/** Stands in for a Set. msgpackr preserves a Set only with its option `moreTypes`, which would also change the encoding of byte arrays. */
export class PackedSet {
  readonly items: unknown[];

  constructor(items: unknown[]) {
    this.items = items;
  }
}

/** Stands in for a typed array, an ArrayBuffer or a DataView. msgpackr does not recognize those of a subclass or of another realm. */
export class PackedView {
  readonly payload: Uint8Array;

  constructor(code: number, bytes: Uint8Array) {
    this.payload = Buffer.allocUnsafe(1 + bytes.length);
    this.payload[0] = code;
    this.payload.set(bytes, 1);
  }
}

function checkedPairs(pairs: unknown[]): [unknown, unknown][] {
  if (!pairs.every(Array.isArray)) throw new Error("a map without pairs");
  return pairs as [unknown, unknown][];
}

const readMap = (pairs: unknown[]): object => new Map(checkedPairs(pairs));

function unpackView(payload: Uint8Array): object {
  const code = payload[0] as number;
  const { buffer } = new Uint8Array(payload.subarray(1));
  if (code === arrayBufferCode) return buffer;
  if (code === dataViewCode) return new DataView(buffer);
  const Kind = code === subclassCode ? Uint8Array : typedArrays[code];
  if (Kind === undefined) throw new Error("an unknown typed array");
  return new Kind(buffer);
}

const itemsOf = ({ items }: PackedMap | PackedSet): unknown[] => items;
addExtensions(
  { Class: PackedMap, type: extensions.map, write: itemsOf, read: readMap },
  { Class: PackedSet, type: extensions.set, write: itemsOf, read: (items: unknown[]) => new Set(items) },
  { Class: PackedView, type: extensions.typedArray, pack: ({ payload }: PackedView) => payload, unpack: unpackView },
);

const packr = createPackr({ mapsAsObjects: true, copyBuffers: true });
const mapPackr = createPackr({ mapsAsObjects: false, copyBuffers: true });

/** @param packable the result of a `ValueWalk`. */
export function packValue(packable: unknown): Uint8Array {
  return packr.pack(packable);
}

/** Validates and decodes a packed value. The result shares no memory with `bytes`. @throws Error that says what is wrong with the bytes. */
export function unpackValue(bytes: Uint8Array): unknown {
  const bomStrings = scanValue(bytes);
  const source = bomStrings.length === 0 ? bytes : withSpareBoms(bytes, bomStrings);
  // msgpackr decodes binary fields as Buffers only if its input is a Buffer.
  const buffer = Buffer.from(source.buffer, source.byteOffset, source.length);
  try {
    return packr.unpack(buffer);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    return unpackByDefinition(buffer);
  }
}

/**
 * Decodes objects as Maps, and converts them with `Object.fromEntries`, which defines fields instead of assigning them. msgpackr's own assignment
 * throws for a field name such as `toString` if the application has frozen Object.prototype.
 */
function unpackByDefinition(buffer: Uint8Array): unknown {
  // Real Maps stay wrapped meanwhile. The reader is replaced in msgpackr's table, because the one there may belong to another copy of this package.
  setReader(extensions.map, (pairs) => new PackedMap(checkedPairs(pairs)));
  try {
    return withObjects(mapPackr.unpack(buffer));
  } finally {
    setReader(extensions.map, readMap);
  }
}

function withObjects(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withObjects);
  if (value instanceof Set) return new Set([...value].map(withObjects));
  if (value instanceof PackedMap) return new Map(value.items.map(withObjects) as [unknown, unknown][]);
  if (value instanceof Map) return Object.fromEntries([...value].map(withObjects) as [string, unknown][]);
  return value;
}
