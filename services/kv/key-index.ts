/**
 * The keys of an ensemble in the order of their UTF-8 bytes, each with its ballot. They lie in blocks of bytes that split when they are full.
 *
 * An entry: length of the key (16 bits), key, epoch and seq (32 bits each).
 */
import type { Ballot } from "#machines/protocol/ballot";
import { compareKeys } from "#machines/protocol/key-order";
import { maxKeyBytes } from "#machines/protocol/object";
import { copyBytes, writeText } from "../storage/bytes.ts";

export interface IndexedKey extends Ballot {
  readonly key: string;
}

interface Block {
  /** It has the keys from this one up to the next block's. */
  readonly first: string;
  bytes: Buffer;
  used: number;
  /** The index's `revision` at its last change. */
  revision: number;
}

const blockBytes = 1024;
const overhead = 10;
/** The key that is looked for. Keys of counters are longer than those of users. */
const wanted = Buffer.alloc(4 * maxKeyBytes);

export class KeyIndex {
  readonly #blocks: Block[] = [{ first: "", bytes: Buffer.alloc(blockBytes), used: 0, revision: 0 }];
  /** Grows with each change. */
  revision = 0;

  /** @param replaces whether a key that is there gets this ballot. @returns whether it was not there. */
  set(key: string, { epoch, seq }: Ballot, replaces = true): boolean {
    const index = this.#blockOf(key);
    const block = this.#change(index);
    const length = writeText(wanted, key, 0);
    const { at, isThere } = seek(block, length);
    if (!isThere) insert(block, at, length);
    else if (!replaces) return false;
    block.bytes.writeUInt32BE(epoch >>> 0, at + 2 + length);
    block.bytes.writeUInt32BE(seq >>> 0, at + 6 + length);
    if (block.used > blockBytes) this.#blocks.splice(index, 1, ...halvesOf(block));
    return !isThere;
  }

  delete(key: string): void {
    const index = this.#blockOf(key);
    const block = this.#change(index);
    const length = writeText(wanted, key, 0);
    const { at, isThere } = seek(block, length);
    if (!isThere) return;
    block.bytes.copyWithin(at, at + overhead + length, block.used);
    block.used -= overhead + length;
    if (block.used > 0 || index === 0) return;
    this.#blocks.splice(index, 1);
    this.#change(index - 1);
  }

  /** False if no key from `first` to `last` has changed since that revision. */
  mayHaveChanged(first: string, last: string, revision: number): boolean {
    return this.#blocks.slice(this.#blockOf(first), this.#blockOf(last) + 1).some((block) => block.revision > revision);
  }

  /** At most `limit` keys from `start` up to, but without, `end`. */
  range(start: string, end: string, limit: number, reverse: boolean): IndexedKey[] {
    const found: IndexedKey[] = [];
    const [low, high] = [this.#blockOf(start), this.#blockOf(end)];
    const isInside = ({ key }: IndexedKey): boolean => compareKeys(key, start) >= 0 && compareKeys(key, end) < 0;
    for (let step = 0; step <= high - low && found.length < limit; step += 1) {
      const index = reverse ? high - step : low + step;
      const all = entriesOf(this.#blocks[index] as Block);
      const entries = index === low || index === high ? all.filter(isInside) : all;
      found.push(...(reverse ? entries.toReversed() : entries));
    }
    return found.slice(0, limit);
  }

  #change(index: number): Block {
    const block = this.#blocks[index] as Block;
    this.revision += 1;
    block.revision = this.revision;
    return block;
  }

  #blockOf(key: string): number {
    let [low, high] = [0, this.#blocks.length - 1];
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (compareKeys((this.#blocks[middle] as Block).first, key) <= 0) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}

function lengthAt(bytes: Buffer, at: number): number {
  return ((bytes[at] as number) << 8) | (bytes[at + 1] as number);
}

/** Where the key in `wanted` is, or belongs. */
function seek({ bytes, used }: Block, length: number): { readonly at: number; readonly isThere: boolean } {
  for (let at = 0; at < used; at += overhead + lengthAt(bytes, at)) {
    const shared = Math.min(length, lengthAt(bytes, at));
    let n = 0;
    while (n < shared && wanted[n] === bytes[at + 2 + n]) n += 1;
    const order = n < shared ? (wanted[n] as number) - (bytes[at + 2 + n] as number) : length - lengthAt(bytes, at);
    if (order <= 0) return { at, isThere: order === 0 };
  }
  return { at: used, isThere: false };
}

function insert(block: Block, at: number, length: number): void {
  const size = overhead + length;
  if (block.used + size > block.bytes.length) block.bytes = Buffer.concat([block.bytes], block.used + size);
  block.bytes.copyWithin(at + size, at, block.used);
  block.bytes.writeUInt16BE(length, at);
  copyBytes(wanted, 0, length, block.bytes, at + 2);
  block.used += size;
}

/** A block of one long key stays whole. */
function halvesOf(block: Block): Block[] {
  const { first, bytes, used, revision } = block;
  let middle = 0;
  for (let at = 0; at < used && middle < used / 2; at += overhead + lengthAt(bytes, at)) middle = at;
  if (middle === 0) return [block];
  const part = (key: string, from: number, to: number): Block => {
    const own = Buffer.alloc(Math.max(blockBytes, to - from));
    return { first: key, bytes: own, used: bytes.copy(own, 0, from, to), revision };
  };
  return [part(first, 0, middle), part(entryAt(bytes, middle).key, middle, used)];
}

function entryAt(bytes: Buffer, at: number): IndexedKey {
  const end = at + 2 + lengthAt(bytes, at);
  return { key: bytes.toString("utf8", at + 2, end), epoch: bytes.readUInt32BE(end), seq: bytes.readUInt32BE(end + 4) };
}

function entriesOf({ bytes, used }: Block): IndexedKey[] {
  const entries: IndexedKey[] = [];
  for (let at = 0; at < used; at += overhead + lengthAt(bytes, at)) entries.push(entryAt(bytes, at));
  return entries;
}
