/**
 * The rules of the store's compactions, checkpoints and starts (docs/internals/STORAGE.md). Each plant has the number of
 * the protocol's rule or fault that rests on it.
 */
import type { Database } from "#services/storage/database/database";
import type { RowSink } from "#services/storage/index/ensemble-index";
import { hasFlag, removedFlag } from "#services/storage/index/row";
import type { Row } from "#services/storage/index/rows";
import type { ChainPosition, LogPlace } from "#services/storage/log/frame";
import type { RecordPlace } from "#services/storage/objects/object-codec";
import { checkpointName } from "#services/storage/snapshot/checkpoint";
import type { Cut } from "#services/storage/snapshot/stored-index";
import type { WriterPorts } from "#services/storage/writer";
import { ensembleName, type LogLine } from "#simulation/cluster";
import type { SimulatedDisk } from "#simulation/disk";
import { chunksIn, rowsIn } from "#simulation/stored-rows";
import { storedObject } from "#test/support/stored";
import { replace, type Plant } from "../plant.ts";
import { firstSeeds, scripted, type Script } from "../script.ts";
import { loseMemory } from "./syncs.ts";

type IndexModule = typeof import("#services/storage/index/ensemble-index");
type Recovery = typeof import("#services/storage/recovery");
type StoredIndexModule = typeof import("#services/storage/snapshot/stored-index");
type Stripes = typeof import("#services/storage/snapshot/stripes");
type UsageModule = typeof import("#services/storage/index/usage");
type WriterModule = typeof import("#services/storage/writer");

const seeds = firstSeeds(8);

/** Gives all stores log files of about ten objects, checkpoints that overlap with writes, and syncs of this mean length. */
function useSmallFiles(script: Script, meanSyncUs: number): void {
  for (const name of script.cluster.nodeNames) {
    const host = script.cluster.host(name);
    host.tuning = { checkpointBytes: 2048, cacheBytes: 0 };
    script.at(1, () => (host.disk.conditions = { ...host.disk.conditions, meanSyncUs }));
  }
}

/** The log lines of the run that is going on. */
let log: LogLine[] = [];

function logged(run: Plant["run"]): Plant["run"] {
  return (seed) => {
    log = [];
    return { ...run(seed), onLog: (line) => void log.push(line) };
  };
}

// ------------------------------------------------------------------------------------------------------------- the log

const r18Compaction: Plant = {
  name: "R18 compaction",
  what: "a compaction moves a record without checking that it is still the current one",
  variant: [
    replace<IndexModule>("#services/storage/index/ensemble-index", (original, ran) => ({
      EnsembleIndex: class extends original.EnsembleIndex {
        override isAt(row: Row, place: RecordPlace): boolean {
          if (!super.isAt(row, place)) ran();
          return true;
        }
      },
    })),
  ],
  // Keys are written while a compaction reads their old records.
  run: scripted({ seconds: 3, nodes: 1, keys: 60, readers: 60, readEveryMs: 100, writers: 6, writeEveryMs: 15 }),
  script: (script) => useSmallFiles(script, 2000),
  seeds,
  judge: "linearizability",
};

const r7Checkpoint: Plant = {
  name: "R7 checkpoint",
  what: "a log file is removed before the checkpoint that no longer needs it is durable",
  variant: [
    replace<WriterModule>("#services/storage/writer", (original, ran) => ({
      Writer: class extends original.Writer {
        constructor(ports: WriterPorts, position: ChainPosition) {
          super(ports, position);
          const { stored, log: files, contents } = ports;
          const cut = stored.cut.bind(stored);
          stored.cut = (at) => {
            for (const file of files.sizes.keys())
              if (!contents.usage.files.has(file)) void files.remove(file).then(ran);
            return cut(at);
          };
        }
      },
    })),
  ],
  // The power fails just after a file was removed.
  run: scripted({ seconds: 8, nodes: 1, keys: 8, readers: 8, writers: 6, writeEveryMs: 40 }),
  script: (script) => {
    useSmallFiles(script, 8000);
    const { files } = script.cluster.host("n1").disk;
    script.repeat(1000, 800, 9, () => {
      let before = files.size;
      script.watch(400, () => {
        const isRemoved = files.size < before;
        before = files.size;
        if (isRemoved) script.restart("n1", 5);
        return isRemoved;
      });
    });
  },
  seeds,
  judge: "durability",
};

/** The most bytes that one small object takes in the log. */
const objectBytes = 150;

const r7Live: Plant = {
  name: "R7 live",
  what: "a log file is removed while it has one live record",
  variant: [
    replace<UsageModule>("#services/storage/index/usage", (original, ran) => ({
      StoreUsage: class extends original.StoreUsage {
        override add(file: number, bytes: number): void {
          super.add(file, bytes);
          if (bytes < 0 && (this.files.get(file) ?? 0) <= objectBytes && this.files.delete(file)) ran();
        }
      },
    })),
  ],
  run: scripted({ seconds: 1, keys: 12, readers: 12 }),
  script: (script) => useSmallFiles(script, 100),
  seeds,
  judge: "durability",
};

// ---------------------------------------------------------------------------------------------------- the stored index

