/**
 * Encodes a ring key for hashing, in Erlang's external term format of `{Bucket, Key}`, which is what riak_core hashes.
 * Only two term types are supported: binaries (tag 109, the same in every OTP release) and, for keys of old clusters,
 * atoms as encoded up to OTP 25 (tag 100, Latin-1).
 */
import { QuorateError } from "#common/errors";

/** An Erlang atom, used as a bucket or key. Created by `atom()`. */
export interface Atom {
  readonly atom: string;
}

/** A bucket or a key: a string is an Erlang binary of its UTF-8 bytes. */
export type RingTerm = string | Atom;

export interface RingKey {
  readonly bucket: RingTerm;
  readonly key: RingTerm;
}

const versionTag = 131;
const smallTupleTag = 104;
const binaryTag = 109;
const atomTag = 100;
const pairHead = String.fromCharCode(versionTag, smallTupleTag, 2);
/** Erlang's limit on the length of an atom. */
const maxAtomLength = 255;

// eslint-disable-next-line no-control-regex -- all of Latin-1, as the encoding carries it
const latin1 = /^[\u0000-\u00ff]*$/;
const printableAscii = /^[ -~]*$/;

const utf8 = new TextEncoder();
const utf8Decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** @throws QuorateError INVALID_ARGUMENT unless `text` has 1 to 255 Latin-1 characters. */
export function atom(text: string): Atom {
  if (!isAtomText(text)) throw new QuorateError("INVALID_ARGUMENT", "an atom is a text of 1 to 255 Latin-1 characters");
  return { atom: text };
}

export function isAtom(term: unknown): term is Atom {
  return typeof term === "object" && term !== null && isAtomText((term as Partial<Atom>).atom);
}

export function isAtomText(text: unknown): text is string {
  return typeof text === "string" && text.length > 0 && text.length <= maxAtomLength && latin1.test(text);
}

/** Encodes `{Bucket, Key}`. Different keys have different encodings. */
export function encodeRingKey(key: RingKey): Uint8Array {
  return Uint8Array.from(keyText(key), (letter) => letter.charCodeAt(0));
}

/** Returns a string that identifies the key: its encoding, with one character for each byte. */
export function keyText({ bucket, key }: RingKey): string {
  return bucketText(bucket) + termText(key);
}

/** The `keyText` of all keys of the bucket begins with this, and that of no other key. */
export function bucketText(bucket: RingTerm): string {
  return pairHead + termText(bucket);
}

function termText(term: RingTerm): string {
  if (typeof term !== "string")
    return String.fromCharCode(atomTag, term.atom.length >>> 8, term.atom.length & 255) + term.atom;
  const text = printableAscii.test(term) ? term : String.fromCharCode(...utf8.encode(term));
  const { length } = text;
  return (
    String.fromCharCode(binaryTag, length >>> 24, (length >>> 16) & 255, (length >>> 8) & 255, length & 255) + text
  );
}

/** The inverse of `encodeRingKey`. */
export function decodeRingKey(bytes: Uint8Array): RingKey {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let at = 3;
  const next = (): RingTerm => {
    const isBinary = bytes[at] === binaryTag;
    const start = at + (isBinary ? 5 : 3);
    at = start + (isBinary ? view.getUint32(at + 1) : view.getUint16(at + 1));
    const content = bytes.subarray(start, at);
    return isBinary ? utf8Decoder.decode(content) : { atom: String.fromCodePoint(...content) };
  };
  return { bucket: next(), key: next() };
}
