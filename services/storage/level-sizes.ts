/**
 * Keeps the size of each ensemble in a LevelDB store.
 *
 * Each commit adjusts the sizes of its ensembles, and stores them in its own batch, together with the tree's sum. A stored size counts only while
 * that sum is the tree's. Otherwise, as after damage or a run of an older version, the objects are counted again in the background.
 */
import { QuorateError } from "#machines/protocol/errors";
import type { EnsembleName } from "#machines/protocol/identifiers";
import { hashBytes, type LeafEntry } from "#machines/protocol/object";
import type { WriteBatch } from "#machines/protocol/ports";
import type { EnsembleSize } from "#machines/protocol/size";
import { isTombstoneHash, sameHash } from "./content-hash.ts";
import { type Db, isCorruption } from "./level-db.ts";
import { recordLists } from "./level-scan.ts";
import { objectKeyOf, objectRange, userKeyBytes, valueBytesIn } from "./object-codec.ts";
import { SizeCounter } from "./size-counter.ts";
import type { Applied, Forest } from "./tree/forest.ts";
import type { LevelBatch } from "./tree/level-pages.ts";
import { decodeRecord, encodeRecord } from "./tree/records.ts";
import { segmentOf } from "./tree/shape.ts";

const sizeKind = 0x7a; // z
/** The number of recently written values whose length is remembered, so that overwriting one needs no read. */
const lengthSlots = 2 ** 18;

export interface SizePorts {
  readonly db: Db;
  readonly forest: Forest;
  /** Runs `write` between two commits. */
  serialize<T>(write: () => Promise<T>): Promise<T>;
}

interface Tracked {
  readonly key: Buffer;
  /** While the objects are being counted, this holds the changes since the start of the count. */
  size: SizeCounter;
  state: "known" | "unknown" | "counting";
  /** Spreads equal keys of different ensembles over different slots. */
  readonly slotOffset: number;
}

/** The LevelDB key of an ensemble's size. The record's content is the tree's sum, then keys, tombstones and bytes as doubles. */
export function sizeKeyOf(ensemble: EnsembleName): Buffer {
  return Buffer.concat([Buffer.from([sizeKind]), Buffer.from(ensemble)]);
}

