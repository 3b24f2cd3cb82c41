/**
 * A store in memory with the semantics of the one on disk: records, objects and tree pages are kept encoded and checked, a commit
 * is durable only when it resolves, and a `MemoryDisk` outlives its store, so that restarts and crashes can be played.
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
import { type InnerPage, type SegmentPage, treeHeight, type TreeDamage, type TreeRead } from "#machines/protocol/tree";
import { type Applied, Forest } from "./tree/forest.ts";
import { MemoryPages } from "./tree/memory-pages.ts";
import { segmentOf } from "./tree/shape.ts";
import { Tree, type TreeState } from "./tree/tree.ts";
import { sameHash } from "./content-hash.ts";
import { restoreSegment } from "./level-trees.ts";
import {
  damagedTree,
  encodeObject,
  verifyObject,
  objectKeyOf,
  placeName,
  scannedKey,
  decodeVerified,
} from "./object-codec.ts";
import { Overlay } from "./overlay.ts";
import { PeerRecords } from "./peer-records.ts";
import type { StorageOptions } from "./storage-options.ts";

/** What an ensemble has on the disk. Any record may be changed or taken away by a test that plays damage. */
export interface EnsembleData {
  /** By key. */
  readonly objects: Map<string, Buffer>;
  readonly pages: MemoryPages;
  /** Of the tree, as of the last commit. */
  sum: Uint8Array;
}

/** What is left when a store closes or crashes. */
export class MemoryDisk {
  readonly ensembleData = new Map<EnsembleName, EnsembleData>();
  saved: Uint8Array | undefined;
  /** What the trees were when the store was closed; undefined while it is open, and after it was cut off. */
  clean: Map<EnsembleName, TreeState> | undefined;
  /** Why nobody's objects can be trusted at the next open; a test sets it to play a lost tail. */
  problem: string | undefined;
  /** The store that uses it. Commits of any other never land. */
  user: object | undefined;

  /** What a kill does: the store that used this disk is cut off, what it had not finished is lost. */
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
  /** Runs a callback later: a commit resolves in one. `Clock.defer` will do, or a simulated disk's delay. */
  readonly defer: (callback: () => void) => void;
}

interface PendingCommit {
  readonly apply: () => void;
  readonly reject: (reason: unknown) => void;
}

/** The entries of a map that a scan visits. */
export function inScanOrder<T>(byKey: ReadonlyMap<string, T>, { start, end, reverse }: KeyScan): [string, T][] {
  const inside = [...byKey].filter(([key]) => isBetween(key, start, end));
  return inside.sort(([a], [b]) => (reverse ? compareKeys(b, a) : compareKeys(a, b)));
}

export class MemoryStorage implements Storage {
  readonly #options: MemoryStorageOptions;
  readonly #overlay = new Overlay();
  readonly #peers: PeerRecords;
  #forest: Forest<MemoryPages>;
  /** In order of their calls. */
  readonly #commits: PendingCommit[] = [];
  #whenIdle: (() => void)[] = [];

  constructor(options: MemoryStorageOptions) {
    this.#options = options;
    this.#peers = new PeerRecords(options.cluster, options.node);
    this.#forest = this.#plant();
  }

