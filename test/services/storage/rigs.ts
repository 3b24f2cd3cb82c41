/** A store, and the parts below one, on a traced disk in memory. */
import { expect } from "vitest";
import type { StoredObject } from "#protocol/consensus/object";
import { Contents } from "#services/storage/contents";
import type { Disk, OpenedDatabase } from "#services/storage/disk/disk";
import { MemoryDisk } from "#services/storage/disk/memory-disk";
import { Log } from "#services/storage/log/log";
import { checkpointName } from "#services/storage/snapshot/checkpoint";
import { StoredIndex } from "#services/storage/snapshot/stored-index";
import { shardKey } from "#services/storage/snapshot/stripes";
import { DiskSpace } from "#services/storage/space/disk-space";
import type { StorageEvent, StorageOptions } from "#services/storage/storage-options";
import { Store } from "#services/storage/store";
import { Writer } from "#services/storage/writer";
import { storedRows } from "#simulation/stored-rows";
import { type BatchParts, makeBatch, makeObject, makeRecord, shown } from "#test/support/suites/storage-parts";
import { VirtualClock } from "#test/support/virtual-clock";
import { flip, Trace, tracedMemory } from "./trace.ts";

/** In the rigs, a value of 100 bytes or more is large. */
export const large = "v".repeat(1000);

/** The keys of `MemoryDisk.records` for the five shards of a stripe. */
export const shardsOf = (stripe: Buffer = checkpointName): string[] =>
  [0, 1, 2, 3, 4].map((shard) => shardKey(shard, stripe).toString("latin1"));

/** Puts a stripe beyond repair. The default is the checkpoint. */
export function loseStripe({ records }: MemoryDisk, stripe?: Buffer): void {
  for (const name of shardsOf(stripe)) records.delete(name);
}

/** The newest row of a key in the stored index. */
export const storedRow = ({ records }: MemoryDisk, key: string, ensemble = "a") =>
  storedRows(records).get(ensemble)?.get(key) ?? expect.unreachable(`${key} is not in the stored index`);

/** Flips a bit in the log, in the last occurrence of `text`. */
export function spoilText({ files }: MemoryDisk, text: string): void {
  const logs = [...files].filter(([path]) => path.endsWith(".wal")).map(([, { content }]) => content);
  const content = logs.findLast((one) => one.includes(text)) ?? expect.unreachable(text);
  flip(content, content.lastIndexOf(text));
}

export function spoil({ records }: MemoryDisk, name: string, at = -1): void {
  records.set(name, flip(Buffer.from(records.get(name) ?? expect.unreachable(name)), at));
}

/** Leaves out the steps that make nothing durable, unless they overlap with another. */
export const durable = (steps: string[]): string[] => steps.filter((step) => !/^(open|write|close) /.test(step));

/** A gauge with a reserve of 1 GB, so the disk is nearly full unless `volume.freeBytes` is raised. */
export function gaugeOf(freeBytes: number) {
  const volume = { freeBytes, totalBytes: 1e12 };
  const space = new DiskSpace({ volume: () => ({ ...volume }), clock: new VirtualClock(), reserveBytes: 1e9 });
  space.measure();
  return { space, volume };
}

export class StoreRig {
  readonly trace = new Trace();
  readonly events: StorageEvent[] = [];
  /** What the store has told its watcher. */
  readonly told: string[] = [];
  /** Additions to the disk and to the database that the next start gets. */
  disk: Partial<Disk> = {};
  database: Partial<OpenedDatabase> = {};
  store!: Store;
  readonly memory: MemoryDisk;
  readonly #options: Partial<StorageOptions>;
  #seq = 0;

  constructor(options: Partial<StorageOptions> = {}, memory = new MemoryDisk()) {
    this.#options = options;
    this.memory = memory;
  }

  /** An open store with a trusted peer of the ensembles `a` and `b`, and these values in `a`. */
  static async with(values: Record<string, string> = {}, options: Partial<StorageOptions> = {}): Promise<StoreRig> {
    const rig = new StoreRig(options);
    await rig.open();
    await rig.persist({ records: { "a/n1": makeRecord(1), "b/n1": makeRecord(1) } });
    await rig.put(values);
    return rig;
  }

