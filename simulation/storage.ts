/** The store on a simulated disk that a node is given for one start. What it acknowledges is on the disk, as far as the disk tells. */
import { QuorateError } from "#machines/protocol/errors";
import type { PeerRecord } from "#machines/protocol/fact";
import type { EnsembleName } from "#machines/protocol/identifiers";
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
import { sameHash } from "#services/storage/content-hash";
import { inScanOrder } from "#services/storage/memory-storage";
import { damagedTree, isNamedBy } from "#services/storage/object-codec";
import { Forest } from "#services/storage/tree/forest";
import type { ProcessClock } from "./clock.ts";
import { rehashNow, type SimulatedDisk, type TreeWrite } from "./disk.ts";
import type { StoredEnsemble } from "./ensemble-data.ts";

interface Commit {
  readonly batch: WriteBatch;
  readonly trees: readonly TreeWrite[];
  readonly settle: () => void;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** The port, for one start of a node. */
export class SimulatedStorage implements Storage {
  readonly #disk: SimulatedDisk;
  readonly #clock: ProcessClock;
  /** Commits in order; the first one is being written. */
  #pending: Commit[] = [];
  #forest: Forest<StoredEnsemble>;
  #isOpen = false;
  /** A commit failed: nobody knows what the disk holds. */
  #hasFailed = false;

  constructor(disk: SimulatedDisk, clock: ProcessClock) {
    this.#disk = disk;
    this.#clock = clock;
    this.#forest = new Forest((ensemble) => disk.dataOf(ensemble));
  }

  open(): Promise<OpenReport> {
    this.#isOpen = true;
    this.#hasFailed = false;
    this.#pending = [];
    const { forest, problems } = this.#disk.plant();
    this.#forest = forest;
    const sums = forest.sums();
    return this.#later(500, () => this.#disk.opened(problems, sums));
  }

  record(label: string): PeerRecord | undefined {
    for (let index = this.#pending.length - 1; index >= 0; index -= 1) {
      if (this.#pending[index]?.batch.deletedRecords?.includes(label) === true) return undefined;
      const record = this.#pending[index]?.batch.records.get(label);
      if (record !== undefined) return record;
    }
    return this.#disk.record(label);
  }

