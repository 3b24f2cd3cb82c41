/** The store passes the suites in memory. store.sim.test.ts runs them on the other databases. Source: P10, P18. */
import { existsSync, rmSync } from "node:fs";
import { expect, it } from "vitest";
import { afterAllKeys } from "#protocol/operations/key-order";
import type { StoredObject } from "#protocol/consensus/object";
import { nodeFiles } from "#services/storage/disk/node-files";
import { openStorage } from "#services/node/open-stores";
import { storageSuite } from "#test/support/suites/storage";
import { integritySuite } from "#test/support/suites/storage-integrity";
import { makeBatch, makeObject, makeRecord, shown } from "#test/support/suites/storage-parts";
import { checkpointed, inMemory, makeDir, own } from "./harnesses.ts";

storageSuite("the store on memory", () => inMemory(undefined, {}));
integritySuite("the store on memory", () => checkpointed(inMemory(undefined, {})));
storageSuite("a store with many checkpoints and large values", () =>
  inMemory(undefined, { checkpointBytes: 1500, largeValueBytes: 2 }),
);

it("names the process that holds the directory", async () => {
  const dir = makeDir();
  const store = openStorage({ dir, backend: "level", ...own });
  await store.open();
  await expect(openStorage({ dir, backend: "level", ...own }).open()).rejects.toThrow(`process ${process.pid}`);
  await store.close();
  rmSync(dir, { recursive: true });
});

it("takes the marker of a clean stop away as soon as it is open", async () => {
  const dir = makeDir();
  const store = openStorage({ dir, backend: "level", ...own });
  await store.open();
  await store.close();
  expect(existsSync(`${dir}/closed`)).toBe(true);
  await store.open();
  expect(existsSync(`${dir}/closed`)).toBe(false);
  await store.close();
  rmSync(dir, { recursive: true });
});

it("scans the keys before and after a checkpoint as one sequence", async () => {
  const store = openStorage({ dir: "", backend: "memory", ...own });
  await store.open();
  const put = (keys: string[], value: string) =>
    keys.map((key): [string, StoredObject] => ["a", makeObject(key, value)]);
  await store.persist(makeBatch({ objects: put(["b", "d", "f", "～"], "old") }));
  await store.checkpoint();
  await store.persist(makeBatch({ objects: put(["😀", "a", "d", "e"], "new"), removed: [["a", "f"]] }));
  const scan = async (start: string, end: string, reverse: boolean) => {
    const { keys } = await store.scan("a", { start, end, reverse, limit: 9, maxBytes: 99, settledEpoch: 0 });
    return keys.map(({ key, object }) => `${key} ${Buffer.from(object!.value!).toString()}`);
  };
  expect(await scan("", afterAllKeys, false)).toEqual(["a new", "b old", "d new", "e new", "～ old", "😀 new"]);
  expect(await scan("b", "e", true)).toEqual(["d new", "b old"]);
});

it("makes missing parent directories", async () => {
  const dir = makeDir();
  const store = openStorage({ dir: `${dir}/x/y`, backend: "level", ...own });
  await store.open();
  expect(existsSync(`${dir}/x/y/facts.a`)).toBe(true);
  await store.close();
  rmSync(dir, { recursive: true });
});

it("counts a trust only when the objects of its commit arrived", async () => {
  const dir = makeDir();
  // The records of a commit become durable, then the process dies before the log has the objects.
  let dead = false;
  const files: typeof nodeFiles = {
    ...nodeFiles,
    open: async (path) => {
      const file = await nodeFiles.open(path);
      return {
        write: (bytes, at) => file.write(bytes, at),
        writeSync: (bytes, at) => file.writeSync(bytes, at),
        datasync: async () => {
          await file.datasync();
          if (dead && path.endsWith("facts.b")) throw new Error("dead");
        },
        close: () => file.close(),
      };
    },
  };
  const store = openStorage({ dir, backend: "level", ...own, files });
  await store.open();
  await store.persist(makeBatch({ records: { "a/n1": makeRecord(1, false), "b/n1": makeRecord(1, true) } }));
  dead = true;
  const records = { "a/n1": makeRecord(2, true), "b/n1": makeRecord(2, true) };
  await expect(store.persist(makeBatch({ records, objects: [["a", makeObject("k", "1")]] }))).rejects.toThrow("dead");
  await expect(store.persist(makeBatch({ objects: [["a", makeObject("k", "2")]] }))).rejects.toThrow("dead");
  await store.close();
  const next = openStorage({ dir, backend: "level", ...own });
  const report = await next.open();
  expect([...report.distrusted.keys()]).toEqual(["a/n1"]);
  expect(next.record("a/n1")).toEqual(makeRecord(2, false));
  expect(next.record("b/n1")).toEqual(makeRecord(2, true));
  expect(shown(next.read("a", "k"))).toBe("absent");
  await next.close();
  rmSync(dir, { recursive: true });
});