export class LevelSizes {
  readonly #ports: SizePorts;
  readonly #tracked = new Map<EnsembleName, Tracked>();
  /** Pairs of four bytes of a content hash and the length of that value. */
  readonly #lengths = new Int32Array(2 * lengthSlots);
  #counting: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(ports: SizePorts) {
    this.#ports = ports;
  }

  /** Returns undefined if the ensemble has to be counted first, and starts that count. */
  of(ensemble: EnsembleName): EnsembleSize | undefined {
    const tracked = this.#track(ensemble);
    if (tracked.state === "unknown") this.#scheduleCount(ensemble, tracked);
    return tracked.state === "known" ? tracked.size.snapshot() : undefined;
  }

  /** Accounts for a batch. Call this before the batch is applied to the trees. */
  change({ dropped = [], removed, objects }: WriteBatch): void {
    for (const { ensemble } of dropped) invalidate(this.#track(ensemble));
    for (const { ensemble, key } of removed) this.#subtract(ensemble, this.#track(ensemble), key);
    for (const { ensemble, object } of objects) {
      const { key, value, hash } = object;
      const tracked = this.#track(ensemble);
      this.#subtract(ensemble, tracked, key);
      tracked.size.add(key, value?.length ?? null);
      const slot = slotOf(tracked, key);
      this.#lengths[slot] = tagOf(hash);
      this.#lengths[slot + 1] = value?.length ?? 0;
    }
  }

  /** Adds the sizes of the changed trees to a commit's LevelDB batch. */
  save(applied: Applied, writes: LevelBatch): void {
    for (const { ensemble, tree } of applied) {
      const { key, size, state } = this.#track(ensemble);
      if (state === "known") writes.put(key, encodeSize(key, tree.sum, size));
    }
  }

  forget(ensemble: EnsembleName): void {
    this.#tracked.delete(ensemble);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#counting;
  }

  #track(ensemble: EnsembleName): Tracked {
    let tracked = this.#tracked.get(ensemble);
    if (tracked === undefined) {
      const key = sizeKeyOf(ensemble);
      const { sum } = this.#ports.forest.tree(ensemble);
      const size = sum.every((byte) => byte === 0) ? new SizeCounter() : decodeSize(key, this.#read(key), sum);
      const state = size === undefined ? "unknown" : "known";
      tracked = { key, size: size ?? new SizeCounter(), state, slotOffset: segmentOf(ensemble) };
      this.#tracked.set(ensemble, tracked);
    }
    return tracked;
  }

  #subtract(ensemble: EnsembleName, tracked: Tracked, key: string): void {
    if (tracked.state === "unknown") return;
    const before = this.#ports.forest.tree(ensemble).get(key);
    if (before.kind === "absent") return;
    const length = before.kind === "found" ? this.#lengthOf(ensemble, tracked, before.entry) : undefined;
    if (length === undefined) invalidate(tracked);
    else tracked.size.add(key, length, -1);
  }

  /** Returns null for a tombstone, and undefined if the object cannot be read. */
  #lengthOf(ensemble: EnsembleName, tracked: Tracked, { key, hash }: LeafEntry): number | null | undefined {
    if (isTombstoneHash(hash)) return null;
    const slot = slotOf(tracked, key);
    if (this.#lengths[slot] === tagOf(hash)) return this.#lengths[slot + 1];
    const record = this.#read(objectKeyOf(ensemble, key));
    return record === undefined ? undefined : valueBytesIn(record, hash);
  }

  #read(key: Buffer): Buffer | undefined {
    try {
      return this.#ports.db.getSync(key);
    } catch (error) {
      if (isCorruption(error)) return undefined;
      throw error;
    }
  }

  /** Ensembles are counted one at a time. If a count fails, the size stays unknown until the next start or damage. */
  #scheduleCount(ensemble: EnsembleName, tracked: Tracked): void {
    tracked.state = "counting";
    this.#counting = this.#counting.then(() => this.#count(ensemble, tracked)).catch(() => undefined);
  }

  async #count(ensemble: EnsembleName, tracked: Tracked): Promise<void> {
    const { db, forest, serialize } = this.#ports;
    if (this.#isClosed || tracked.state !== "counting") return;
    const changes = new SizeCounter();
    tracked.size = changes;
    const lists = recordLists(db, objectRange(ensemble));
    const found = new SizeCounter();
    try {
      // The scan opens between two commits, so it sees exactly those that `changes` does not have. A failure of the read must not fail the commits.
      const { first } = await serialize(async () => ({ first: lists.next() }));
      for (let list = await first; list.done !== true; list = await lists.next()) {
        if (this.#isClosed) throw new QuorateError("CLOSED", "the store is closed");
        for (const [key, record] of list.value)
          found.add(userKeyBytes(ensemble, key).toString(), valueBytesIn(record) ?? null);
      }
    } finally {
      await lists.return(undefined);
    }
    if (
      this.#isClosed ||
      tracked.size !== changes ||
      tracked.state !== "counting" ||
      this.#tracked.get(ensemble) !== tracked
    )
      return;
    changes.merge(found);
    tracked.state = "known";
    const record = encodeSize(tracked.key, forest.tree(ensemble).sum, changes);
    await serialize(() => db.put(tracked.key, record));
  }
}

function invalidate(tracked: Tracked): void {
  tracked.state = "unknown";
  tracked.size = new SizeCounter();
}

function slotOf({ slotOffset }: Tracked, key: string): number {
  return 2 * ((segmentOf(key) + slotOffset) % lengthSlots);
}

/** The tag is odd, so it never matches an unused slot. */
function tagOf(hash: Uint8Array): number {
  return (
    ((hash[4] as number) << 24) | ((hash[5] as number) << 16) | ((hash[6] as number) << 8) | (hash[7] as number) | 1
  );
}

function encodeSize(key: Buffer, sum: Uint8Array, { keys, tombstones, bytes }: EnsembleSize): Buffer {
  const content = Buffer.allocUnsafe(hashBytes + 24);
  content.set(sum);
  content.writeDoubleBE(keys, hashBytes);
  content.writeDoubleBE(tombstones, hashBytes + 8);
  content.writeDoubleBE(bytes, hashBytes + 16);
  return encodeRecord(key, content);
}

function decodeSize(key: Buffer, record: Buffer | undefined, sum: Uint8Array): SizeCounter | undefined {
  const read = record === undefined ? undefined : decodeRecord(key, record);
  const content = read?.ok === true ? read.bytes : undefined;
  if (content?.length !== hashBytes + 24 || !sameHash(content.subarray(0, hashBytes), sum)) return undefined;
  const at = (index: number): number => content.readDoubleBE(hashBytes + 8 * index);
  const size = new SizeCounter();
  size.merge({ keys: at(0), tombstones: at(1), bytes: at(2) });
  return size;
}
