/**
 * An in-memory store with the semantics of the on-disk store. Records, objects and tree pages are encoded and verified,
 * and a commit is durable only when it resolves. A `MemoryDisk` outlives its store, so that restarts and crashes can be
 * simulated.
 */
import { QuorateError } from "#machines/protocol/errors";
import type { PeerRecord } from "#machines/protocol/fact";
import type { EnsembleName } from "#machines/protocol/identifiers";
import { compareKeys, isBetween } from "#machines/protocol/key-order";
import type { StoredObject } from "#machines/protocol/object";
import type {
  DamageReport,
  SpillHandle,
  KeyScan,
  LeafResult,
  OpenReport,
  ReadResult,
  ScannedKey,
  Storage,
  WriteBatch,
} from "#machines/protocol/ports";
import type { EnsembleSize } from "#machines/protocol/size";
import { type InnerPage, type SegmentPage, treeHeight, type TreeDamage, type TreeRead } from "#machines/protocol/tree";
import { type Applied, Forest } from "./tree/forest.ts";
import { MemoryPages } from "./tree/memory-pages.ts";
import { restoreSegment } from "./tree/restore-segment.ts";
import { segmentOf } from "./tree/shape.ts";
import { Tree, type TreeState } from "./tree/tree.ts";
import { sameHash } from "./content-hash.ts";
import {
  damagedTree,
  encodeObject,
  verifyObject,
  objectKeyOf,
  placeName,
  scannedKey,
  decodeVerified,
  valueBytesIn,
} from "./object-codec.ts";
import { Overlay } from "./overlay.ts";
import { PeerRecords } from "./peer-records.ts";
import { SizeCounter } from "./size-counter.ts";
import type { StorageOptions } from "./storage-options.ts";

/** The stored data of one ensemble. Tests change or delete records here to simulate damage. */
export interface EnsembleData {
  /** The encoded object records, by key. */
  readonly objects: Map<string, Buffer>;
  readonly pages: MemoryPages;
  /** The checksum over the tree's segments (`Sum` in tree/hashes.ts), as of the last commit. */
  sum: Uint8Array;
}

/** The durable state of a `MemoryStorage`, which survives a close or a crash. */
export class MemoryDisk {
  readonly ensembleData = new Map<EnsembleName, EnsembleData>();
  saved: Uint8Array | undefined;
  /** The tree states saved by a clean close. Undefined while the store is open, and after a crash. */
  clean: Map<EnsembleName, TreeState> | undefined;
  /**
   * If set, the next open revokes the trust of all peers, with this text as the reason. Tests use it to simulate the loss of the end of LevelDB's
   * log.
   */
  problem: string | undefined;
  /** The store that has this disk open. Commits of any other store are rejected. */
  user: object | undefined;

  /** Simulates a kill: detaches the store from this disk, so that its unfinished commits are lost. */
  cutOff(): void {
    this.user = undefined;
  }

  dataOf(ensemble: EnsembleName): EnsembleData {
    let data = this.ensembleData.get(ensemble);
    if (data === undefined) {
      data = { objects: new Map(), pages: new MemoryPages(ensemble), sum: new Uint8Array(16) };
      this.ensembleData.set(ensemble, data);
    }
    return data;
  }
}

export interface MemoryStorageOptions extends Omit<StorageOptions, "dir"> {
  readonly disk: MemoryDisk;
  /**
   * Schedules the callback in which a commit becomes durable, for example `Clock.defer` or a simulated disk's delay.
   */
  readonly defer: (callback: () => void) => void;
}

interface PendingCommit {
  readonly apply: () => void;
  readonly reject: (reason: unknown) => void;
}

/** Returns the map's entries within the scan's range, in scan order. */
export function inScanOrder<T>(byKey: ReadonlyMap<string, T>, { start, end, reverse }: KeyScan): [string, T][] {
  const inside = [...byKey].filter(([key]) => isBetween(key, start, end));
  return inside.sort(([a], [b]) => (reverse ? compareKeys(b, a) : compareKeys(a, b)));
}

const sizeBySum = new WeakMap<Uint8Array, EnsembleSize>();

export class MemoryStorage implements Storage {
  readonly #options: MemoryStorageOptions;
  readonly #overlay = new Overlay();
  readonly #peers: PeerRecords;
  #forest: Forest<MemoryPages>;
  /** The commits that are not durable yet, in call order. */
  readonly #commits: PendingCommit[] = [];
  #whenIdle: (() => void)[] = [];

  constructor(options: MemoryStorageOptions) {
    this.#options = options;
    this.#peers = new PeerRecords(options.cluster, options.node);
    this.#forest = this.#createForest();
  }