  /** Opens a new store. @returns the labels of the peers that lose their trust. */
  async open(): Promise<string[]> {
    const disk = this.memory.attach();
    const openDatabase: Disk["openDatabase"] = async (...args) => ({
      db: this.trace.database((await disk.openDatabase(...args)).db),
      ...this.database,
    });
    this.store = new Store(
      { ...disk, files: this.trace.files(disk.files), openDatabase, ...this.disk },
      {
        ...{ cluster: "c1", node: "n1", ...this.#options },
        tuning: { largeValueBytes: 100, checkpointBytes: 2 ** 22, ...this.#options.tuning },
        onEvent: (event) => this.events.push(event),
      },
    );
    const { distrusted } = await this.store.open({
      damaged: (ensemble) => this.told.push(`damaged ${ensemble}`),
      failed: (error) => this.told.push(String(error)),
    });
    return [...distrusted.keys()];
  }

  /** Closes or kills the store, lets `meanwhile` change the disk, and opens it again. */
  async restart(how: "close" | "kill", meanwhile?: () => unknown): Promise<string[]> {
    if (how === "close") await this.store.close();
    else this.memory.cutOff();
    await meanwhile?.();
    return this.open();
  }

  persist(parts: BatchParts): Promise<void> {
    return this.store.persist(makeBatch(parts));
  }

  put(values: Record<string, string | null>, ensemble = "a"): Promise<void> {
    const objectOf = ([key, value]: [string, string | null]): StoredObject => makeObject(key, value, 1, ++this.#seq);
    return this.persist({ objects: Object.entries(values).map((entry) => [ensemble, objectOf(entry)]) });
  }

  read(key: string): string | null {
    return shown(this.store.read("a", key));
  }

  /** Waits until the background work has ended. */
  idle(): Promise<void> {
    return this.trace.idle();
  }

  file(name: string): Buffer {
    return this.memory.files.get(`memory/${name}`)?.content ?? expect.unreachable(name);
  }

  cutLog(number: number, length: number): void {
    const file = this.memory.files.get(`memory/log/00000${number}.wal`) ?? expect.unreachable();
    file.content = file.content.subarray(0, length);
  }

  get logFiles(): number[] {
    return [...this.memory.files.keys()].flatMap((path) => /(\d+)\.wal$/.exec(path)?.slice(1).map(Number) ?? []);
  }

  get eventTypes(): string[] {
    return this.events.map(({ type }) => type);
  }
}

/** A writer on an empty log, whose first file has the number 1. It takes checkpoints only on demand. */
export async function writerRig(cacheBytes = 0, space?: DiskSpace) {
  const disk = await tracedMemory();
  const log = new Log(disk.files, "memory/log");
  const contents = new Contents(disk.trace.database(disk.db), log.read, cacheBytes);
  const tuning = { checkpointBytes: 2 ** 30, largeValueBytes: 100, cacheBytes };
  const told: string[] = [];
  const ports = { failed: (error: unknown) => told.push(String(error)), checkpointed: () => told.push("checkpoint") };
  const stored = new StoredIndex(contents, tuning, undefined, false, space);
  const writer = new Writer({ contents, log, stored, tuning, ...ports }, { turn: 0, chain: 0 });
  await writer.inLogOrder(log.roll(writer.position));
  await writer.checkpoint();
  told.length = 0;
  let seq = 0;
  const write = (parts: BatchParts) => writer.inLogOrder(writer.append(makeBatch(parts)));
  const put = (values: Record<string, string | null>, ensemble = "a") =>
    write({ objects: Object.entries(values).map(([key, value]) => [ensemble, makeObject(key, value, 1, ++seq)]) });
  const remove = (...keys: string[]) => write({ removed: keys.map((key) => ["a", key]) });
  const read = (key: string) => shown(contents.read("a", key));
  /** Ends the newest log file, and takes a checkpoint. */
  const endFile = () => Promise.all([writer.roll(), writer.checkpoint()]);
  return { ...disk, log, contents, stored, tuning, told, writer, write, put, remove, read, endFile };
}

/** `count` keys with one value. */
export const many = (count: number, value = "v", prefix = "k"): Record<string, string> =>
  Object.fromEntries(Array.from({ length: count }, (_, n) => [`${prefix}${n}`, value]));
