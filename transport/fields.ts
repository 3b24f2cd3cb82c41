/**
 * Fields of messages: each knows how it travels and how it is checked on arrival. Nothing is taken from the bus that a field
 * has not looked at.
 */
import type { Ballot } from "#protocol/consensus/ballot";
import { isEnsembleId } from "#protocol/cluster/ensemble-id";
import type { Fact, Joined, Views } from "#protocol/consensus/fact";
import { isName, isPeerId } from "#protocol/identifiers";
import { hashBytes, maxKeyBytes, type LeafEntry, type StoredObject } from "#protocol/consensus/object";
import { maxMembers } from "#protocol/consensus/quorum";
import { isBytes } from "#common/realms";
import { historyKeyBytes, isHistoryKey } from "#protocol/operations/history";
import { isEscapedKey, maxStoredKeyBytes } from "#protocol/operations/stored-key";
import { isInnerPage, segmentCount, treeHeight, type InnerPage, type SegmentPage } from "#protocol/consensus/tree";

/** Thrown by fields, caught by the codec: never leaves transport. */
export class Malformed extends Error {}
/**
 * Thrown where a number has a meaning in a newer version only: the message is skipped, and the rest of its frame is read. One for all,
 * since a frame of strangers may hold hundreds of thousands.
 */
export const unknownNumber = new Error("a number of a newer version");

/** Tuples that were longer than known here since the last call. */
let extraFields = 0;

export function takeExtraFields(): number {
  const count = extraFields;
  extraFields = 0;
  return count;
}

/** @returns what `values` holds at the place that `wire` names. @throws unknownNumber when the list has grown since; Malformed */
export function numbered<T>(values: readonly T[], wire: unknown, what: string): T {
  const found = typeof wire === "number" ? values[wire] : undefined;
  if (found !== undefined) return found;
  throw isCount(wire) ? unknownNumber : new Malformed(what);
}

export interface Field<T> {
  encode(value: T): unknown;
  /** @throws Malformed */
  decode(wire: unknown): T;
  /** Older versions do not send it. */
  readonly isNew?: true;
}

/** A field at the end that older versions do not send: then it is `missing`. */
export function since<T>(field: Field<T>, missing: T): Field<T> {
  return {
    encode: (value) => field.encode(value),
    decode: (wire) => (wire === undefined ? missing : field.decode(wire)),
    isNew: true,
  };
}

/** A counter that a later version has added. It is 0 if the sender is older, or has left it out. */
export const addedUint: Field<number | undefined> = {
  encode: (value) => value ?? 0,
  decode: (wire) => (wire === undefined ? 0 : uint.decode(wire)),
  isNew: true,
};

/** An optional property at the end. It travels as null if it is absent, and older versions do not send it. */
export function optional<T>(field: Field<T>): Field<T | undefined> {
  return {
    encode: (value) => (value === undefined ? null : field.encode(value)),
    decode: (wire) => (wire === undefined || wire === null ? undefined : field.decode(wire)),
    isNew: true,
  };
}

/** The place of a removed field. Older versions still read it, so `sent` is sent there. A received value is ignored. */
export function retired(sent: string | null): Field<undefined> {
  return { encode: () => sent, decode: () => undefined };
}

function checked<T>(what: string, isValid: (wire: unknown) => boolean): Field<T> {
  return {
    encode: (value) => value,
    decode: (wire) => {
      if (!isValid(wire)) throw new Malformed(what);
      return wire as T;
    },
  };
}

const isCount = (wire: unknown): wire is number => typeof wire === "number" && Number.isSafeInteger(wire) && wire >= 0;

export const uint = checked<number>("a whole number", isCount);
export const bool = checked<boolean>("a boolean", (wire) => typeof wire === "boolean");
export const name = checked<string>("a name", isName);
export const ensembleId = checked<string>("an ensemble", isEnsembleId);
export const nameOrEmpty = checked<string>("a name or nothing", (wire) => wire === "" || isName(wire));
export const nameOrNull = checked<string | null>("a name or null", (wire) => wire === null || isName(wire));
export const peer = checked<string>("a peer", isPeerId);
export const peerOrEmpty = checked<string>("a peer or nothing", (wire) => wire === "" || isPeerId(wire));

/** Durations may have a fraction: settings in milliseconds do not have to be whole. */
export const ms = checked<number>(
  "milliseconds",
  (wire) => typeof wire === "number" && wire >= 0 && wire <= Number.MAX_SAFE_INTEGER,
);

/** Half a surrogate pair has no UTF-8 form: each replica might read something else from it. */
function isWhole(wire: string): boolean {
  return wire.isWellFormed();
}

