/** Holds the trees of a node, one for each ensemble, and applies write batches to them. The on-disk store and the in-memory store both use it. */
import type { EnsembleName } from "#machines/protocol/identifiers";
import type { WriteBatch } from "#machines/protocol/ports";
import type { SegmentWrite, TreePages } from "./pages.ts";
import { Tree } from "./tree.ts";

export interface AppliedTree {
  readonly ensemble: EnsembleName;
  readonly tree: Tree;
  readonly token: number;
  readonly writes: readonly SegmentWrite[];
}

/** The tree changes of one batch. Pass them to `markDurable` when the batch is durable. */
export type Applied = readonly AppliedTree[];

export class Forest<P extends TreePages = TreePages> {
  readonly #makePages: (ensemble: EnsembleName) => P;
  readonly #trees = new Map<EnsembleName, { readonly tree: Tree; readonly pages: P }>();

  constructor(makePages: (ensemble: EnsembleName) => P) {
    this.#makePages = makePages;
  }

  /** Returns the ensemble's tree, which is empty if nothing was stored for it. */
  tree(ensemble: EnsembleName): Tree {
    return this.#get(ensemble).tree;
  }

  pages(ensemble: EnsembleName): P {
    return this.#get(ensemble).pages;
  }

  /** Adds or replaces an ensemble's tree. The tree must read the same stored records as the `TreePages` that `makePages` returns for the ensemble. */
  install(ensemble: EnsembleName, tree: Tree): void {
    this.#trees.set(ensemble, { tree, pages: this.#makePages(ensemble) });
  }

  /** Drops the ensemble's tree from memory if it is empty. @returns whether it is empty. */
  dropIfEmpty(ensemble: EnsembleName): boolean {
    const isEmpty = this.tree(ensemble)
      .topHash()
      .every((byte) => byte === 0);
    if (isEmpty) this.#trees.delete(ensemble);
    return isEmpty;
  }

  has(ensemble: EnsembleName): boolean {
    return this.#trees.has(ensemble);
  }

  get ensembles(): EnsembleName[] {
    return [...this.#trees.keys()];
  }

  /** Returns each tree's checksum over its segments (`Sum` in hashes.ts). */
  sums(): Map<EnsembleName, Uint8Array> {
    return new Map([...this.#trees].map(([ensemble, { tree }]) => [ensemble, tree.sum]));
  }

  /** Applies a batch in the order that `WriteBatch` specifies: dropped segments, removals, then objects. */
  apply(batch: WriteBatch): Applied {
    const touched = new Set<EnsembleName>();
    const touch = (ensemble: EnsembleName): Tree => {
      touched.add(ensemble);
      return this.tree(ensemble);
    };
    for (const { ensemble, segment } of batch.dropped ?? []) touch(ensemble).drop(segment);
    for (const { ensemble, key } of batch.removed) touch(ensemble).remove(key);
    for (const { ensemble, object } of batch.objects) touch(ensemble).insert(object);
    return [...touched].map((ensemble) => {
      const { tree } = this.#get(ensemble);
      return { ensemble, tree, ...tree.takeSegmentWrites() };
    });
  }

  markDurable(applied: Applied): void {
    for (const { tree, token } of applied) tree.markDurable(token);
  }

  #get(ensemble: EnsembleName): { readonly tree: Tree; readonly pages: P } {
    let found = this.#trees.get(ensemble);
    if (found === undefined) {
      const pages = this.#makePages(ensemble);
      this.#trees.set(ensemble, (found = { tree: new Tree(pages), pages }));
    }
    return found;
  }
}
