/** Large values stay in the log, whose files are removed or compacted: docs/internals/STORAGE.md. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, truncateSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import type { StorageWatcher } from "#protocol/ports";
import { checkStore } from "#services/storage/check/store-check";
import { openStorage } from "#services/node/open-stores";
import type { Store } from "#services/storage/store";
import { type BatchParts, makeBatch, makeObject, makeRecord } from "#test/support/suites/storage-parts";
import { flipByte } from "#test/support/damage";

let dir: string;
let store: Store;
let seq = 0;

async function open(watcher?: StorageWatcher) {
  store = openStorage({ dir, backend: "level", cluster: "c", node: "n1", tuning: { checkpointBytes: 200_000 } });
  return store.open(watcher);
}

const filesIn = (folder: string) => readdirSync(join(dir, folder)).map((name) => join(dir, folder, name));
const bytesIn = (folder: string) =>
  filesIn(folder).reduce((sum, path) => sum + (statSync(path, { throwIfNoEntry: false })?.size ?? 0), 0);

beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), "quorate-values-"));
  await open();
  await store.persist({ records: new Map([["demo/n1", makeRecord(1)]]), objects: [], removed: [] });
});

afterEach(async () => {
  await store.close();
  rmSync(dir, { recursive: true });
});

function put(key: string, text: string): Promise<void> {
  const object = makeObject(key, text.padEnd(40_000), 1, (seq += 1));
  return store.persist({ records: new Map(), objects: [{ ensemble: "demo", object }], removed: [] });
}

function get(key: string): string {
  const read = store.read("demo", key);
  return read.kind === "found" ? new TextDecoder().decode(read.object.value ?? undefined).trim() : read.kind;
}

it("a large value is written once", async () => {
  for (let n = 0; n < 20; n += 1) await put(`k${n}`, "1");
  await store.close();
  expect([bytesIn("objects") < 4 * 40_000, Math.round(bytesIn("log") / 40_000)]).toEqual([true, 20]);
});

it("frees the space of old values, and keeps each newest one, while they are written", async () => {
  const newest = new Map<string, string>();
  for (let round = 0; round < 60; round += 1) {
    const keys = [`cold${round % 12}`, "hot", "hot", "hot", "hot"];
    await Promise.all(keys.map((key, n) => put(key, newest.set(key, `${round}.${n}`).get(key) ?? "")));
    expect([...newest.keys()].map(get)).toEqual([...newest.values()]);
  }
  await vi.waitUntil(() => bytesIn("log") < 2_000_000, { timeout: 20_000 });
  await store.close();
  expect((await checkStore(dir)).findings).toEqual([]);
  await open();
  expect([store.hasDamage("demo"), ...[...newest.keys()].map(get)]).toEqual([false, ...newest.values()]);
});

it("a compaction moves a few live values out of many files, and brings back no key that is removed meanwhile", async () => {
  const small = (n: number) =>
    Array.from({ length: 20 }, (_, at) => ["other", makeObject(`s${at}`, `${n}`.padEnd(1500))]);
  for (let n = 0; n < 60; n += 1) {
    const cold = makeObject(`cold${n}`, `${n}`.padEnd(3000));
    const removed = n % 3 === 2 ? [["demo", `cold${n - 2}`]] : [];
    await store.persist(makeBatch({ objects: [["demo", cold], ...small(n)], removed } as BatchParts));
  }
  await vi.waitUntil(() => filesIn("log").length < 30, { timeout: 20_000 });
  await store.close();
  expect((await checkStore(dir)).findings).toEqual([]);
  await open();
  for (let n = 0; n < 60; n += 1) expect(get(`cold${n}`)).toBe(n % 3 === 0 ? "absent" : `${n}`);
});

it.each([
  ["a changed byte", (file: string) => flipByte(file, readFileSync(file).indexOf("second")), ["b"], []],
  ["a file that is cut off", (file: string) => truncateSync(file, 79_999), ["b"], ["is truncated to 79999 bytes"]],
  ["a missing file", (file: string) => rmSync(file), ["a", "b"], ["is missing"]],
])("%s is found by the scrub, and by `quorate verify`", async (_, damage, keys, ofFile) => {
  await Promise.all([put("a", "first"), put("b", "second")]);
  await store.close();
  damage(join(dir, "log", "000001.wal"));
  expect((await checkStore(dir)).findings).toMatchObject([
    ...ofFile.map((what) => ({ part: "log", what })),
    ...keys.map(() => ({ part: "object" })),
  ]);
  const watcher = { damaged: vi.fn<() => void>(), failed: vi.fn<() => void>() };
  expect([(await open(watcher)).distrusted.size, get("b")]).toEqual([0, "damaged"]);
  await store.scrub();
  expect([store.hasDamage("demo"), watcher.damaged.mock.calls]).toEqual([
    true,
    [["demo", expect.arrayContaining(["b"])]],
  ]);
  expect((await store.verify("demo")).toSorted()).toEqual(keys);
});

it("a scan reads them in both directions, until they exceed `maxBytes`", async () => {
  await Promise.all(Array.from("abcdefghi", (key) => put(key, key)));
  const scan = async (start: string, end: string, reverse: boolean, maxBytes = 1e6) => {
    const { keys: found } = await store.scan("demo", { start, end, reverse, limit: 7, maxBytes, settledEpoch: 0 });
    for (const { key, object } of found) expect({ kind: "found", object }).toEqual(store.read("demo", key));
    return found.map(({ key }) => key).join("");
  };
  expect([await scan("a", "z", false), await scan("b", "e", true)]).toEqual(["abcdefg", "dcb"]);
  expect(await scan("a", "z", false, 1)).toBe("a");
});

it.each(["tombstone", "removal", "small value"])(
  "frees a large value's space after a %s, among many small keys",
  async (way) => {
    const commit = (parts: BatchParts) => store.persist(makeBatch(parts));
    await commit({ objects: Array.from({ length: 3000 }, (_, n) => ["demo", makeObject(`small${n}`, "1")]) });
    const keys = Array.from({ length: 60 }, (_, n) => `large${n}`);
    await Promise.all(keys.map((key) => put(key, key)));
    await store.close();
    await open();
    for (const key of keys.slice(1)) {
      const object = makeObject(key, way === "tombstone" ? null : "1", 2);
      await commit(way === "removal" ? { removed: [["demo", key]] } : { objects: [["demo", object]] });
    }
    // The log may take twice its 350 kB of live objects, two checkpoints of garbage, and its newest file.
    await vi.waitUntil(() => bytesIn("log") < 2 * 350_000 + 3 * 200_000, { timeout: 20_000 });
    expect(get("large0")).toBe("large0");
  },
);
