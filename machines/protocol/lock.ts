/**
 * Locks, elections, semaphores and counters: what clients ask a leader about them. All of them are objects of the ensemble under keys that no
 * client can write by itself. docs/LOCKS.md describes them, docs/decisions/0019 says why they are built like this.
 */
import type { Token } from "./fencing-token.ts";
import { isName, type EnsembleName } from "./identifiers.ts";
import { isInternalKey } from "./stored-key.ts";

/** Begins the keys of these objects. stored-key.ts keeps the keys of users apart from them. */
const reserved = "\u0000";
const lockKinds = ["lock", "election", "semaphore", "counter", "session"] as const;
export type LockKind = (typeof lockKinds)[number];

export function lockKey(kind: LockKind, name: string): string {
  return `${reserved}${kind}/${name}`;
}

/** Where counters begin. Lists and watches leave out counters unless they start here: a backup needs counters and entries at one moment. */
export const countersStart = lockKey("counter", "");

/** Whether users have stored something there: an entry, or a count. */
export function isData(key: string): boolean {
  return !isLockKey(key) || key.startsWith(countersStart);
}

export function isLockKey(key: string): boolean {
  return isInternalKey(key);
}

/** Null for a key that is none of these. */
export function kindOfLock(key: string): LockKind | null {
  return lockKinds.find((kind) => key.startsWith(`${reserved}${kind}/`)) ?? null;
}

/** Whether somebody can hold it. */
export function isHoldable(key: string): boolean {
  const kind = kindOfLock(key);
  return kind === "lock" || kind === "election" || kind === "semaphore";
}

/** The name that users gave it: what rights are checked against. */
export function nameOfLock(key: string): string {
  return key.slice(key.indexOf("/") + 1);
}

/** Of a lock, an exclusive holder takes all permits, and a shared one takes one. */
export const lockPermits = 2 ** 31 - 1;
export const minSessionMs = 3000;
export const maxSessionMs = 24 * 3600 * 1000;
/** A holder that has lost its right has so long to end its work, or its session's `ttlMs` if that is shorter. Then its client releases the lock. */
export const revokedGraceMs = 10_000;
/** What a candidate may publish about itself, encoded. */
export const maxPublished = 8192;

/** Why a caller that names `asked` permits is refused. */
export function otherPermits(stored: number, asked: number): string {
  return `the semaphore has ${stored} permits, not ${asked}: use that number, or change it with resize()`;
}

/** Of one session. Its `id` is drawn by the client for each time that it wants the lock. */
export interface Claim {
  readonly session: string;
  readonly id: string;
}

export type LockCommand =
  | (Claim & {
      readonly do: "acquire";
      readonly ttlMs: number;
      readonly permits: number;
      readonly weight: number;
      /** Whether it waits in the queue when the lock is taken. */
      readonly waits: boolean;
      /** Its place in the queue of an earlier leader; 0 for none. */
      readonly ticket: number;
      readonly value: string;
    })
  | (Claim & { readonly do: "release" })
  /** What a holder publishes about itself from now on. */
  | (Claim & { readonly do: "announce"; readonly value: string })
  /** Of a semaphore: its number of permits from now on. */
  | { readonly do: "resize"; readonly permits: number }
  /** Of a counter. A repeated `once` within a day adds nothing. */
  | { readonly do: "add"; readonly by: number; readonly once: string }
  /** A leader's own: holders whose session has ended go, and the next one comes. */
  | { readonly do: "sweep" };

export type LockOutcome =
  | { readonly state: "granted"; readonly token: Token }
  | { readonly state: "waiting"; readonly ticket: number }
  | { readonly state: "taken" | "released" | "lost" | "resized" }
  /** The leader does not know the session: it has to be renewed first. */
  | { readonly state: "unknownSession" }
  | { readonly state: "counted"; readonly count: number };

/** To a client that waited for a lock: it has it now. The answer to the next renewal says so again, should this be lost. */
export interface LockGranted {
  readonly type: "lockGranted";
  readonly ensemble: EnsembleName;
  readonly session: string;
  readonly id: string;
  readonly epoch: number;
  readonly seq: number;
}

export interface ShownHolder {
  readonly token: Token;
  readonly weight: number;
  readonly value: string;
}

/** Who holds it now. */
export interface LockHolders {
  readonly permits: number;
  readonly holders: readonly ShownHolder[];
  readonly waiting: number;
  /** An observer of an election sends it with its next question, as the version. Older nodes send none. */
  readonly cursor?: string;
  /** Who has led since the cursor of the question, oldest first; null for nobody. */
  readonly missed?: readonly (ShownHolder | null)[];
}

/** What a client says of its session with each renewal; 0 ends it. */
export interface SessionRenewal {
  readonly ttlMs: number;
  /** Grants that the client has received. The leader need not send them again. */
  readonly knownGrants: readonly string[];
  /** The client gives up the claims that `Renewed.writable` does not cover. Older clients do not. */
  readonly checksRights?: boolean;
}

