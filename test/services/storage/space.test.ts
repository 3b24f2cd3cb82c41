/** The sizes that the on-disk store reports, and the space that it frees after an ensemble's deletion. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { newCluster } from "#protocol/cluster/cluster-state";
import { readDirectory } from "#services/storage/check/dump";
import { checkStore } from "#services/storage/check/store-check";
import { openStorage } from "#services/node/open-stores";
import type { Store } from "#services/storage/store";
import { makeObject, makeRecord } from "#test/support/suites/storage-parts";
import { afterCommands } from "#test/support/churn";

let dir: string;
let store: Store;
let seq = 0;

async function open() {
  store = openStorage({ dir, cluster: "c", node: "n1", backend: "level" });
  await store.open();
}

beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), "quorate-space-"));
  await open();
});

afterEach(async () => {
  await store.close();
  rmSync(dir, { recursive: true });
});

function put(key: string, text: string | null, ensemble = "e") {
  const objects = [{ ensemble, object: makeObject(key, text, 1, (seq += 1)) }];
  return store.persist({ records: new Map(), objects, removed: [] });
}

const remove = (...keys: string[]) =>
  store.persist({ records: new Map(), objects: [], removed: keys.map((key) => ({ ensemble: "e", key })) });

async function fill() {
  await put("a", "first");
  await put("a", "1234");
  await put("ä", "x".repeat(40_000));
  await put("t", null);
  await put("\u0000lock/l", "12");
  await put("a", "other", "e2");
  return { keys: 2, tombstones: 1, bytes: 5 + 40_002 + 1 + 9 };
}

it("reports keys, tombstones and bytes, at once after a restart too", async () => {
  const size = await fill();
  expect(store.size("e")).toEqual(size);
  await store.close();
  await open();
  expect(store.size("e")).toEqual(size);
  await put("ä", null);
  await put("a", "12");
  await remove("t", "absent");
  expect(store.size("e")).toEqual({ keys: 1, tombstones: 1, bytes: 3 + 2 + 9 });
});

it("leaves no value of a released ensemble in any file, and the other ensembles intact", async () => {
  await put("small", "secret-small");
  await put("large", "secret-large".padEnd(40_000));
  await put("large", "kept".padEnd(40_000), "e2");
  await store.release("e", true);
  expect(store.read("e", "small").kind).toBe("found");

  await remove("small", "large");
  await store.release("e", true);
  // Windows refuses to read LevelDB's lock file, which is empty.
  const files = () =>
    ["objects", "log"]
      .flatMap((part) => readdirSync(join(dir, part)).map((name) => join(dir, part, name)))
      .filter((file) => !file.endsWith("LOCK"));
  await vi.waitFor(() => expect(files().filter((file) => readFileSync(file).includes("secret-"))).toEqual([]), 10_000);
  expect(store.read("e2", "large").kind).toBe("found");
  await store.close();
  expect((await checkStore(dir)).findings).toEqual([]);
});

it("dumps an ensemble with a reused name under that name, and no deleted ensemble", async () => {
  const create = { type: "createEnsemble", members: ["n1"], options: "{}", reuseName: true } as const;
  const state = afterCommands(
    newCluster("c", [{ name: "n1", instance: "aaaaaaaa" }]),
    ...["e", "gone"].flatMap((name) => [{ ...create, name }, { type: "deleteEnsemble", name } as const]),
    { ...create, name: "e" },
  );
  const ids = ["e", "gone", "e.4096"];
  for (const id of ids) await put("k", id, id);
  const manager = Buffer.from(JSON.stringify({ manager: { state }, forgotten: ["e"] }));
  await store.persist({
    records: new Map(ids.map((id) => [`${id}/n1`, makeRecord(1)])),
    objects: [],
    removed: [],
    manager,
  });
  await store.close();
  const directory = await readDirectory(dir);
  const items = [];
  for await (const item of directory.read()) items.push("key" in item ? Buffer.from(item.value).toString() : item);
  await directory.close();
  expect(items).toMatchObject([{ ensemble: "e" }, "e.4096", { lacks: expect.stringContaining("n2, n3") }]);
});
