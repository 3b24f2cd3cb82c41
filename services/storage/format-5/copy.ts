/**
 * Copies the objects of a store of the formats 3 to 5 into new contents, and proves the copy by the old sums. A tree has
 * the same hashes in all of these formats as in the current one.
 */
import { compareBallots, sameBallot } from "#protocol/consensus/ballot";
import type { LeafEntry, StoredObject } from "#protocol/consensus/object";
import type { EnsembleName } from "#protocol/identifiers";
import type { WriteBatch } from "#protocol/ports";
import type { Contents } from "../contents.ts";
import { rangeOf } from "../database/database.ts";
import type { ReadFrame } from "../log/frame.ts";
import { isTombstoneHash, sameHash } from "../objects/content-hash.ts";
import { decodeVerified, objectKeyOf, verifyObject } from "../objects/object-codec.ts";
import type { Losses } from "../recovery.ts";
import { Sum, zeroHash } from "../tree/hashes.ts";
import { segmentOf } from "../tree/shape.ts";
import { type OldStore, readableRecords } from "./old-store.ts";
import { decodeSegment, hashOfSegment, segmentKey, segmentKind, segmentPlace, segmentPrefix } from "./segments.ts";

const batchObjects = 2000;
const batchBytes = 4 * 2 ** 20;

export interface CopyTarget {
  readonly contents: Contents;
  /** Applies a batch to `contents`. */
  write(batch: Pick<WriteBatch, "removed" | "objects">): Promise<void>;
}

export interface Copied extends Losses {
  /** The keys whose objects are damaged, by ensemble, with a description. */
  readonly damagedKeys: ReadonlyMap<EnsembleName, ReadonlyMap<string, string>>;
}

export function copyObjects(old: OldStore, target: CopyTarget): Promise<Copied> {
  return new Copy(old, target).run();
}

class Copy {
  readonly #old: OldStore;
  readonly #target: CopyTarget;
  readonly #sums: Map<EnsembleName, Uint8Array>;
  readonly #damagedKeys = new Map<EnsembleName, Map<string, string>>();
  /** The last write of each key since the last flush. Null stands for a removal. */
  readonly #pending = new Map<EnsembleName, Map<string, StoredObject | null>>();
  #pendingWrites = 0;
  #pendingBytes = 0;

  constructor(old: OldStore, target: CopyTarget) {
    this.#old = old;
    this.#target = target;
    this.#sums = new Map(old.sums);
  }

