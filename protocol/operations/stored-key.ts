/**
 * How the keys of users share an ensemble with internal keys. An internal key is U+0000 followed by a lowercase letter:
 * locks, counters, sessions and a leader's markers. A user's key is stored as it is, except that a leading U+0000 is
 * followed by `~`. This keeps the order and the prefixes of users' keys, and puts all of them after the internal keys.
 * Nodes see stored keys only. The ring has no internal keys.
 */
import { maxKeyBytes } from "../consensus/object.ts";

/** The stored form of the lowest user key, U+0000. Every escaped key starts with it. */
export const firstUserKey = "\u0000~";
/** The lowest stored key that is not escaped. */
export const firstPlainKey = "\u0001";
/** A string that sorts after every internal key and before every user key. */
export const afterInternalKeys = "\u0000}";
/** Escaping makes a stored key one byte longer than the user's key. */
export const maxStoredKeyBytes = maxKeyBytes + 1;

/** The key under which an ensemble stores a user's key. It also maps a prefix or a bound of a range. */
export function storedKey(userKey: string): string {
  return userKey.charCodeAt(0) === 0 ? firstUserKey + userKey.slice(1) : userKey;
}

/** The inverse of `storedKey`. An internal key is returned unchanged. */
export function userKeyOf(key: string): string {
  return isEscapedKey(key) ? `\u0000${key.slice(firstUserKey.length)}` : key;
}

export function isEscapedKey(key: string): boolean {
  return key.charCodeAt(0) === 0 && key.startsWith(firstUserKey);
}

export function isInternalKey(key: string): boolean {
  return key.charCodeAt(0) === 0 && !key.startsWith(firstUserKey);
}
