/** The simulated disk: what it may lose, and what never. Source: protocol/ports `Storage`. */
import { expect, test } from "vitest";
import { initialFact, type PeerRecord } from "#protocol/consensus/fact";
import type { StoredObject } from "#protocol/consensus/object";
import type { WriteBatch } from "#protocol/ports";
import { contentHash } from "#services/storage/objects/content-hash";
import { StoreChecker } from "#simulation/checkers/store";
import { ProcessClock, VirtualTime } from "#simulation/clock";
import { calmDisk, SimulatedDisk } from "#simulation/disk";
import { SeededRandom } from "#simulation/random";
import { promptTuning, SimulatedStorage } from "#simulation/storage";
import { loseKey, loseRow } from "#test/support/stored";

function makeDisk(seed = "disk") {
  const time = new VirtualTime();
  const durable: string[] = [];
  const disk = new SimulatedDisk({
    node: "n1",
    time,
    random: new SeededRandom(seed),
    observer: {
      records: (_, records) => void durable.push(...[...records.keys()]),
      object: (_, __, object) => void durable.push(`${object.key} ${object.ballot.seq}`),
    },
  });
  const random = new SeededRandom("clock");
  const start = () => {
    const onError = (error: unknown): never => {
      throw error;
    };
    const options = { rate: 1, startMs: 0, wallOffsetMs: 0, timerSlackUs: 0, random, onError };
    const clock = new ProcessClock({ time, name: "n1", ...options });
    const storage = new SimulatedStorage(disk, clock, { cluster: "c", node: "n1", tuning: promptTuning });
    const crash = (): void => {
      clock.kill();
      storage.crash();
    };
    return { clock, storage, crash };
  };
  return { time, disk, durable, start };
}

const object = (key: string, seq: number): StoredObject => ({
  key,
  value: null,
  version: `1.${seq}`,
  ballot: { epoch: 1, seq },
  hash: contentHash(key, `1.${seq}`, null),
});
const record = (epoch: number): PeerRecord => ({
  promised: { epoch, candidate: "n1" },
  fact: initialFact(["n1"]),
  trusted: true,
  restartWaitMs: 0,
});
const batch = (records: readonly [string, PeerRecord][], objects: readonly StoredObject[]): WriteBatch => ({
  records: new Map(records),
  objects: objects.map((one) => ({ ensemble: "demo", object: one })),
  removed: [],
});

test("reads see a commit at once; it resolves when it is durable", async () => {
  const { time, durable, start } = makeDisk();
  const { storage } = start();
  void storage.open();
  await time.runUntil(1000);
  let resolved = false;
  void storage.persist(batch([["demo/n1", record(3)]], [object("a", 1)])).then(() => (resolved = true));
  expect(storage.read("demo", "a").kind).toBe("found");
  expect(storage.record("demo/n1")?.promised.epoch).toBe(3);
  expect([resolved, durable]).toEqual([false, []]);
  await time.runUntil(100_000);
  expect([resolved, durable]).toEqual([true, ["demo/n1", "a 1"]]);
});

test("a crash in the middle of a commit leaves nothing, records only, or all; never objects without records", async () => {
  const seen = new Set<string>();
  for (let seed = 0; seed < 60; seed += 1) {
    const { time, disk, start } = makeDisk(`crash ${seed}`);
    disk.fsyncUs = 50;
    const first = start();
    void first.storage.open();
    await time.runUntil(1000);
    let resolved = false;
    void first.storage.persist(batch([["demo/n1", record(3)]], [object("a", 1)])).then(() => (resolved = true));
    await time.runUntil(1000 + 10 * seed);
    const wasResolved = resolved;
    first.crash();
    await time.runUntil(2_000_000);
    const { storage } = start();
    void storage.open();
    await time.runUntil(3_000_000);
    seen.add(`${storage.record("demo/n1") !== undefined} ${storage.read("demo", "a").kind}`);
    expect(resolved).toBe(wasResolved);
  }
  expect([...seen].sort()).toEqual(["false absent", "true absent", "true found"]);
});

test("a full disk refuses and keeps nothing of it", async () => {
  const { time, disk, durable, start } = makeDisk();
  const { storage } = start();
  void storage.open();
  await time.runUntil(1000);
  disk.conditions = { ...calmDisk, full: true };
  const told: string[] = [];
  storage.persist(batch([], [object("a", 1)])).catch((error: unknown) => void told.push(String(error)));
  await time.runUntil(100_000);
  expect(told.join()).toContain("ENOSPC");
  void storage.close().then(() => storage.open());
  await time.runUntil(200_000);
  expect([durable, storage.read("demo", "a").kind]).toEqual([[], "absent"]);
});

test("rot is noticed when it is read, and gone when the key is written again", async () => {
  const { time, disk, start } = makeDisk();
  const { storage } = start();
  void storage.open();
  await time.runUntil(1000);
  void storage.persist(batch([], [object("a", 1), object("b", 2)]));
  await time.runUntil(100_000);
  expect(disk.rot("demo", "a")).toBe(true);
  expect(storage.read("demo", "a").kind).toBe("damaged");
  let damaged: readonly string[] = [];
  void storage.verify("demo").then((keys) => (damaged = keys));
  await time.runUntil(200_000);
  expect(damaged).toEqual(["a"]);
  void storage.persist(batch([], [object("a", 3)]));
  await time.runUntil(300_000);
  expect(storage.read("demo", "a").kind).toBe("found");
});