  open(): Promise<OpenReport> {
    return new Promise((resolve) => resolve(this.#open()));
  }

  #createForest(): Forest<MemoryPages> {
    return new Forest((ensemble) => this.#options.disk.dataOf(ensemble).pages);
  }

  #open(): OpenReport {
    const { disk, onEvent } = this.#options;
    if (disk.user !== undefined) throw new QuorateError("LOCKED", "another store uses this memory: close it first");
    // Data that did not become durable before a failure must not be read after reopening (PROTOCOL R7).
    this.#overlay.clear();
    const fresh = disk.saved === undefined;
    if (disk.saved !== undefined) this.#peers.decode(disk.saved);
    const problems = this.#openTrees();
    const distrusted = this.#peers.distrust(
      (ensemble) => disk.problem ?? problems.get(ensemble),
      Number.MAX_SAFE_INTEGER,
    );
    for (const [label, what] of distrusted) onEvent?.({ type: "distrusted", what: `${label}: ${what}` });
    disk.problem = undefined;
    disk.saved = this.#peers.encode();
    disk.user = this;
    return { fresh, distrusted };
  }

  /**
   * Opens the trees in the same way as the on-disk store (level-trees.ts). Returns the problem of each damaged tree.
   */
  #openTrees(): Map<EnsembleName, string> {
    const { disk } = this.#options;
    const problems = new Map<EnsembleName, string>();
    this.#forest = this.#createForest();
    for (const [ensemble, data] of disk.ensembleData) {
      const state = disk.clean?.get(ensemble);
      const tree = new Tree(data.pages, state);
      this.#forest.install(ensemble, tree);
      if (state !== undefined) continue;
      const builder = tree.beginRehash();
      for (const { index, read } of data.pages.segmentsNow()) builder.add(index, read);
      const damages = tree.endRehash(builder);
      for (const { index } of damages) restoreSegment(tree, index, this.#validObjects(ensemble, index));
      const [damage] = damages;
      if (!sameHash(tree.sum, data.sum))
        problems.set(
          ensemble,
          damage === undefined
            ? "segments of the tree are missing or old"
            : `${placeName(damage.level, damage.index)}: ${damage.what}`,
        );
      data.sum = tree.sum;
    }
    disk.clean = undefined;
    return problems;
  }

  record(peerLabel: string): PeerRecord | undefined {
    return this.#peers.get(peerLabel);
  }

  labels(): readonly string[] {
    return this.#peers.labels();
  }

  manager(): Uint8Array | undefined {
    return this.#peers.manager.length === 0 ? undefined : this.#peers.manager;
  }

  read(ensemble: EnsembleName, key: string): ReadResult {
    this.#requireOpen();
    const tree = this.#forest.tree(ensemble);
    const pending = this.#overlay.get(ensemble, key) ?? null;
    if (pending !== null && tree.contains(segmentOf(key), pending)) return { kind: "found", object: pending };
    const lookup = tree.get(key);
    if (lookup.kind === "absent") return lookup;
    if (lookup.kind === "damaged") return damagedTree(lookup);
    const record = this.#options.disk.dataOf(ensemble).objects.get(key);
    return verifyObject(lookup.entry, objectKeyOf(ensemble, key), record);
  }

  leaf(ensemble: EnsembleName, key: string): LeafResult {
    const lookup = this.#tree(ensemble).get(key);
    return lookup.kind === "damaged" ? damagedTree(lookup) : lookup;
  }

  async scan(ensemble: EnsembleName, keys: KeyScan, visit: (found: ScannedKey) => boolean): Promise<void> {
    const { objects } = this.#options.disk.dataOf(ensemble);
    for (const [key, record] of inScanOrder(objects, keys))
      if (!visit(scannedKey(key, objectKeyOf(ensemble, key), record))) return;
  }

  spill(bytes: Uint8Array): SpillHandle {
    return () => bytes;
  }

  size(ensemble: EnsembleName): EnsembleSize {
    const data = this.#options.disk.dataOf(ensemble);
    // Each commit replaces the sum, so the count is repeated only after a change.
    let size = sizeBySum.get(data.sum);
    if (size === undefined) {
      const counter = new SizeCounter();
      for (const [key, record] of data.objects) counter.add(key, valueBytesIn(record) ?? null);
      sizeBySum.set(data.sum, (size = counter.snapshot()));
    }
    return size;
  }

  topHash(ensemble: EnsembleName): Uint8Array {
    return this.#tree(ensemble).topHash();
  }

  pages(ensemble: EnsembleName, level: number, indices: readonly number[]): TreeRead<InnerPage> {
    return this.#tree(ensemble).readPages(level, indices);
  }

  segments(ensemble: EnsembleName, indices: readonly number[]): TreeRead<SegmentPage> {
    return this.#tree(ensemble).readSegments(indices);
  }

  async verifyUpper(ensemble: EnsembleName): Promise<readonly TreeDamage[]> {
    return this.#tree(ensemble).verifyUpper();
  }

