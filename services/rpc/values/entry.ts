/** Turns a stored value into the entry that a user receives. */
import { expiryIn, valueIn } from "#machines/protocol/expiry";
import type { Entry } from "#machines/protocol/public-types";
import { decodeValue } from "./values.ts";

/** @throws QuorateError CORRUPT when the bytes are no value that a client writes. */
export function entryOf<T>(key: string, bytes: Uint8Array, version: string, mayShare = false): Entry<T> {
  const expiry = expiryIn(bytes);
  const value = decodeValue(expiry === null ? bytes : valueIn(bytes), key, mayShare) as T;
  return expiry === null || expiry.ttlMs === 0
    ? { key, value, version }
    : { key, value, version, expiresInMs: expiry.ttlMs };
}