test("lost objects cost the peer its trust, and a crash right after the start does not make that forgotten", async () => {
  const { time, disk, start } = makeDisk();
  const first = start();
  void first.storage.open();
  await time.runUntil(1000);
  void first.storage.persist(batch([["demo/n1", record(3)]], [object("a", 1)]));
  await time.runUntil(100_000);
  first.crash();
  disk.loseObjects(1);
  const second = start();
  let distrusted: readonly string[] = [];
  void second.storage.open().then((report) => (distrusted = [...report.distrusted.keys()]));
  await time.runUntil(200_000);
  expect(distrusted).toEqual(["demo/n1"]);
  second.crash();
  const third = start();
  void third.storage.open();
  await time.runUntil(300_000);
  expect(third.storage.record("demo/n1")).toMatchObject({ promised: { epoch: 3 }, trusted: false });
});

/** A disk with two keys, stopped as told; then what happened to it, and the store of the next start. */
async function restarted(stop: "clean" | "crash", happens: (disk: SimulatedDisk) => void) {
  const { time, disk, start } = makeDisk();
  const first = start();
  void first.storage.open();
  await time.runUntil(1000);
  void first.storage.persist(batch([["demo/n1", record(3)]], [object("a", 1), object("b", 2)]));
  await time.runUntil(100_000);
  if (stop === "clean") void first.storage.close();
  await time.runUntil(150_000);
  first.crash();
  happens(disk);
  const { storage } = start();
  const report: { distrusted: string[] } = { distrusted: [] };
  void storage.open().then(({ distrusted }) => report.distrusted.push(...distrusted.values()));
  await time.runUntil(200_000);
  const verify = async () => {
    const found: Awaited<ReturnType<typeof storage.verify>>[] = [];
    void storage.verify("demo").then((one) => found.push(one));
    await time.runUntil(300_000);
    return found[0];
  };
  return { storage, report, verify };
}

test("what a crash or a clean stop leaves is whole, and trusted", async () => {
  for (const stop of ["clean", "crash"] as const) {
    const { storage, report, verify } = await restarted(stop, () => {});
    expect(["a", "b", "c"].map((key) => storage.read("demo", key).kind)).toEqual(["found", "found", "absent"]);
    expect([report.distrusted, await verify()]).toEqual([[], []]);
  }
});

const indexDamage: Record<string, (disk: SimulatedDisk) => void> = {
  "a shard of a chunk": (disk) => expect(disk.rotLeaf("demo", "a")).toBe(true),
  "any record": (disk) => expect(disk.rotPage()).toBe(true),
  "a whole chunk": (disk) => loseRow(disk, "demo", "a"),
};

test.each(Object.entries(indexDamage))(
  "damage in %s of the stored index costs no key and no trust",
  async (_, damage) => {
    for (const stop of ["clean", "crash"] as const) {
      const { storage, report, verify } = await restarted(stop, damage);
      expect(["a", "b"].map((key) => storage.read("demo", key).kind)).toEqual(["found", "found"]);
      expect([report.distrusted, await verify()]).toEqual([[], []]);
    }
  },
);

test("a damaged object whose row is lost stays damaged; if its log file is lost too, that costs the trust", async () => {
  const damaged = await restarted("crash", (disk) => {
    disk.rot("demo", "a");
    loseRow(disk, "demo", "a");
  });
  expect([damaged.report.distrusted, await damaged.verify()]).toEqual([[], ["a"]]);
  const missing = await restarted("crash", (disk) => loseKey(disk, "demo", "a"));
  expect(missing.report.distrusted).toHaveLength(1);
});

test("a write that the disk only pretends to make is damage, not an absent key or the value before", async () => {
  const { time, disk, start } = makeDisk();
  const { storage } = start();
  void storage.open();
  await time.runUntil(1000);
  void storage.persist(batch([], [object("kept", 1), object("drop 1", 2)]));
  await time.runUntil(100_000);
  disk.conditions = { ...calmDisk, drops: (key) => key.startsWith("drop") };
  void storage.persist(batch([], [object("kept", 3), object("drop 1", 4), object("drop 2", 5)]));
  await time.runUntil(200_000);
  const kinds = ["kept", "drop 1", "drop 2"].map((key) => storage.read("demo", key).kind);
  expect(kinds).toEqual(["found", "damaged", "damaged"]);
  expect(disk.counts.dropped).toBe(2);
});

test("a hung disk completes no sync until the hang ends", async () => {
  const { time, disk, durable, start } = makeDisk();
  const { storage } = start();
  void storage.open();
  await time.runUntil(1000);
  disk.hang();
  void storage.persist(batch([], [object("a", 1)]));
  await time.runUntil(60_000_000);
  expect(durable).toEqual([]);
  disk.endHang();
  await time.runUntil(60_001_000);
  expect(durable).toEqual(["a 1"]);
});

test("a fault excuses reports of damage only until its repair", async () => {
  const { time, disk, start } = makeDisk();
  const { storage } = start();
  const found: string[] = [];
  const checker = new StoreChecker(disk, new SeededRandom("cuts"), (what) => void found.push(what));
  const settle = (work: Promise<unknown>): Promise<unknown> => time.runUntil(time.nowUs + 2_000_000).then(() => work);
  await settle(storage.open());
  await settle(storage.persist(batch([], [object("a", 1)])));
  disk.rot("demo", "a");
  await settle(checker.examine(storage, "batch"));
  checker.judge({ type: "valueDamaged", what: "before" });
  await settle(storage.persist(batch([], [object("a", 2)])));
  await settle(checker.examine(storage, "batch"));
  checker.judge({ type: "valueDamaged", what: "after" });
  expect(found).toEqual(["reports damage that no fault has caused: after"]);
});
