/**
 * The rules of the store's compactions, checkpoints and starts (docs/internals/STORAGE.md). Each plant has the number of
 * the protocol's rule or fault that rests on it.
 */
import { ensembleName, type LogLine } from "#simulation/cluster";
import type { SimulatedDisk } from "#simulation/disk";
import { chunksIn, rowsIn } from "#simulation/stored-rows";
import { storedObject } from "#test/support/stored";
import { type Plant, seedsFrom } from "../plant.ts";
import { scripted, type Script } from "../script.ts";
import { loseMemory } from "./syncs.ts";

const index = "services/storage/index/ensemble-index.ts";
const recovery = "services/storage/recovery.ts";
const storedIndex = "services/storage/snapshot/stored-index.ts";

const seeds = seedsFrom(1, 8);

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
  edits: [[index, "isAt(row: Row,", "isAt(row, place) { return this.#isAt(row, place) || ran(true); } #$&"]],
  // Keys are written while a compaction reads their old records.
  run: scripted({ seconds: 3, nodes: 1, keys: 60, readers: 60, readEveryMs: 100, writers: 6, writeEveryMs: 15 }),
  script: (script) => useSmallFiles(script, 2000),
  seeds,
  judge: "linearizability",
};

const r7Checkpoint: Plant = {
  name: "R7 checkpoint",
  what: "a log file is removed before the checkpoint that no longer needs it is durable",
  edits: [["services/storage/writer.ts", "const cut =", "for (const file of unused) log.remove(file).then(ran); $&"]],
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
  edits: [
    ["services/storage/index/usage.ts", "live === 0", `$& || (bytes < 0 && live <= ${objectBytes} && ran(true))`],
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
  edits: [
    [
      storedIndex,
      "return { chunks, checkpoint, replacedBytes };",
      `if (replacedBytes !== undefined) this.first = checkpoint.delta.end;
      if (this.first > checkpoint?.delta.first) checkpoint.delta = ran({ ...checkpoint.delta, first: this.first }); $&`,
    ],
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
  edits: [[index, "for (const key of this.#removed) {", "$& ran(); continue;"]],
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
  edits: [[storedIndex, "renew(): void {", "$& return ran();"]],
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
  edits: [[recovery, "const isLoaded =", "if (problems.size > 0) ran(problems.clear()); $&"]],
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
  edits: [[recovery, "readStripe(contents.db, name)", "$& ?? ran({ content: Buffer.alloc(0), isRestored: false })"]],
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
