/** Lists of keys: what a client asks for, and the bytes of a page. Clients and leaders share it. */
import { compareKeys } from "./key-order.ts";
import { fromJsonBytes, toJsonBytes } from "./lock.ts";
import { maxStoredKeyBytes } from "./stored-key.ts";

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
  /** Asks instead which of these spans differ. The page then has `isSame`, and the last key of each span that may differ. */
  readonly spans?: readonly SpanSum[];
  /** The client can read a joined head. Older clients cannot, and older leaders send none. */
  readonly joined?: boolean;
  /** The client deletes what it lists, so it needs the right to write the whole selection. */
  readonly clears?: boolean;
}

/** The keys behind `after` up to `last` that have a value: their number, and the two halves of their checksum. */
export type SpanSum = readonly [after: string, last: string, count: number, low: number, high: number];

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

export const maxListed = 1000;
/** Reading a key takes up to 0.1 ms, and others wait meanwhile: a leader reads so many in a turn one by one. */
export const keysAtOnce = 200;

/** Whether it can bound a selection: a key, or the place behind the longest one. */
export function isBound(text: unknown): boolean {
  return typeof text === "string" && text.length <= maxStoredKeyBytes + 1;
}

export function readListRequest(bytes: Uint8Array | null): ListRequest | null {
  const found = (fromJsonBytes(bytes) ?? {}) as Partial<Record<string, unknown>>;
  const { start, end, after, reverse, limit, values, unless = "", spans = [] } = found;
  if (![start, end, after, unless].every(isBound)) return null;
  if (typeof reverse !== "boolean" || typeof values !== "boolean") return null;
  if (!Number.isInteger(limit) || (limit as number) < 1 || (limit as number) > maxListed) return null;
  if (!Array.isArray(spans) || spans.length > maxListed || !spans.every(isSpan)) return null;
  // In order and disjoint, so that a leader adds up each of its ranges once at most.
  const bounds = spans.flatMap(([from, last]) => [from, last]);
  const isInOrder = bounds.every((bound, at) => compareKeys(bounds[at - 1] ?? "", bound) <= 0);
  return isInOrder ? (found as unknown as ListRequest) : null;
}

function isSpan(span: unknown): span is SpanSum {
  return (
    Array.isArray(span) &&
    span.length === 5 &&
    span.every((part, at) => (at < 2 ? isBound(part) : Number.isInteger(part)))
  );
}

type Row = [key: string, version: string, length: number];

/**
 * The head of a page. For each entry it has key, version and length of the value. A joined one has three lengths instead, and all keys and versions
 * as one text: many short texts take long to parse.
 */
type Head = [next: string, entries: Row[], isSame: boolean] | JoinedHead;
type JoinedHead = [next: string, lengths: number[], isSame: boolean, text: string];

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

const comma = Uint8Array.of(0x2c);
const closingBracket = 0x5d;

/**
 * Makes one page of several, without decoding them.
 * @param pages with joined heads, an empty `next`, and at least one entry each. Such a head is `["",[LENGTHS],false,"TEXT"]`.
 */
export function joinPages(pages: readonly Uint8Array[], next: string): Uint8Array {
  const [lengths, texts, values]: [Uint8Array[], Uint8Array[], Uint8Array[]] = [[], [], []];
  for (const page of pages) {
    const valuesAt = 4 + new DataView(page.buffer, page.byteOffset).getUint32(0);
    const lengthsEnd = page.indexOf(closingBracket, 4);
    if (lengths.length > 0) lengths.push(comma);
    lengths.push(page.subarray(4 + '["",['.length, lengthsEnd));
    texts.push(page.subarray(lengthsEnd + '],false,"'.length, valuesAt - '"]'.length));
    values.push(page.subarray(valuesAt));
  }
  const text = (part: string): Uint8Array => new TextEncoder().encode(part);
  const head = [text(`[${JSON.stringify(next)},[`), ...lengths, text('],false,"'), ...texts, text('"]')];
  const sizeOf = (parts: readonly Uint8Array[]): number => parts.reduce((sum, { length }) => sum + length, 0);
  const bytes = new Uint8Array(4 + sizeOf(head) + sizeOf(values));
  new DataView(bytes.buffer).setUint32(0, sizeOf(head));
  let at = 4;
  for (const part of [...head, ...values]) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

/** A page whose entries are not decoded yet. */
export interface PageReader {
  readonly bytes: Uint8Array;
  readonly next: string;
  readonly isSame: boolean;
  readonly count: number;
  /** @param visit gets the place of the value in `bytes`. Without a value, `length` is -1. */
  forEach(visit: (key: string, version: string, start: number, length: number) => void): void;
}

/** Null when the bytes are no page. */
export function openPage(bytes: Uint8Array | null): PageReader | null {
  if (bytes === null || bytes.length < 4) return null;
  const valuesAt = 4 + new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength).getUint32(0);
  const head = joined(fromJsonBytes(bytes.subarray(4, valuesAt)));
  if (head === null) return null;
  const [next, lengths, isSame, text] = head;
  let end = valuesAt;
  for (let n = 2; n < lengths.length; n += 3) end += Math.max(0, lengths[n] as number);
  if (end !== bytes.length) return null;
  const forEach: PageReader["forEach"] = (visit) => {
    for (let n = 0, read = 0, at = valuesAt; n < lengths.length; n += 3) {
      const key = text.slice(read, (read += lengths[n] as number));
      const version = text.slice(read, (read += lengths[n + 1] as number));
      visit(key, version, at, lengths[n + 2] as number);
      at += Math.max(0, lengths[n + 2] as number);
    }
  };
  return { bytes, next, isSame, count: lengths.length / 3, forEach };
}

/** Checks a head, and joins that of an older leader. */
function joined(head: unknown): JoinedHead | null {
  const [next, list, isSame, text] = Array.isArray(head) ? (head as unknown[]) : [];
  if (typeof next !== "string" || !Array.isArray(list)) return null;
  if (typeof text === "string")
    return list.length % 3 === 0 && list.every(Number.isInteger) ? [next, list, isSame === true, text] : null;
  if (!list.every(isRow)) return null;
  const lengths = list.flatMap(([key, version, length]) => [key.length, version.length, length]);
  return [next, lengths, isSame === true, list.map(([key, version]) => key + version).join("")];
}

function isRow(row: unknown): row is Row {
  return Array.isArray(row) && typeof row[0] === "string" && typeof row[1] === "string" && Number.isInteger(row[2]);
}

export function decodePage({ bytes, next, isSame, forEach }: PageReader): ListPage {
  const entries: ListedEntry[] = [];
  forEach((key, version, start, length) => {
    entries.push({ key, version, value: length < 0 ? null : bytes.subarray(start, start + length) });
  });
  return { entries, next, isSame };
}
