/**
 * How long an entry lives. This is a part of the bytes of its value, before the value itself: so it is stored, copied and checked with it, and
 * entries that do not expire carry nothing for it.
 */
import { isName } from "./identifiers.ts";

export interface Expiry {
  /** Milliseconds since it was written; 0 when time does not end it. */
  readonly ttlMs: number;
  /** It ends with this session; empty for none. */
  readonly session: string;
  /** How long that session lives without a renewal. */
  readonly sessionTtlMs: number;
}

/** A hundred years. */
export const maxTtlMs = 100 * 365 * 86_400_000;
/** No value of a client begins with it: msgpack never uses this byte. */
const mark = 0xc1;
/** Mark, length of the session's name, and two times of 48 bits. */
const headBytes = 14;

export function isExpiring(value: Uint8Array | null): value is Uint8Array {
  return value !== null && value[0] === mark;
}

export function withExpiry({ ttlMs, session, sessionTtlMs }: Expiry, value: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(headBytes + session.length + value.length);
  const view = new DataView(bytes.buffer);
  bytes[0] = mark;
  bytes[1] = session.length;
  // The time that a leader shows includes its allowance for clock drift, and readers of 0.1.0 refuse more than the limit.
  setTime(view, 2, Math.min(ttlMs, maxTtlMs));
  setTime(view, 8, sessionTtlMs);
  for (let at = 0; at < session.length; at += 1) bytes[headBytes + at] = session.charCodeAt(at);
  bytes.set(value, headBytes + session.length);
  return bytes;
}

/** Null when these bytes do not expire: they may come from anybody. */
export function expiryIn(bytes: Uint8Array | null): Expiry | null {
  if (!isExpiring(bytes) || bytes.length < headBytes || bytes.length < headBytes + (bytes[1] as number)) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const session = String.fromCharCode(...bytes.subarray(headBytes, headBytes + (bytes[1] as number)));
  // A leader of 0.1.0 can show more than the limit.
  const expiry = { ttlMs: Math.min(timeAt(view, 2), maxTtlMs), session, sessionTtlMs: timeAt(view, 8) };
  const isSound = expiry.sessionTtlMs <= maxTtlMs && (session === "" || isName(session));
  return isSound && (expiry.ttlMs > 0 || session !== "") ? expiry : null;
}

/** Without its expiry. */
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