/** Text of at most `most` UTF-16 units. */
export function text(most: number): Field<string> {
  return checked<string>("a text", (wire) => typeof wire === "string" && wire.length <= most && isWhole(wire));
}

/** Text for people: cut to `most` UTF-16 units by the sender, since a frame must not be lost for a long explanation. */
function prose(most: number): Field<string> {
  return {
    encode: (value) => (value.length > most ? `${value.slice(0, most - 1)}…` : value),
    decode: (wire) => {
      if (typeof wire !== "string" || wire.length > most) throw new Malformed("a text");
      return wire;
    },
  };
}

/** What a node says to people in an answer. */
export const explanation = prose(4096);

export function oneOf<T extends string>(values: readonly T[]): Field<T> {
  return {
    encode: (value) => values.indexOf(value),
    decode: (wire) => oneIn(values, wire),
  };
}

const maxHistoryKeyBytes = maxStoredKeyBytes + historyKeyBytes;

export function isKey(wire: unknown): wire is string {
  if (typeof wire !== "string" || wire.length === 0 || wire.length > maxHistoryKeyBytes || !isWhole(wire)) return false;
  if (wire.length * 3 <= maxKeyBytes) return true;
  const maxBytes = isHistoryKey(wire) ? maxHistoryKeyBytes : isEscapedKey(wire) ? maxStoredKeyBytes : maxKeyBytes;
  return Buffer.byteLength(wire) <= maxBytes;
}
export const key = checked<string>("a key", isKey);
/** Requests that concern no key carry an empty one. */
export const keyOrEmpty = checked<string>("a key or nothing", (wire) => wire === "" || isKey(wire));

/** Bytes as they lie in the frame: whoever keeps them keeps the network buffer of the whole batch. */
export function viewIn(wire: unknown): Uint8Array | null {
  if (wire !== null && !isBytes(wire)) throw new Malformed("bytes or null");
  return wire;
}

/** Bytes of their own. */
export function bytesIn(wire: unknown): Uint8Array {
  if (!isBytes(wire)) throw new Malformed("bytes");
  return wire.slice();
}

/** As it lies in the frame. */
export function hashIn(wire: unknown): Uint8Array {
  if (!isBytes(wire) || wire.length !== hashBytes) throw new Malformed("a hash");
  return wire;
}

const maxVersionLength = 64;

export function versionIn(wire: unknown): string {
  if (typeof wire !== "string" || wire.length > maxVersionLength || !isWhole(wire)) throw new Malformed("a version");
  return wire;
}

export function countIn(wire: unknown): number {
  if (!isCount(wire)) throw new Malformed("a whole number");
  return wire;
}

export function keyIn(wire: unknown): string {
  if (!isKey(wire)) throw new Malformed("a key");
  return wire;
}

export function oneIn<T extends string>(values: readonly T[], wire: unknown): T {
  return numbered(values, wire, "one of a list");
}

export const value: Field<Uint8Array | null> = {
  encode: (bytes) => bytes,
  decode: (wire) => (wire === null ? null : bytesIn(wire)),
};
/** So many bytes. */
export function bytes(length: number): Field<Uint8Array> {
  return {
    encode: (value) => value,
    decode: (wire) => {
      if (!isBytes(wire) || wire.length !== length) throw new Malformed(`${length} bytes`);
      return wire.slice();
    },
  };
}
const hash: Field<Uint8Array> = { encode: (bytes) => bytes, decode: (wire) => hashIn(wire).slice() };
export const version: Field<string> = { encode: (text) => text, decode: versionIn };

export function orNull<T>(field: Field<T>): Field<T | null> {
  return {
    encode: (value) => (value === null ? null : field.encode(value)),
    decode: (wire) => (wire === null ? null : field.decode(wire)),
  };
}

/** A field whose parts must fit together too. */
export function judged<T>(field: Field<T>, fault: (value: T) => string | null): Field<T> {
  return {
    encode: (value) => field.encode(value),
    decode: (wire) => {
      const value = field.decode(wire);
      const found = fault(value);
      if (found !== null) throw new Malformed(`a whole: ${found}`);
      return value;
    },
  };
}

export function list<T>(item: Field<T>, most: number): Field<readonly T[]> {
  return {
    encode: (values) => values.map((one) => item.encode(one)),
    decode: (wire) => {
      if (!Array.isArray(wire) || wire.length > most) throw new Malformed("a list");
      return wire.map((one) => item.decode(one));
    },
  };
}

/** The fields of a message. Its `type` is sent as a number before them. */
export type MessageFields<T> = { readonly [K in Exclude<keyof T, "type">]-?: Field<T[K]> };
type TupleFields<T> = { readonly [K in keyof T]-?: Field<T[K]> };
type Entries = readonly (readonly [string, Field<unknown>])[];
type Loose = Record<string, unknown>;