const r7Deltas: Plant = {
  name: "R7 deltas",
  what: "a snapshot drops the deltas that were written since its first slice",
  variant: [
    replace<StoredIndexModule>("#services/storage/snapshot/stored-index", (original, ran) => ({
      StoredIndex: class extends original.StoredIndex {
        #firstDelta = 0;
        override cut(position: ChainPosition & LogPlace): Cut {
          const cut = super.cut(position);
          if (cut.checkpoint === undefined) return cut;
          const { delta } = cut.checkpoint;
          if (cut.replacedBytes !== undefined) this.#firstDelta = delta.end;
          if (this.#firstDelta <= delta.first) return cut;
          ran();
          return { ...cut, checkpoint: { ...cut.checkpoint, delta: { ...delta, first: this.#firstDelta } } };
        }
      },
    })),
  ],
  // There are so many keys that a snapshot has several slices. Followers restart all the time.
  run: scripted({ seconds: 3, keys: 300, readers: 0, writers: 6, writeEveryMs: 15 }),
  script: (script) => {
    useSmallFiles(script, 500);
    script.repeat(1500, 400, 6, ({ others: [follower = ""] }) => script.restart(follower, 5));
  },
  seeds,
  judge: "durability",
};

const p21Delta: Plant = {
  name: "P21 delta",
  what: "the removal of a key is left out of its delta",
  variant: [
    replace<IndexModule>("#services/storage/index/ensemble-index", (original, ran) => ({
      EnsembleIndex: class extends original.EnsembleIndex {
        override takeChanges(sink: RowSink): void {
          super.takeChanges((view, at) => (hasFlag(view, at, removedFlag) ? ran() : sink(view, at)));
        }
      },
    })),
  ],
  // Keys are deleted, and the next leader reaps their tombstones. Then a follower restarts.
  run: scripted({
    seconds: 4,
    keys: 12,
    readers: 0,
    writes: ["put", "delete", "delete"],
    everyMs: 9000,
    quiet: { put: [0, 9000], get: [0, 0] },
  }),
  script: (script) => {
    script.at(1500, () => script.restart(script.cluster.leader() ?? "n1", 30));
    script.repeat(4000, 1000, 1, ({ others: [follower = ""] }) => script.restart(follower, 5));
  },
  seeds,
  judge: "durability",
};

const p9Index: Plant = {
  name: "P9 index",
  what: "a damaged shard of the stored index is never written again",
  variant: [
    replace<StoredIndexModule>("#services/storage/snapshot/stored-index", (original, ran) => ({
      StoredIndex: class extends original.StoredIndex {
        override renew(): void {
          ran();
        }
      },
    })),
  ],
  // Nobody writes any more, so no snapshot is due. A shard of a follower rots, and that node restarts three times.
  run: logged(scripted({ seconds: 3, everyMs: 9000, quiet: { put: [0, 9000], get: [0, 0] } })),
  script: (script) =>
    script.repeat(1500, 2000, 1, ({ others: [hurt = ""] }) => {
      script.cluster.host(hurt).disk.rotLeaf(ensembleName, "k0");
      for (const ms of [0, 400, 800]) script.after(ms, () => script.restart(hurt, 5));
    }),
  seeds,
  judge: "progress",
  givesAway: {
    what: "later starts find the same damage",
    is: () => log.filter(({ fields }) => fields["type"] === "indexRestored").length > 1,
  },
};

// -------------------------------------------------------------------------------------------------------------- starts

const p18Sum: Plant = {
  name: "P18 sum",
  what: "a start ignores that an index does not have the sum of its tree",
  variant: [
    replace<Recovery>("#services/storage/recovery", (original, ran) => ({
      recover: async (source, isThorough) => {
        const recovered = await original.recover(source, isThorough);
        if (recovered.problems.size > 0) ran();
        return { ...recovered, problems: new Map() };
      },
    })),
  ],
  run: scripted({ seconds: 10 }),
  script: (script) => script.repeat(1500, 2800, 3, loseMemory(script)),
  seeds,
  judge: "linearizability",
};

/** Returns a function that finds the disk's newest chunk if that has only moves of a compaction. It must see each checkpoint. */
function movesFinder(disk: SimulatedDisk): () => Buffer | undefined {
  const versionOf = (key: string): string | undefined => storedObject(disk, ensembleName, key)?.version;
  let [seen, versions]: [Buffer | undefined, Map<string, string | undefined>] = [undefined, new Map()];
  return () => {
    const chunk = chunksIn(disk.records).at(-1);
    if (chunk === undefined || seen?.equals(chunk) === true) return undefined;
    const hasOnlyMoves = rowsIn(disk.records, chunk).every(({ key }) => versions.get(key) === versionOf(key));
    [seen, versions] = [chunk, new Map(disk.sortedKeys(ensembleName).map((key) => [key, versionOf(key)]))];
    return hasOnlyMoves ? chunk : undefined;
  };
}

const p18Chunk: Plant = {
  name: "P18 chunk",
  what: "a start takes a lost chunk for an empty one",
  variant: [
    replace<Stripes>("#services/storage/snapshot/stripes", (original, ran) => ({
      readStripe: (db: Pick<Database, "get">, name: Buffer) => {
        const stripe = original.readStripe(db, name);
        if (stripe !== undefined || name.equals(checkpointName)) return stripe;
        ran();
        return { content: Buffer.alloc(0), isRestored: false };
      },
    })),
  ],
  // The lost chunk has only the new places of objects, so the sum of the tree is right without it.
  run: logged(scripted({ seconds: 6, nodes: 1, keys: 60, readers: 0, writers: 2, writeEveryMs: 20 })),
  script: (script) => {
    useSmallFiles(script, 100);
    const { disk } = script.cluster.host("n1");
    const findMoves = movesFinder(disk);
    script.watch(6000, () => {
      const chunk = findMoves();
      if (chunk === undefined) return false;
      script.restart("n1", 5);
      disk.loseChunk(chunk);
      return true;
    });
  },
  seeds,
  judge: "durability",
  givesAway: {
    what: "objects are lost, although the log is intact",
    is: () => log.some(({ fields }) => fields["type"] === "valueDamaged"),
  },
};

export const store = [r18Compaction, r7Checkpoint, r7Live, r7Deltas, p21Delta, p9Index, p18Sum, p18Chunk];
