/** The MessagePack of frames: nested arrays of null, booleans, numbers, strings and bytes. */
import { type BomString, createPackr, localBytes, negativeZero, withSpareBoms } from "#protocol/msgpack";

const packr = createPackr({ int64AsType: "number" });

export function packFrame(wire: readonly unknown[]): Uint8Array {
  return packr.pack(packable(wire));
}

/** Replaces what msgpackr would change. An array is copied only if it holds such an item. */
function packable(items: readonly unknown[]): readonly unknown[] {
  let copy: unknown[] | undefined;
  for (let index = 0; index < items.length; index += 1) {
    const item = items[index];
    if (typeof item === "number") {
      if (Object.is(item, -0)) (copy ??= [...items])[index] = negativeZero;
    } else if (typeof item !== "string" && typeof item !== "boolean" && item !== null) {
      const packed = packableObject(item);
      if (packed !== item) (copy ??= [...items])[index] = packed;
    }
  }
  return copy ?? items;
}

function packableObject(item: unknown): unknown {
  if (Array.isArray(item)) return packable(item);
  if (ArrayBuffer.isView(item)) return localBytes(item);
  throw new TypeError(`a frame cannot carry a value of the type ${typeof item}`);
}

/**
 * Byte strings come out as plain Uint8Arrays that may share the frame's memory.
 * @param bytes have passed `scanFrame`.
 * @param bomStrings as `scanFrame` collected them.
 */
export function unpackFrame(bytes: Uint8Array, bomStrings: readonly BomString[] = []): unknown {
  if (bomStrings.length > 0) return packr.unpack(withSpareBoms(bytes, bomStrings));
  // msgpackr returns views of the class that it is given, and the `slice` of a Buffer is no copy.
  return packr.unpack(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length));
}
