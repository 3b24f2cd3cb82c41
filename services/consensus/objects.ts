/** One peer's objects and their tree, as they will be when everything collected so far is durable (PROTOCOL R7). */
import { compareBallots } from "#machines/protocol/ballot";
import { invariant } from "#machines/protocol/errors";
import type { EnsembleName } from "#machines/protocol/identifiers";
import type { LeafEntry, StoredObject } from "#machines/protocol/object";
import type { Clock, DamageReport, LeafResult, ReadResult, Storage } from "#machines/protocol/ports";
import type { InnerPage, SegmentPage, TreeDamage, TreeRead } from "#machines/protocol/tree";
import { RecentWrites, watchedKey } from "../features/watches/recent-writes.ts";
import { backgroundWork, KeyIndex } from "../features/lists/key-index.ts";
import { isTombstoneHash } from "../storage/content-hash.ts";
import type { Outbox } from "../runtime/outbox.ts";
import { listEntries } from "../storage/tree/listing.ts";
import { segmentOf } from "../storage/tree/shape.ts";

export class PeerObjects {
  readonly #ensemble: EnsembleName;
  readonly #storage: Storage;
  readonly #outbox: Outbox;
  readonly recent = new RecentWrites(() => {
    const leaf = this.leaf(watchedKey);
    return leaf.kind === "found" && !isTombstoneHash(leaf.entry.hash);
  });

  readonly index: KeyIndex;

  /** @param background runs the index's work that nobody waits for. */
  constructor(
    ensemble: EnsembleName,
    storage: Storage,
    outbox: Outbox,
    clock: Clock,
    background = backgroundWork(clock),
  ) {
    this.#ensemble = ensemble;
    this.#storage = storage;
    this.#outbox = outbox;
    this.index = new KeyIndex({
      clock,
      background,
      leaf: (key) => this.leaf(key),
      read: (key) => this.read(key),
      keep: (bytes) => storage.spill?.(bytes) ?? null,
      leaves: (after, limit) => this.leaves(after, limit),
      scan: (keys, visit) => this.#durably(() => storage.scan?.(ensemble, keys, visit)),
      found: (ballot) => this.recent.see(ballot),
    });
  }

  read(key: string): ReadResult {
    const pending = this.#outbox.pending(this.#ensemble, key);
    if (pending !== undefined) return pending === null ? { kind: "absent" } : { kind: "found", object: pending };
    const found = this.#storage.read(this.#ensemble, key);
    return found.kind !== "absent" && this.#isDropped(key) ? { kind: "absent" } : found;
  }

  /** What the key's leaf says: enough to order a write, and much cheaper than the object. */
  leaf(key: string): LeafResult {
    const pending = this.#outbox.pending(this.#ensemble, key);
    if (pending !== undefined) return pending === null ? { kind: "absent" } : { kind: "found", entry: pending };
    const found = this.#storage.leaf(this.#ensemble, key);
    return found.kind !== "absent" && this.#isDropped(key) ? { kind: "absent" } : found;
  }

  #isDropped(key: string): boolean {
    return this.#outbox.drops(this.#ensemble) && this.#outbox.isDropped(this.#ensemble, segmentOf(key));
  }

  /**
   * PROTOCOL R18: ballots rise. The caller has looked; this makes sure.
   * @param present what the caller has seen of the key in this very turn.
   * @returns false when the tree is damaged there: nothing is written, as it would not be found again.
   */
  write(object: StoredObject, present = this.leaf(object.key)): boolean {
    if (present.kind === "damaged") return false;
    if (present.kind === "found")
      invariant(compareBallots(object.ballot, present.entry.ballot) > 0, "a replica's ballots rise");
    this.replace(object, present);
    return true;
  }

  /** Stores a fetched object, whatever ballot the key has here: the exchange has decided. */
  replace(object: StoredObject, present = this.leaf(object.key)): void {
    if (present.kind === "found") this.recent.replace(present.entry, object);
    this.recent.add(object);
    this.index.change(object.key, present, object);
    this.#outbox.writeObject(this.#ensemble, object);
  }

  remove(key: string): void {
    const present = this.leaf(key);
    if (present.kind === "found") this.recent.replace(present.entry, null);
    this.index.change(key, present, null);
    this.#outbox.removeObject(this.#ensemble, key);
  }

  /** What the tree says of a key, whatever became of its object; undefined when it has no such key, or is damaged there. */
  named(key: string): LeafEntry | undefined {
    const read = this.#storage.segments(this.#ensemble, [segmentOf(key)]);
    return read.kind === "pages" ? read.pages[0]?.entries.find((entry) => entry.key === key) : undefined;
  }

  isDamaged(segment: number): boolean {
    return this.#storage.segments(this.#ensemble, [segment]).kind === "damaged";
  }

  /** Gives a damaged segment exactly these objects. */
  replaceSegment(segment: number, objects: readonly StoredObject[]): void {
    this.#outbox.dropSegment(this.#ensemble, segment);
    for (const object of objects) this.#outbox.writeObject(this.#ensemble, object);
    this.index.rebuild();
  }

  /** A page of leaves, in the order of services/storage/tree/listing, that includes every write collected before the call. */
  leaves(after: string | null, limit: number): Promise<LeafEntry[]> {
    const { ensemble, storage } = { ensemble: this.#ensemble, storage: this.#storage };
    const tree = {
      readPages: (level: number, indices: readonly number[]) => storage.pages(ensemble, level, indices),
      readSegments: (indices: readonly number[]) => storage.segments(ensemble, indices),
    };
    return this.#durably(() => listEntries(tree, after, limit));
  }

  /** Inner pages that include every write collected before the call; for another peer's question, or to compare with its answer. */
  pages(level: number, indices: readonly number[]): Promise<TreeRead<InnerPage>> {
    return this.#durably(() => this.#storage.pages(this.#ensemble, level, indices));
  }

  /** As `pages`. */
  segments(indices: readonly number[]): Promise<TreeRead<SegmentPage>> {
    return this.#durably(() => this.#storage.segments(this.#ensemble, indices));
  }

  verifyUpper(): Promise<readonly TreeDamage[]> {
    return this.#durably(() => this.#storage.verifyUpper(this.#ensemble));
  }

  /** What does not verify, once everything collected before the call is durable. */
  verify(): Promise<DamageReport> {
    // The check may rebuild the tree from older segments.
    return this.#durably(() => this.#storage.verify(this.#ensemble).finally(() => this.index.rebuild()));
  }

  /** An error of the store rejects the promise. It must not reach the outbox, which runs the callback. */
  #durably<T>(run: () => T | Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#outbox.whenDurable(() => {
        attempt(run).then(resolve, reject);
      });
    });
  }
}

async function attempt<T>(run: () => T | Promise<T>): Promise<T> {
  return run();
}