  async run(): Promise<Copied> {
    await this.#copyRecords();
    const hasSums = this.#old.sums !== undefined;
    // The segments are needed only if the intact objects alone do not give the sum of their tree.
    if (!hasSums || this.#findWrong().length > 0)
      for (const [ensemble, sum] of await this.#sumSegments()) {
        const isWhole = hasSums && sameHash(sum.toBytes(), this.#sumOf(ensemble));
        if (!hasSums || !this.#hasSum(ensemble)) await this.#reconcile(ensemble, isWhole);
      }
    const tail = await this.#old.readTail((frame) => this.#replay(frame));
    await this.#flush();
    const problems = new Map<EnsembleName, string>();
    for (const name of this.#findWrong()) problems.set(name, "entries of the tree are missing from the object store");
    for (const name of this.#old.inDoubt)
      problems.set(name, "the tree was rebuilt before the stop, and may lack entries");
    const damagedKeys = new Map([...this.#damagedKeys].filter(([, keys]) => keys.size > 0));
    return { tail, problem: tail.problem, problems, restored: [], damaged: new Set(damagedKeys.keys()), damagedKeys };
  }

  #sumOf(ensemble: EnsembleName): Uint8Array {
    return this.#sums.get(ensemble) ?? zeroHash;
  }

  #hasSum(ensemble: EnsembleName): boolean {
    return sameHash(this.#target.contents.of(ensemble).sum, this.#sumOf(ensemble));
  }

  #findWrong(): EnsembleName[] {
    const all = new Set([...this.#sums.keys(), ...this.#target.contents.ensembles.keys()]);
    return [...all].filter((ensemble) => !this.#hasSum(ensemble));
  }

  /** Copies every object that verifies, in key order, so that a list reads adjacent records. */
  async #copyRecords(): Promise<void> {
    const { db, log } = this.#old;
    for await (const list of readableRecords(db, rangeOf(Buffer.from("o"))))
      for (const [name, record] of list) {
        const keyAt = 2 + (name[1] ?? 0);
        const ensemble = name.toString("latin1", 2, keyAt);
        const key = name.toString("utf8", keyAt);
        const decoded = /^[ -~]+$/.test(ensemble) ? decodeVerified(ensemble, key, record, log.read) : undefined;
        if (decoded?.ok === true && this.#add(ensemble, key, decoded.value)) await this.#flush();
      }
    await this.#flush();
  }

  /** Returns the sum over the intact segments of each tree. */
  async #sumSegments(): Promise<Map<EnsembleName, Sum>> {
    const sums = new Map([...this.#target.contents.ensembles.keys()].map((ensemble) => [ensemble, new Sum()]));
    for await (const list of readableRecords(this.#old.db, rangeOf(Buffer.of(segmentKind))))
      for (const [key, record] of list) {
        const place = segmentPlace(key);
        const segment = decodeSegment(key, record);
        if (place === undefined || segment === undefined) continue;
        if (!sums.has(place.ensemble)) sums.set(place.ensemble, new Sum());
        sums.get(place.ensemble)?.add(hashOfSegment(segment.content), 0);
      }
    return sums;
  }

  /**
   * Adds the tree's entries whose objects are lost or outdated, as damaged objects.
   * @param isWhole the segments have the tree's sum, so they also overrule newer and surplus objects.
   */
  async #reconcile(ensemble: EnsembleName, isWhole: boolean): Promise<void> {
    const { db } = this.#old;
    const index = this.#target.contents.of(ensemble);
    for await (const list of readableRecords(db, rangeOf(segmentPrefix(ensemble))))
      for (const entry of list.flatMap(([key, record]) => decodeSegment(key, record)?.entries ?? [])) {
        const own = index.get(entry.key);
        if (own !== undefined && sameBallot(own.ballot, entry.ballot) && sameHash(own.hash, entry.hash)) continue;
        if (own !== undefined && !isWhole && compareBallots(own.ballot, entry.ballot) > 0) continue;
        if (this.#addNamed(ensemble, entry, db.get(objectKeyOf(ensemble, entry.key)))) await this.#flush();
      }
    await this.#flush();
    for (let after: string | null = null; isWhole && !this.#hasSum(ensemble);) {
      const entries = index.entries(after, batchObjects);
      if (entries.length === 0) return;
      for (const { key } of entries) {
        const name = segmentKey(ensemble, segmentOf(key));
        const isListed = decodeSegment(name, db.get(name))?.entries.some((entry) => entry.key === key) === true;
        if (!isListed) this.#add(ensemble, key, null);
        after = key;
      }
      await this.#flush();
    }
  }

  async #replay({ dropped, removed, objects, records, sums }: ReadFrame): Promise<void> {
    if (dropped.length > 0) await this.#flush();
    for (const { ensemble, segment } of dropped)
      for (const { key } of this.#target.contents.of(ensemble).segment(segment).entries) this.#add(ensemble, key, null);
    for (const { ensemble, key } of removed) this.#add(ensemble, key, null);
    for (const [at, { ensemble, object }] of objects.entries())
      if (this.#addNamed(ensemble, object, records[at])) await this.#flush();
    for (const [ensemble, sum] of sums) this.#sums.set(ensemble, Uint8Array.from(sum));
  }

  /**
   * Adds the object that an entry names. If the record is not that object, its stand-in has the entry's ballot and hash,
   * but not the content. So the damage stays known, and the peer fetches the object from another member.
   */
  #addNamed(ensemble: EnsembleName, entry: LeafEntry, record: Buffer | undefined): boolean {
    const read = verifyObject(ensemble, entry, record, this.#old.log.read);
    if (read.kind === "found") return this.#add(ensemble, entry.key, read.object);
    const value = isTombstoneHash(entry.hash) ? null : new Uint8Array(0);
    const isFull = this.#add(ensemble, entry.key, { ...entry, version: "", value });
    if (!this.#damagedKeys.has(ensemble)) this.#damagedKeys.set(ensemble, new Map());
    if (read.kind === "damaged") this.#damagedKeys.get(ensemble)?.set(entry.key, read.what);
    return isFull;
  }

  /** @returns whether the batch is full. */
  #add(ensemble: EnsembleName, key: string, object: StoredObject | null): boolean {
    if (!this.#pending.has(ensemble)) this.#pending.set(ensemble, new Map());
    this.#pending.get(ensemble)?.set(key, object);
    this.#damagedKeys.get(ensemble)?.delete(key);
    this.#pendingBytes += key.length + (object?.value?.length ?? 0);
    return ++this.#pendingWrites >= batchObjects || this.#pendingBytes >= batchBytes;
  }

  async #flush(): Promise<void> {
    const removed: WriteBatch["removed"][number][] = [];
    const objects: WriteBatch["objects"][number][] = [];
    for (const [ensemble, writes] of this.#pending)
      for (const [key, object] of writes)
        if (object === null) removed.push({ ensemble, key });
        else objects.push({ ensemble, object });
    this.#pending.clear();
    this.#pendingWrites = 0;
    this.#pendingBytes = 0;
    if (removed.length + objects.length > 0) await this.#target.write({ removed, objects });
  }
}