  labels(): readonly string[] {
    const labels = new Set([...this.#disk.labels, ...this.#pending.flatMap(({ batch }) => [...batch.records.keys()])]);
    return [...labels].filter((label) => this.record(label) !== undefined);
  }

  manager(): Uint8Array | undefined {
    return this.#pending.findLast(({ batch }) => batch.manager !== undefined)?.batch.manager ?? this.#disk.manager;
  }

  read(ensemble: EnsembleName, key: string): ReadResult {
    const named = this.#forest.tree(ensemble).get(key);
    if (named.kind === "absent") return named;
    if (named.kind === "damaged") return damagedTree(named);
    for (let index = this.#pending.length - 1; index >= 0; index -= 1) {
      const object = findIn((this.#pending[index] as Commit).batch, ensemble, key);
      if (object !== undefined && isNamedBy(object, named.entry)) return { kind: "found", object };
    }
    const data = this.#disk.dataOf(ensemble);
    const what = data.damaged.get(key);
    if (what !== undefined) return { kind: "damaged", part: "object", what };
    const object = data.objects.get(key);
    if (object !== undefined && isNamedBy(object, named.entry)) return { kind: "found", object };
    return { kind: "damaged", part: "object", what: "the object is not there as the tree names it" };
  }

  /** All that the disk holds, however old it is. */
  async scan(ensemble: EnsembleName, keys: KeyScan, visit: (found: ScannedKey) => boolean): Promise<void> {
    const { objects, damaged } = this.#disk.dataOf(ensemble);
    for (const [key, object] of inScanOrder(objects, keys))
      if (!damaged.has(key) && !visit({ key, ballot: object.ballot, isDeleted: object.value === null, object })) return;
  }

  spill(bytes: Uint8Array): SpillHandle {
    return () => bytes;
  }

  leaf(ensemble: EnsembleName, key: string): LeafResult {
    const named = this.#forest.tree(ensemble).get(key);
    return named.kind === "damaged" ? damagedTree(named) : named;
  }

  topHash(ensemble: EnsembleName): Uint8Array {
    return this.#forest.tree(ensemble).topHash();
  }

  pages(ensemble: EnsembleName, level: number, indices: readonly number[]): TreeRead<InnerPage> {
    return this.#forest.tree(ensemble).readPages(level, indices);
  }

  segments(ensemble: EnsembleName, indices: readonly number[]): TreeRead<SegmentPage> {
    return this.#forest.tree(ensemble).readSegments(indices);
  }

  verifyUpper(ensemble: EnsembleName): Promise<readonly TreeDamage[]> {
    return this.#later(100, () => this.#upperDamage(ensemble));
  }

  verify(ensemble: EnsembleName): Promise<DamageReport> {
    return this.#later(200, () => this.#verify(ensemble));
  }

  #upperDamage(ensemble: EnsembleName): TreeDamage[] {
    const damages: TreeDamage[] = [];
    for (const { level, index, what } of this.#forest.tree(ensemble).walk(false))
      if (what !== undefined) damages.push({ level, index, what });
    return damages;
  }

  #verify(ensemble: EnsembleName): DamageReport {
    const [tree, data] = [this.#forest.tree(ensemble), this.#disk.dataOf(ensemble)];
    const { sum } = tree;
    if (this.#upperDamage(ensemble).length > 0) rehashNow(tree, data);
    const keys: string[] = [];
    const segments: DamageReport["segments"][number][] = [];
    for (const { level, index, what } of tree.walk(true)) {
      if (level < treeHeight) continue;
      if (what !== undefined) {
        segments.push({ segment: index, objects: data.soundObjectsOf(index) });
        continue;
      }
      const read = tree.readSegments([index]);
      const entries = read.kind === "pages" ? (read.pages[0]?.entries ?? []) : [];
      for (const { key } of entries) if (this.read(ensemble, key).kind === "damaged") keys.push(key);
    }
    const isWhole = sameHash(tree.sumWith(segments.map((one) => [one.segment, one.objects])), sum);
    return { keys, segments, isWhole };
  }

  commit(batch: WriteBatch): Promise<void> {
    return new Promise((resolve, reject) => {
      if (!this.#isOpen) throw new QuorateError("CLOSED", "the store is not open");
      const forest = this.#forest;
      const applied = forest.apply(batch);
      const trees = applied.map(({ ensemble, tree, writes }) => ({ ensemble, writes, sum: tree.sum }));
      this.#pending.push({ batch, trees, settle: () => forest.markDurable(applied), resolve, reject });
      if (this.#pending.length === 1) this.#sync();
    });
  }

  async close(): Promise<void> {
    if (this.#isOpen && !this.#hasFailed && this.#pending.length === 0) {
      for (const ensemble of this.#forest.ensembles) {
        const [tree, data] = [this.#forest.tree(ensemble), this.#disk.dataOf(ensemble)];
        const { replacesAll, writes } = tree.takeNodeWrites();
        data.writeNodes(writes, replacesAll);
        data.clean = { topHash: tree.topHash(), sum: tree.sum };
      }
    }
    this.#isOpen = false;
    await Promise.resolve();
  }

  /** The process dies: what was being written is lost, half there, or there. Nothing resolves any more. */
  crash(): void {
    this.#isOpen = false;
    const { random } = this.#disk.options;
    const { counts } = this.#disk;
    // In order, and nothing after the first that is not whole.
    for (const { batch, trees } of this.#pending) {
      const fate = random.below(3);
      if (fate === 0) {
        counts.lostAtCrash += 1;
        break;
      }
      this.#disk.applyRecords(batch);
      if (fate === 1) {
        counts.tornAtCrash += 1;
        break;
      }
      this.#disk.applyObjects(batch, trees);
      counts.keptAtCrash += 1;
    }
    this.#pending = [];
  }

  #sync(): void {
    const { time, random } = this.#disk.options;
    const { minSyncUs, meanSyncUs, stalls, stallUs } = this.#disk.conditions;
    let delayUs = minSyncUs + random.exponential(meanSyncUs);
    if (random.chance(stalls)) delayUs += random.below(stallUs);
    const commit = this.#pending[0] as Commit;
    delayUs += this.#disk.fsyncUs * fsyncsOf(commit.batch);
    this.#disk.writing(delayUs);
    // The disk works on while the process is paused; the process hears of it when it runs again.
    time.after(delayUs, () => {
      if (!this.#clock.isAlive || this.#pending[0] !== commit) return;
      this.#land(commit);
    });
  }

  #land(commit: Commit): void {
    const { time, random } = this.#disk.options;
    const { conditions, counts } = this.#disk;
    const error = conditions.full
      ? new Error("ENOSPC: no space left on device")
      : random.chance(conditions.failures)
        ? new Error("EIO: i/o error, fdatasync")
        : null;
    if (error !== null) {
      counts.failed += 1;
      // What a failed sync left behind is anybody's guess.
      const fate = conditions.full ? 0 : random.below(3);
      if (fate > 0) this.#disk.applyRecords(commit.batch);
      if (fate > 1) this.#disk.applyObjects(commit.batch, commit.trees);
      this.#hasFailed = true;
      // What did not become durable is not shown any more.
      this.#forest = this.#disk.plant().forest;
      const failed = this.#pending;
      this.#pending = [];
      this.#clock.enter(() => {
        time.settled();
        for (const { reject } of failed) reject(error);
      });
      return;
    }
    counts.commits += 1;
    this.#disk.applyRecords(commit.batch);
    this.#disk.applyObjects(commit.batch, commit.trees);
    commit.settle();
    this.#pending.shift();
    this.#clock.enter(() => {
      time.settled();
      commit.resolve();
    });
    if (this.#pending.length > 0) this.#sync();
  }

  #later<T>(delayUs: number, make: () => T): Promise<T> {
    const { time } = this.#disk.options;
    return new Promise((resolve) => {
      time.after(delayUs, () =>
        this.#clock.enter(() => {
          time.settled();
          resolve(make());
        }),
      );
    });
  }
}

/** The real store syncs its two metadata files one after the other, and then the objects. */
function fsyncsOf({ records, deletedRecords, manager, objects, removed }: WriteBatch): number {
  return (
    (records.size > 0 || deletedRecords !== undefined || manager !== undefined ? 2 : 0) +
    (objects.length + removed.length > 0 ? 1 : 0)
  );
}

function findIn(batch: WriteBatch, ensemble: EnsembleName, key: string): StoredObject | undefined {
  for (let index = batch.objects.length - 1; index >= 0; index -= 1) {
    const written = batch.objects[index];
    if (written?.ensemble === ensemble && written.object.key === key) return written.object;
  }
  return undefined;
}
