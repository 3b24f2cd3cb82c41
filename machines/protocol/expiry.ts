/**
 * The lifetime of an entry. It is encoded as a header in the value's bytes, so it is stored, replicated and verified
 * with the value. Entries that do not expire have no header.
 */
import { isName } from "./identifiers.ts";

export interface Expiry {
  /** The time to live, in milliseconds from the write. 0 means no time limit. */
  readonly ttlMs: number;
  /** The id of the session with which the entry expires, or empty for none. */
  readonly session: string;
  /** How long that session lasts without a renewal. */
  readonly sessionTtlMs: number;
}

/** The maximum time to live: a hundred years. */
export const maxTtlMs = 100 * 365 * 86_400_000;
/** The first byte of an expiry header. No client's value starts with it, because msgpack never uses this byte. */
const mark = 0xc1;
/** The header's size without the session id: the mark, the id's length, and two 48-bit durations. */
const headBytes = 14;

export function isExpiring(value: Uint8Array | null): value is Uint8Array {
  return value !== null && value[0] === mark;
}

export function withExpiry({ ttlMs, session, sessionTtlMs }: Expiry, value: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(headBytes + session.length + value.length);
  const view = new DataView(bytes.buffer);
  bytes[0] = mark;
  bytes[1] = session.length;
  // Clamp the TTL. A TTL that a leader reports includes an allowance for clock drift, so it can exceed `maxTtlMs`, which version 0.1.0 rejects.
  setTime(view, 2, Math.min(ttlMs, maxTtlMs));
  setTime(view, 8, sessionTtlMs);
  for (let at = 0; at < session.length; at += 1) bytes[headBytes + at] = session.charCodeAt(at);
  bytes.set(value, headBytes + session.length);
  return bytes;
}

/** Decodes the expiry header of untrusted bytes. Returns null if there is none, or it is invalid. */
export function expiryIn(bytes: Uint8Array | null): Expiry | null {
  if (!isExpiring(bytes) || bytes.length < headBytes || bytes.length < headBytes + (bytes[1] as number)) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const session = String.fromCharCode(...bytes.subarray(headBytes, headBytes + (bytes[1] as number)));
  // Clamp the TTL, because a leader of 0.1.0 can report more than the limit.
  const expiry = { ttlMs: Math.min(timeAt(view, 2), maxTtlMs), session, sessionTtlMs: timeAt(view, 8) };
  const isValid = expiry.sessionTtlMs <= maxTtlMs && (session === "" || isName(session));
  return isValid && (expiry.ttlMs > 0 || session !== "") ? expiry : null;
}

/** Returns the value without its expiry header. */
export function valueIn(bytes: Uint8Array): Uint8Array {
  return expiryIn(bytes) === null ? bytes : bytes.subarray(headBytes + (bytes[1] as number));
}

function setTime(view: DataView, at: number, ms: number): void {
  view.setUint16(at, Math.floor(ms / 2 ** 32));
  view.setUint32(at + 2, ms % 2 ** 32);
}

function timeAt(view: DataView, at: number): number {
  return view.getUint16(at) * 2 ** 32 + view.getUint32(at + 2);
}