/** @param fields a field each property. */
function entriesOf(fields: object): Entries {
  return Object.entries(fields as Readonly<Record<string, Field<unknown>>>);
}

/** How many fields every version sends. */
function minOf(entries: Entries): number {
  return entries.filter(([, field]) => field.isNew !== true).length;
}

function encodeInto(wire: unknown[], entries: Entries, from: Loose): unknown[] {
  for (const [key, field] of entries) wire.push(field.encode(from[key]));
  return wire;
}

/** Fields from `wire[start]` on: as many as entries, or more of a newer version. */
function decodeInto(into: Loose, entries: Entries, wire: readonly unknown[], start: number): Loose {
  const decoded = into;
  if (wire.length > start + entries.length) extraFields += 1;
  for (let index = 0; index < entries.length; index += 1) {
    const [key, field] = entries[index] as Entries[number];
    decoded[key] = field.decode(wire[start + index]);
  }
  return decoded;
}

/** Fields in a fixed order. A newer version may add some at the end. */
export function tuple<T extends object>(fields: TupleFields<T>): Field<T> {
  const entries = entriesOf(fields);
  const least = minOf(entries);
  return {
    encode: (value) => encodeInto([], entries, value as Loose),
    decode: (wire) => {
      if (!Array.isArray(wire) || wire.length < least) throw new Malformed("a tuple");
      return decodeInto({}, entries, wire, 0) as T;
    },
  };
}

/**
 * One of several tuples, told apart by the property `tag`: on the wire its number in `shapes`, then its fields.
 * @param shapes in the order of their numbers.
 */
export function tagged<T extends object>(
  what: string,
  tag: keyof T & string,
  shapes: Readonly<Record<string, object>>,
): Field<T> {
  const names = Object.keys(shapes);
  const numberOf = new Map(names.map((one, number) => [one, number]));
  const all = names.map((one) => entriesOf(shapes[one] as object));
  const least = all.map(minOf);
  return {
    encode: (value) => {
      const number = numberOf.get((value as Loose)[tag] as string) as number;
      return encodeInto([number], all[number] as Entries, value as Loose);
    },
    decode: (wire) => {
      if (!Array.isArray(wire)) throw new Malformed(what);
      const name = numbered(names, wire[0], `${what} of a known ${tag}`);
      const entries = all[wire[0] as number] as Entries;
      if (wire.length <= (least[wire[0] as number] as number))
        throw new Malformed(`${name} of ${entries.length} fields`);
      return decodeInto({ [tag]: name }, entries, wire, 1) as T;
    },
  };
}

export const ballot: Field<Ballot> = tuple<Ballot>({ epoch: uint, seq: uint });
const view = list(peer, maxMembers);
export const views: Field<Views> = {
  encode: (value) => value,
  decode: (wire) => {
    const decoded = list(view, 8).decode(wire);
    if (new Set(decoded.flat()).size > maxMembers) throw new Malformed("views of too many members");
    return decoded;
  },
};
export const joined: Field<readonly Joined[]> = list(tuple<Joined>({ peer, vsn: ballot }), maxMembers);
export const fact: Field<Fact> = tuple<Fact>({
  epoch: uint,
  seq: uint,
  leader: peerOrEmpty,
  views,
  viewVsn: ballot,
  pendVsn: ballot,
  joined,
  pending: tuple({ vsn: ballot, views }),
});
/** Flat: segments lie deep enough. */
const flatLeaf = tuple<{ key: string; epoch: number; seq: number; hash: Uint8Array }>({
  key,
  epoch: uint,
  seq: uint,
  hash,
});
const leaf: Field<LeafEntry> = {
  encode: (entry) => [entry.key, entry.ballot.epoch, entry.ballot.seq, entry.hash],
  decode: (wire) => {
    const { key: found, epoch, seq, hash: content } = flatLeaf.decode(wire);
    return { key: found, ballot: { epoch, seq }, hash: content };
  },
};
export const tombstone = tuple<{ key: string; ballot: Ballot }>({ key, ballot });
export const level = checked<number>("a level of the tree", (wire) => isCount(wire) && wire <= treeHeight);
export const segment = checked<number>("a place in the tree", (wire) => isCount(wire) && wire < segmentCount);
export const innerPage: Field<InnerPage> = {
  encode: (page) => page,
  decode: (wire) => {
    if (!isBytes(wire) || !isInnerPage(wire)) throw new Malformed("a page of the tree");
    return wire.slice();
  },
};
export const segmentPage: Field<SegmentPage> = tuple<SegmentPage>({
  index: segment,
  entries: list(leaf, 65_536),
});
export const object: Field<StoredObject> = tuple<StoredObject>({ key, value, version, ballot, hash });
