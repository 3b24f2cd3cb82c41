/** The option `backend` of `startNode` with a function (docs/internals/STORAGE.md). On a real nats-server. */
import { existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Level } from "level";
import { MemoryLevel } from "memory-level";
import { afterAll, beforeAll, expect, it } from "vitest";
import { connect, type NodeOptions, startNode } from "#api/quorate";
import { checkStore } from "#services/storage/check/store-check";
import { LmdbLevel } from "#test/support/lmdb-level";
import { startTestNats, type TestNats } from "#test/support/nats-server";

let root: string;
let nats: TestNats;

beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), "quorate-backends-"));
  nats = await startTestNats();
});
afterAll(async () => {
  await nats.stop();
  rmSync(root, { recursive: true, force: true });
});

const lmdb = (location: string) => new LmdbLevel(location);
const large = "x".repeat(100_000);

function start(cluster: string, backend: NodeOptions["backend"], more: Partial<NodeOptions> = {}) {
  const ensembles = { e: { members: ["n1"] } };
  const options = { name: "n1", cluster, servers: nats.url, dataDir: join(root, cluster), ensembles, ...more };
  return startNode({ ...options, ...(backend && { backend }), logLevel: "silent" });
}

/** Starts a node, and returns the values that it has before it writes them. */
async function readThenWrite(cluster: string, backend: NodeOptions["backend"]): Promise<unknown[]> {
  const node = await start(cluster, backend);
  const client = await connect({ cluster, servers: nats.url, timeoutMs: 60_000 });
  const store = client.ensemble("e");
  const found = (await store.list().toArray()).map(({ value }) => value);
  await Promise.all([store.put("a", Buffer.from([0, 255])), store.put("é", large)]);
  await client.close();
  await node.stop();
  return found;
}

it.each<[string, NodeOptions["backend"]]>([
  ["lmdb", lmdb],
  ["level", (location) => new Level(location, { valueEncoding: "json" })],
])("a permanent database keeps the data over a restart: %s", async (cluster, backend) => {
  expect(await readThenWrite(cluster, backend)).toEqual([]);
  expect(await readThenWrite(cluster, backend)).toEqual([Buffer.from([0, 255]), large]);
  expect(readdirSync(join(root, cluster)).filter((name) => /^(backend|objects|probe)/.test(name))).toEqual(["backend"]);
});

it("a database that is not permanent behaves like `memory`, even if the function returns the same one again", async () => {
  const db = new MemoryLevel();
  for (const time of [1, 2]) expect([time, await readThenWrite("volatile", () => db)]).toEqual([time, []]);
  expect(existsSync(join(root, "volatile"))).toBe(false);
  expect((await db.keys().all()).length).toBeGreaterThan(0);
});

it("refuses the directory of another backend, and loses nothing", async () => {
  await readThenWrite("default", undefined);
  await readThenWrite("own", lmdb);
  const refusal = (text: string) => ({ code: "CONFIG", message: expect.stringContaining(text) });
  await expect(start("default", lmdb)).rejects.toMatchObject(refusal("the default backend"));
  await expect(start("own", undefined)).rejects.toMatchObject(refusal("a backend of your own"));
  await expect(start("own", (location) => new Level(location))).rejects.toMatchObject(refusal("finds no data"));
  await expect(checkStore(join(root, "own"))).rejects.toMatchObject(refusal("a backend of your own"));
  expect([await readThenWrite("default", undefined), await readThenWrite("own", lmdb)]).toMatchObject([
    { length: 2 },
    { length: 2 },
  ]);
});

it("warns that a backend in memory ignores the data of its directory", async () => {
  await readThenWrite("ignored", undefined);
  const said: string[] = [];
  const log = (_level: string, message: string) => void said.push(message);
  await (await start("ignored", () => new MemoryLevel(), { log })).stop();
  expect(said).toContainEqual(expect.stringContaining("is not permanent and ignores it"));
});

const saying = (supports: object) => (location: string) => {
  const db = lmdb(location);
  Object.assign(db.supports, supports);
  return db;
};

it.each<[string, unknown, Partial<NodeOptions>?]>([
  ["has no getSync", saying({ getSync: false })],
  ["cannot sync", saying({ sync: false })],
  ["snapshot", saying({ implicitSnapshots: false })],
  ["only text", () => new MemoryLevel({ storeEncoding: "utf8" })],
  ["must return an abstract-level database", () => undefined],
  ["not a promise", async () => new MemoryLevel()],
  ["no licence", () => expect.unreachable("no licence")],
  ["or a function that returns a database", new MemoryLevel()],
  ["or a function that returns a database", "rocks"],
  ["leave out thread or backend", lmdb, { thread: true }],
])("refuses a backend with the message %j, and leaves nothing", async (text, backend, more) => {
  const refusal = { code: "CONFIG", message: expect.stringContaining(text) };
  await expect(start("refused", backend as never, more)).rejects.toMatchObject(refusal);
  expect(existsSync(join(root, "refused"))).toBe(false);
});