/** Grants to those who waited. */
export interface Renewed {
  readonly granted: readonly { readonly id: string; readonly token: Token }[];
  /** The prefixes of the names that the user may lock. Absent if it may lock all. */
  readonly writable?: readonly string[];
  /** Waiting claims whose weight exceeds their semaphore since a resize. Their client asks again, and is refused. */
  readonly oversized?: readonly string[];
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export function toJsonBytes(value: unknown): Uint8Array {
  return encoder.encode(JSON.stringify(value));
}

export function fromJsonBytes(bytes: Uint8Array | null): unknown {
  try {
    return bytes === null ? undefined : JSON.parse(decoder.decode(bytes));
  } catch {
    return undefined;
  }
}

function isCount(value: unknown, least: number, most: number): value is number {
  return Number.isSafeInteger(value) && (value as number) >= least && (value as number) <= most;
}

/** Null when the bytes are no command of a client: they come from a bus. */
export function readLockCommand(bytes: Uint8Array | null): LockCommand | null {
  const found = (fromJsonBytes(bytes) ?? {}) as Partial<Record<string, unknown>>;
  const { session, id, ttlMs, permits, weight, waits, ticket, value, by, once } = found;
  const isPublished = typeof value === "string" && value.length <= maxPublished;
  if (found["do"] === "add")
    return Number.isSafeInteger(by) && typeof once === "string" && once.length <= 256
      ? { do: "add", by: by as number, once }
      : null;
  if (found["do"] === "resize") return isCount(permits, 1, lockPermits - 1) ? { do: "resize", permits } : null;
  if (!isName(session) || !isName(id)) return null;
  switch (found["do"]) {
    case "acquire":
      return isCount(ttlMs, minSessionMs, maxSessionMs) &&
        isCount(permits, 1, lockPermits) &&
        isCount(weight, 1, permits) &&
        isCount(ticket, 0, Number.MAX_SAFE_INTEGER) &&
        typeof waits === "boolean" &&
        isPublished
        ? { do: "acquire", session, id, ttlMs, permits, weight, waits, ticket, value }
        : null;
    case "release":
      return { do: "release", session, id };
    case "announce":
      return isPublished ? { do: "announce", session, id, value } : null;
    default:
      return null;
  }
}

/** On the wire, `knownGrants` has the name that older versions use. */
export function writeRenewal({ knownGrants, ...rest }: SessionRenewal): Uint8Array {
  return toJsonBytes({ ...rest, heard: knownGrants });
}

export function readRenewal(bytes: Uint8Array | null): SessionRenewal | null {
  const found = (fromJsonBytes(bytes) ?? {}) as Partial<Record<string, unknown>>;
  const { ttlMs, heard: knownGrants, checksRights } = found;
  const isSound = ttlMs === 0 || isCount(ttlMs, minSessionMs, maxSessionMs);
  return isSound && Array.isArray(knownGrants) && knownGrants.every(isName)
    ? { ttlMs: ttlMs as number, knownGrants, checksRights: checksRights === true }
    : null;
}

// -------------------------------------------------------------------------------------------------------------- guards

/** A write that counts only while a lock is held: it carries the lock beside what it would be without. */
export interface Guarded {
  readonly op: "put" | "create" | "update" | "delete" | "safeDelete";
  readonly version: string;
  readonly lock: string;
  readonly id: string;
}

const guardedOps: readonly unknown[] = ["put", "create", "update", "delete", "safeDelete"];

/** Length of the head (16 bits), head as JSON; the rest is the value. */
export function encodeGuarded(guarded: Guarded, value: Uint8Array | null): Uint8Array {
  const head = toJsonBytes(guarded);
  const bytes = new Uint8Array(2 + head.length + (value?.length ?? 0));
  new DataView(bytes.buffer).setUint16(0, head.length);
  bytes.set(head, 2);
  if (value !== null) bytes.set(value, 2 + head.length);
  return bytes;
}

export function decodeGuarded(
  bytes: Uint8Array | null,
): { readonly guarded: Guarded; readonly value: Uint8Array | null } | null {
  if (bytes === null || bytes.length < 2) return null;
  const end = 2 + new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength).getUint16(0);
  const found = (fromJsonBytes(bytes.subarray(2, end)) ?? {}) as Partial<Record<string, unknown>>;
  const { op, version, lock, id } = found;
  if (end > bytes.length || !guardedOps.includes(op) || typeof version !== "string") return null;
  if (typeof lock !== "string" || !isHoldable(lock) || !isName(id)) return null;
  const isRemoval = op === "delete" || op === "safeDelete";
  return { guarded: { op: op as Guarded["op"], version, lock, id }, value: isRemoval ? null : bytes.slice(end) };
}
