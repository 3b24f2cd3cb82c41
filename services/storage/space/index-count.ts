/** Adds up the memory of a store's indexes. The gauge asks four times a second, so an idle store reuses its answer. */
import type { EnsembleName } from "#protocol/identifiers";
import type { EnsembleIndex } from "../index/ensemble-index.ts";
import type { PagePool } from "../index/page-pool.ts";
import type { IndexMemory } from "./memory-space.ts";

interface Indexes {
  readonly ensembles: ReadonlyMap<EnsembleName, EnsembleIndex>;
  readonly pool: PagePool;
}

export class IndexCount {
  readonly #contents: Indexes;
  #counted: IndexMemory | undefined;

  constructor(contents: Indexes) {
    this.#contents = contents;
  }

  /** Called whenever an index may have changed its size. */
  invalidate(): void {
    this.#counted = undefined;
  }

  read(): IndexMemory {
    if (this.#counted !== undefined) return this.#counted;
    const byEnsemble = new Map<EnsembleName, number>();
    let heldBytes = this.#contents.pool.spareBytes;
    for (const index of this.#contents.ensembles.values()) {
      heldBytes += index.memoryBytes;
      byEnsemble.set(index.ensemble, index.neededBytes);
    }
    return (this.#counted = { heldBytes, byEnsemble });
  }
}