  async verify(ensemble: EnsembleName): Promise<DamageReport> {
    const tree = this.#tree(ensemble);
    const { sum } = tree;
    if ((await tree.verifyUpper()).length > 0) await tree.rehash();
    this.#requireOpen();
    const keys: string[] = [];
    const segments: DamageReport["segments"][number][] = [];
    for (const { level, index, what } of tree.walk(true)) {
      if (level < treeHeight) continue;
      if (what !== undefined) segments.push({ segment: index, objects: this.#validObjects(ensemble, index) });
      else {
        const read = tree.readSegments([index]);
        const entries = read.kind === "pages" ? (read.pages[0]?.entries ?? []) : [];
        keys.push(...entries.map(({ key }) => key).filter((key) => this.read(ensemble, key).kind === "damaged"));
      }
    }
    const isWhole = sameHash(tree.sumWith(segments.map((one) => [one.segment, one.objects])), sum);
    return { keys, segments, isWhole };
  }

  async release(ensemble: EnsembleName): Promise<void> {
    this.#requireOpen();
    if (this.#forest.dropIfEmpty(ensemble)) this.#options.disk.ensembleData.delete(ensemble);
  }

  commit(batch: WriteBatch): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#requireOpen();
      // Encode synchronously, as the on-disk store does, so that the caller's later changes to a value have no effect.
      const objects = batch.objects.map(({ ensemble, object }) => {
        const record = encodeObject(objectKeyOf(ensemble, object.key), object);
        return { ensemble, key: object.key, record };
      });
      const saved = this.#peers.applyBatch(batch, 0) ? this.#peers.encode() : undefined;
      const entered = this.#overlay.add(batch);
      const forest = this.#forest;
      const applied = forest.apply(batch);
      const sums = applied.map(({ ensemble, tree }) => ({ ensemble, sum: tree.sum }));
      const { disk } = this.#options;
      const apply = (): void => {
        if (saved !== undefined) disk.saved = saved;
        for (const { ensemble, segment } of batch.dropped ?? []) this.#deleteObjects(ensemble, segment);
        for (const { ensemble, key } of batch.removed) disk.dataOf(ensemble).objects.delete(key);
        for (const { ensemble, key, record } of objects) disk.dataOf(ensemble).objects.set(key, record);
        this.#writeTrees(applied);
        for (const { ensemble, sum } of sums) disk.dataOf(ensemble).sum = sum;
        this.#overlay.markDurable(entered);
        forest.markDurable(applied);
        resolve();
      };
      this.#commits.push({ apply, reject });
      this.#options.defer(() => this.#completeOldest());
    });
  }

  async close(): Promise<void> {
    const { disk } = this.#options;
    if (disk.user !== this) return;
    if (this.#commits.length > 0) await new Promise<void>((resolve) => this.#whenIdle.push(resolve));
    if (disk.user !== this) return;
    disk.user = undefined;
    disk.clean = new Map();
    for (const ensemble of this.#forest.ensembles) {
      const [tree, { pages }] = [this.#forest.tree(ensemble), disk.dataOf(ensemble)];
      const { replacesAll, writes } = tree.takeNodeWrites();
      if (replacesAll) pages.nodeRecords.clear();
      pages.writeNodes(writes);
      disk.clean.set(ensemble, { topHash: tree.topHash(), sum: tree.sum });
    }
  }

  /** Makes the oldest commit durable. This keeps the order even if the deferred callbacks run out of order. */
  #completeOldest(): void {
    const commit = this.#commits.shift();
    if (this.#options.disk.user === this) commit?.apply();
    else commit?.reject(new QuorateError("CLOSED", "the store was cut off from its disk"));
    if (this.#commits.length === 0) for (const idle of this.#whenIdle.splice(0)) idle();
  }

  #writeTrees(applied: Applied): void {
    for (const { ensemble, writes } of applied) this.#options.disk.dataOf(ensemble).pages.writeSegments(writes);
  }

  #deleteObjects(ensemble: EnsembleName, segment: number): void {
    const { objects } = this.#options.disk.dataOf(ensemble);
    for (const key of objects.keys()) if (segmentOf(key) === segment) objects.delete(key);
  }

  #validObjects(ensemble: EnsembleName, segment: number): StoredObject[] {
    const found = [...this.#options.disk.dataOf(ensemble).objects]
      .filter(([key]) => segmentOf(key) === segment)
      .map(([key, record]) => decodeVerified(key, objectKeyOf(ensemble, key), record));
    return found.flatMap((one) => (one.ok ? [one.value] : []));
  }

  #tree(ensemble: EnsembleName): Tree {
    this.#requireOpen();
    return this.#forest.tree(ensemble);
  }

  #requireOpen(): void {
    if (this.#options.disk.user !== this) throw new QuorateError("CLOSED", "the store is not open");
  }
}
