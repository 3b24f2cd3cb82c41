/** Large values in files of their own: docs/decisions/0025-value-log.md. */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { systemClock } from "#api/wiring/system-ports";
import type { ScannedKey } from "#machines/protocol/ports";
import { checkStore } from "#services/storage/check/store-check";
import type { Files } from "#services/storage/files";
import { LargeValues } from "#services/storage/large-values";
import { openLevel } from "#services/storage/level-db";
import { LevelStorage } from "#services/storage/level-storage";
import { nodeFiles } from "#services/storage/node-files";
import { objectKeyOf } from "#services/storage/object-codec";
import { ValueLog } from "#services/storage/value-log";
import { type BatchParts, makeBatch, makeObject, makeRecord } from "#test/suites/storage-parts";

let dir: string;
let store: LevelStorage;
let seq = 0;

async function open(files: Files = nodeFiles) {
  store = new LevelStorage({ dir, cluster: "c", node: "n1", files, processId: 1, valueFileBytes: 200_000 });
  return store.open();
}

beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), "quorate-values-"));
  await open();
  await store.commit({ records: new Map([["demo/n1", makeRecord(1)]]), objects: [], removed: [] });
});

afterEach(async () => {
  await store.close();
  rmSync(dir, { recursive: true });
});

function put(key: string, text: string, mayUseValueLog = true): Promise<void> {
  const object = makeObject(key, text.padEnd(40_000), 1, (seq += 1));
  return store.commit({ records: new Map(), objects: [{ ensemble: "demo", object }], removed: [], mayUseValueLog });
}

function get(key: string): string {
  const read = store.read("demo", key);
  return read.kind === "found" ? new TextDecoder().decode(read.object.value ?? undefined).trim() : read.kind;
}

it("is not used while an older version may have to read the store", async () => {
  await put("a", "1", false);
  expect([get("a"), existsSync(join(dir, "values"))]).toEqual(["1", false]);
});

it("frees the space of old values, and keeps each newest one, while they are written", async () => {
  const newest = new Map<string, string>();
  for (let round = 0; round < 60; round += 1) {
    const keys = [`cold${round % 12}`, "hot", "hot", "hot", "hot"];
    await Promise.all(keys.map((key, n) => put(key, newest.set(key, `${round}.${n}`).get(key) ?? "")));
    expect([...newest.keys()].map(get)).toEqual([...newest.values()]);
  }
  while (readdirSync(join(dir, "values")).length > 12) await put("hot", newest.get("hot") ?? "");
  await store.close();
  expect((await checkStore(dir)).findings).toEqual([]);
  await open();
  expect([store.hasDamage("demo"), ...[...newest.keys()].map(get)]).toEqual([false, ...newest.values()]);
});

it("a compaction does not bring back a record that was removed after its pass", async () => {
  for (let n = 0; n < 5; n += 1)
    await store
      .close()
      .then(() => open())
      .then(() => put(`k${n}`, "1"));
  await store.close();
  const db = await openLevel(join(dir, "objects"), false);
  const key = objectKeyOf("demo", "k0");
  let turns = 0;
  let moved = (): void => undefined;
  const large = new LargeValues({
    db,
    log: new ValueLog(nodeFiles, dir, 10 ** 7),
    // The first turn lists the files, and the second one moves values.
    serialize: (write) => ((turns += 1) === 2 ? db.del(key).then(write).finally(moved) : write()),
    compactionFailed: () => moved(),
  });
  await large.check();
  await new Promise<void>((resolve) => {
    moved = resolve;
    large.compactIfDue();
  });
  await large.stopCompaction();
  expect([turns, db.getSync(key)]).toEqual([2, undefined]);
  await Promise.all([large.close(), db.close()]);
});

it("a value whose fsync fails does not replace the one before", async () => {
  await put("a", "1");
  await store.close();
  const failing: Files["open"] = async (path) => {
    const file = await nodeFiles.open(path);
    return path.endsWith(".vlog") ? Object.assign(file, { datasync: () => Promise.reject(new Error("full")) }) : file;
  };
  await open({ ...nodeFiles, open: failing });
  await expect(put("a", "2")).rejects.toThrow("full");
  await store.close();
  expect([(await open()).distrusted.size, get("a")]).toEqual([0, "1"]);
});

it.each([
  ["a changed byte", (file: string) => writeFileSync(file, readFileSync(file).fill(0, 50_000, 50_001)), ["b"]],
  ["a file that is cut off", (file: string) => truncateSync(file, 79_999), ["b"]],
  ["a missing folder", (file: string) => rmSync(join(file, ".."), { recursive: true }), ["a", "b"]],
])("%s is found at the start, and by `quorate verify`", async (_, damage, keys) => {
  await Promise.all([put("a", "1"), put("b", "2")]);
  await store.close();
  damage(join(dir, "values", "000001.vlog"));
  expect((await checkStore(dir)).findings).toHaveLength(keys.length);
  expect([(await open()).distrusted.size, store.hasDamage("demo"), get("b")]).toEqual([0, true, "damaged"]);
  expect((await store.verify("demo")).keys.toSorted()).toEqual(keys);
});

it("a scan gives their keys and ballots without reading them, in both directions", async () => {
  await Promise.all(Array.from("abcdefghi", (key) => put(key, key)));
  const scan = async (start: string, end: string, reverse: boolean) => {
    const found: ScannedKey[] = [];
    await store.scan("demo", { start, end, reverse }, (one) => found.push(one) < 7);
    expect(found.filter(({ object, ballot }) => object !== undefined || ballot.epoch === 0)).toEqual([]);
    return found.map(({ key }) => key).join("");
  };
  expect([await scan("a", "z", false), await scan("b", "e", true)]).toEqual(["abcdefg", "dcb"]);
});

it.each(["tombstone", "removal", "small value"])(
  "frees a large value's space after a %s, among many small keys",
  async (way) => {
    const commit = (parts: BatchParts) => store.commit({ ...makeBatch(parts), mayUseValueLog: true });
    await commit({ objects: Array.from({ length: 3000 }, (_, n) => ["demo", makeObject(`small${n}`, "1")]) });
    const keys = Array.from({ length: 60 }, (_, n) => `large${n}`);
    await Promise.all(keys.map((key) => put(key, key)));
    await store.close();
    await open();
    for (const key of keys.slice(1)) {
      const object = makeObject(key, way === "tombstone" ? null : "1", 2);
      await commit(way === "removal" ? { removed: [["demo", key]] } : { objects: [["demo", object]] });
    }
    await vi.waitUntil(() => readdirSync(join(dir, "values")).length <= 6, { timeout: 20_000 });
    expect(get("large0")).toBe("large0");
  },
);

it("rests between compactions, and then catches up without another write", async () => {
  await store.close();
  const timers: (() => void)[] = [];
  const clock = {
    ...systemClock,
    setTimer: (callback: () => void) => timers.push(callback),
    clearTimer: () => undefined,
  };
  store = new LevelStorage({
    dir,
    cluster: "c",
    node: "n1",
    files: nodeFiles,
    processId: 1,
    valueFileBytes: 200_000,
    clock,
  });
  await store.open();
  while (timers.length === 0) await put("hot", "1");
  for (let n = 0; n < 50; n += 1) await put("hot", "2");
  expect(readdirSync(join(dir, "values")).length).toBeGreaterThanOrEqual(10);
  timers[0]?.();
  await vi.waitUntil(() => readdirSync(join(dir, "values")).length <= 2, { timeout: 20_000 });
  expect(get("hot")).toBe("2");
});