  open(): Promise<OpenReport> {
    return new Promise((resolve) => resolve(this.#open()));
  }

  #plant(): Forest<MemoryPages> {
    return new Forest((ensemble) => this.#options.disk.dataOf(ensemble).pages);
  }

  #open(): OpenReport {
    const { disk, onEvent } = this.#options;
    if (disk.user !== undefined) throw new QuorateError("LOCKED", "another store uses this memory: close it first");
    // What did not become durable before a failure must not be read now (PROTOCOL R7).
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

  /** As the store on disk does it: level-trees.ts. */
  #openTrees(): Map<EnsembleName, string> {
    const { disk } = this.#options;
    const problems = new Map<EnsembleName, string>();
    this.#forest = this.#plant();
    for (const [ensemble, data] of disk.ensembleData) {
      const state = disk.clean?.get(ensemble);
      const tree = new Tree(data.pages, state);
      this.#forest.plant(ensemble, tree);
      if (state !== undefined) continue;
      const builder = tree.beginRehash();
      for (const { index, read } of data.pages.segmentsNow()) builder.add(index, read);
      const damages = tree.endRehash(builder);
      for (const { index } of damages) restoreSegment(tree, index, this.#soundObjects(ensemble, index));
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

  manager(): Uint8Array | undefined {
    return this.#peers.manager.length === 0 ? undefined : this.#peers.manager;
  }

  read(ensemble: EnsembleName, key: string): ReadResult {
    this.#needOpen();
    const tree = this.#forest.tree(ensemble);
    const pending = this.#overlay.get(ensemble, key) ?? null;
    if (pending !== null && tree.names(segmentOf(key), pending)) return { kind: "found", object: pending };
    const named = tree.get(key);
    if (named.kind === "absent") return named;
    if (named.kind === "damaged") return damagedTree(named);
    const record = this.#options.disk.dataOf(ensemble).objects.get(key);
    return verifyObject(named.entry, objectKeyOf(ensemble, key), record);
  }

  leaf(ensemble: EnsembleName, key: string): LeafResult {
    const named = this.#tree(ensemble).get(key);
    return named.kind === "damaged" ? damagedTree(named) : named;
  }

  async scan(ensemble: EnsembleName, keys: KeyScan, visit: (found: ScannedKey) => boolean): Promise<void> {
    const { objects } = this.#options.disk.dataOf(ensemble);
    for (const [key, record] of inScanOrder(objects, keys))
      if (!visit(scannedKey(key, objectKeyOf(ensemble, key), record))) return;
  }

  spill(bytes: Uint8Array): SpillHandle {
    return () => bytes;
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
    this.#needOpen();
    const keys: string[] = [];
    const segments: DamageReport["segments"][number][] = [];
    for (const { level, index, what } of tree.walk(true)) {
      if (level < treeHeight) continue;
      if (what !== undefined) segments.push({ segment: index, objects: this.#soundObjects(ensemble, index) });
      else {
        const read = tree.readSegments([index]);
        const entries = read.kind === "pages" ? (read.pages[0]?.entries ?? []) : [];
        keys.push(...entries.map(({ key }) => key).filter((key) => this.read(ensemble, key).kind === "damaged"));
      }
    }
    const isWhole = sameHash(tree.sumWith(segments.map((one) => [one.segment, one.objects])), sum);
    return { keys, segments, isWhole };
  }

  commit(batch: WriteBatch): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#needOpen();
      // Encoded at the call, as on disk: what a caller does to a value afterwards changes nothing.
      const objects = batch.objects.map(({ ensemble, object }) => {
        const record = encodeObject(objectKeyOf(ensemble, object.key), object);
        return { ensemble, key: object.key, record };
      });
      const saved = this.#peers.take(batch, 0) ? this.#peers.encode() : undefined;
      const entered = this.#overlay.enter(batch);
      const forest = this.#forest;
      const applied = forest.apply(batch);
      const sums = applied.map(({ ensemble, tree }) => ({ ensemble, sum: tree.sum }));
      const { disk } = this.#options;
      const apply = (): void => {
        if (saved !== undefined) disk.saved = saved;
        for (const { ensemble, segment } of batch.dropped ?? []) this.#forgetObjects(ensemble, segment);
        for (const { ensemble, key } of batch.removed) disk.dataOf(ensemble).objects.delete(key);
        for (const { ensemble, key, record } of objects) disk.dataOf(ensemble).objects.set(key, record);
        this.#writeTrees(applied);
        for (const { ensemble, sum } of sums) disk.dataOf(ensemble).sum = sum;
        this.#overlay.settle(entered);
        forest.settle(applied);
        resolve();
      };
      this.#commits.push({ apply, reject });
      this.#options.defer(() => this.#land());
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

  /** The oldest commit becomes durable, whichever deferred call comes first. */
  #land(): void {
    const commit = this.#commits.shift();
    if (this.#options.disk.user === this) commit?.apply();
    else commit?.reject(new QuorateError("CLOSED", "the store was cut off from its disk"));
    if (this.#commits.length === 0) for (const idle of this.#whenIdle.splice(0)) idle();
  }

  #writeTrees(applied: Applied): void {
    for (const { ensemble, writes } of applied) this.#options.disk.dataOf(ensemble).pages.writeSegments(writes);
  }

  #forgetObjects(ensemble: EnsembleName, segment: number): void {
    const { objects } = this.#options.disk.dataOf(ensemble);
    for (const key of objects.keys()) if (segmentOf(key) === segment) objects.delete(key);
  }

  #soundObjects(ensemble: EnsembleName, segment: number): StoredObject[] {
    const found = [...this.#options.disk.dataOf(ensemble).objects]
      .filter(([key]) => segmentOf(key) === segment)
      .map(([key, record]) => decodeVerified(key, objectKeyOf(ensemble, key), record));
    return found.flatMap((one) => (one.ok ? [one.value] : []));
  }

  #tree(ensemble: EnsembleName): Tree {
    this.#needOpen();
    return this.#forest.tree(ensemble);
  }

  #needOpen(): void {
    if (this.#options.disk.user !== this) throw new QuorateError("CLOSED", "the store is not open");
  }
}
