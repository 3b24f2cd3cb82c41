/** Lists of keys: what a client asks for, and the bytes of a page. Clients and leaders share it. */
import { fromJsonBytes, toJsonBytes } from "./lock.ts";
import { maxKeyBytes } from "./object.ts";

/** One page of the keys that begin with the request's key. Empty texts mean that there is no such bound. */
export interface ListRequest {
  /** The first key, and the first one that is not in the list any more. */
  readonly start: string;
  readonly end: string;
  /** The page goes on behind this key; before it when `reverse`. */
  readonly after: string;
  readonly reverse: boolean;
  readonly limit: number;
  readonly values: boolean;
  /** A digest of keys and versions. If the page has the same, its entries are not sent. */
  readonly unless?: string;
  /** The client can read a joined head. Older clients cannot, and older leaders send none. */
  readonly joined?: boolean;
}

export interface ListedEntry {
  readonly key: string;
  readonly version: string;
  /** Null when only keys were asked for. */
  readonly value: Uint8Array | null;
}

export interface ListPage {
  readonly entries: readonly ListedEntry[];
  /** Behind which the next page begins; empty when this is the last one. */
  readonly next: string;
  /** The page has the digest of `unless`, and `entries` is empty. */
  readonly isSame?: boolean;
}

export const mostListed = 1000;
/** Reading a key takes up to 0.1 ms, and others wait meanwhile: a leader reads so many in a turn one by one. */
export const keysAtOnce = 200;

/** Whether it can bound a selection: a key, or the place behind the longest one. */
export function isBound(text: unknown): boolean {
  return typeof text === "string" && text.length <= maxKeyBytes + 1;
}

export function readListRequest(bytes: Uint8Array | null): ListRequest | null {
  const found = (fromJsonBytes(bytes) ?? {}) as Partial<Record<string, unknown>>;
  const { start, end, after, reverse, limit, values, unless = "" } = found;
  if (![start, end, after, unless].every(isBound)) return null;
  if (typeof reverse !== "boolean" || typeof values !== "boolean") return null;
  if (!Number.isInteger(limit) || (limit as number) < 1 || (limit as number) > mostListed) return null;
  return found as unknown as ListRequest;
}

type Row = [key: string, version: string, length: number];

/**
 * The head of a page. For each entry it has key, version and length of the value. A joined one has three lengths instead, and all keys and versions
 * as one text: many short texts take long to parse.
 */
type Head =
  [next: string, entries: Row[], isSame?: boolean] | [next: string, lengths: number[], isSame: boolean, text: string];

function headOf({ entries, next, isSame = false }: ListPage, isJoined: boolean): Head {
  if (!isJoined)
    return [next, entries.map(({ key, version, value }): Row => [key, version, value?.length ?? -1]), isSame];
  const lengths: number[] = [];
  for (const { key, version, value } of entries) lengths.push(key.length, version.length, value?.length ?? -1);
  return [next, lengths, isSame, entries.map(({ key, version }) => key + version).join("")];
}

/** Length of the head (32 bits), the head as JSON, and the values. */
export function encodePage(page: ListPage, isJoined = false): Uint8Array {
  const { entries } = page;
  const head = toJsonBytes(headOf(page, isJoined));
  const size = entries.reduce((sum, { value }) => sum + (value?.length ?? 0), 4 + head.length);
  const bytes = new Uint8Array(size);
  new DataView(bytes.buffer).setUint32(0, head.length);
  bytes.set(head, 4);
  let at = 4 + head.length;
  for (const { value } of entries) {
    if (value === null) continue;
    bytes.set(value, at);
    at += value.length;
  }
  return bytes;
}

/** Null when the bytes are no page. */
export function decodePage(bytes: Uint8Array | null): ListPage | null {
  if (bytes === null || bytes.length < 4) return null;
  const headLength = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength).getUint32(0);
  const head = fromJsonBytes(bytes.subarray(4, 4 + headLength)) as Head | undefined;
  if (!Array.isArray(head) || !Array.isArray(head[1])) return null;
  let at = 4 + headLength;
  const entries: ListedEntry[] = [];
  const add = (key: string, version: string, length = -1): void =>
    void entries.push({ key, version, value: length < 0 ? null : bytes.subarray(at, (at += length)) });
  if (head.length === 4) {
    const [, lengths, , text] = head;
    let read = 0;
    const take = (length = 0): string => text.slice(read, (read += length));
    if (typeof text !== "string") return null;
    for (let n = 0; n < lengths.length; n += 3) add(take(lengths[n]), take(lengths[n + 1]), lengths[n + 2]);
  } else for (const entry of head[1]) add(...entry);
  return at === bytes.length ? { entries, next: head[0], isSame: head[2] === true } : null;
}
