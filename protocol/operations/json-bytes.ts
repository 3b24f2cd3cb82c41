/** JSON in UTF-8, the form of the small requests and records of the features. */
const encoder = new TextEncoder();
const decoder = new TextDecoder();

export function toJsonBytes(value: unknown): Uint8Array {
  return encoder.encode(JSON.stringify(value));
}

/** @returns undefined if the bytes are null or malformed. */
export function fromJsonBytes(bytes: Uint8Array | null): unknown {
  try {
    return bytes === null ? undefined : JSON.parse(decoder.decode(bytes));
  } catch {
    return undefined;
  }
}
