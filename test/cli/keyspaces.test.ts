// @module-tag slow
/** Commands, backups and the gateway with a keyspace in place of an ensemble. Source: docs/guides/KEYSPACES.md. */
import { Readable } from "node:stream";
import { readFileSync } from "node:fs";
import { promisify } from "node:util";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { createMachine } from "xstate";
import { durable } from "#api/actors";
import { SessionStore } from "#api/express-session";
import { runCoordinator } from "#api/node-cron";
import { shardNames } from "#protocol/cluster/keyspace";
import { type BackupLine, writeBackup } from "#services/backup/file-format";
import type { QuorateClient } from "#services/types/public-types";
import { type Ask, askDirectly, dispatcherOf, Follower, orThrow } from "#test/gateway/support";
import { codeOf } from "#test/support/test-cluster";
import { useCommandLine } from "./in-process.ts";

const { cluster, quorate, path } = useCommandLine("plain");
let client: QuorateClient;
beforeAll(async () => void (client = await cluster().connect()));

async function ok(words: string, ...more: string[]): Promise<string> {
  const { code, out, err } = await quorate(words, ...more);
  expect(code === 0 ? "ok" : err).toBe("ok");
  return out;
}

async function filled(name: string, shards: number, count: number): Promise<Map<string, unknown>> {
  await ok(`cluster create-keyspace ${name} --shards ${shards}`);
  await Promise.all(Array.from({ length: count }, (_, at) => client.keyspace(name).put(`k${at}`, at)));
  return contents(name);
}

async function contents(name: string): Promise<Map<string, unknown>> {
  return new Map((await client.keyspace(name).list().toArray()).map(({ key, value }) => [key, value]));
}

it("commands take a keyspace, and status shows it as one row that can be opened", async () => {
  await filled("shop", 4, 0);
  for (const key of ["c", "a", "b", "d"]) await ok(`kv put shop ${key} 1`);
  await ok("kv delete shop d");
  expect(await ok("kv list shop --keys")).toBe("a\nb\nc\n");
  await ok("kv export shop --out", path("shop.jsonl"));
  expect(await ok("kv clear shop --all --yes")).toBe("deleted 3 entries\n");
  await ok("kv import shop", path("shop.jsonl"));
  expect(await ok("kv get shop b --raw")).toBe("1");
  await Promise.all(["x", "y", "z"].map((name) => client.keyspace("shop").acquire(name)));
  expect((await ok("locks --ensemble shop")).match(/^lock +\w/gm)?.map((row) => row.at(-1))).toEqual(["x", "y", "z"]);
  await durable(createMachine({ id: "cart" }), { store: client.keyspace("shop") }).start("ada");
  expect(await ok("actors list cart --ensemble shop")).toContain("ada");
  await ok("cluster place shop --replicas 2");
  const status = await ok("cluster status");
  expect(status).toMatch(/^KEYSPACE +SHARDS +LED +REPLICAS.*\nshop +4 +\d +2 /m);
  expect(status).not.toContain("shop__shard0of4/");
  expect(await ok("cluster status --shards")).toContain("shop__shard0of4/n");
  for (const [words, cause] of Object.entries({
    "create-keyspace shop --shards 5": "has 4 shards, not 5",
    "create-keyspace shop --replicas 3": "call quorate cluster place shop --replicas 3",
    "create-keyspace x --shards 0": "from 1 to 256",
    "create-keyspace x --replicas 9": "INVALID_ARGUMENT",
    "create-keyspace plain": "ENSEMBLE_EXISTS",
    "delete-ensemble shop__shard0of4 --yes": "is a shard",
    "delete-keyspace plain --yes": "quorate cluster delete-ensemble",
  })) {
    const { code, err } = await quorate(`cluster ${words}`);
    expect([code > 0, err]).toEqual([true, expect.stringContaining(cause)]);
  }
  await ok("cluster create-keyspace shop");
  await ok("cluster delete-keyspace shop --yes");
  expect((await quorate("kv get shop a")).err).toContain("NO_SUCH_ENSEMBLE");
});

it("the adapters for Express and node-cron take a keyspace", async () => {
  await filled("web", 3, 0);
  const sessions = new SessionStore(client.keyspace("web"));
  const ids = ["a", "b", "c", "d", "e"];
  for (const id of ids) await promisify(sessions.set.bind(sessions))(id, { cookie: {}, id } as never);
  expect(await promisify(sessions.all.bind(sessions))()).toMatchObject(ids.map((id) => ({ id })));
  await promisify(sessions.clear.bind(sessions))();
  expect(await promisify(sessions.length.bind(sessions))()).toBe(0);
  const claims = ids.map(() => runCoordinator(client.keyspace("web")).shouldRun("tick", 1000));
  expect((await Promise.all(claims)).filter(Boolean)).toHaveLength(1);
});

it("a restore recreates a keyspace, or fills one with another number of shards, above every old token", async () => {
  const saved = await filled("old", 3, 50);
  const old = client.keyspace("old");
  await old.counter("visits").add(7);
  await client.admin.stepDown("old__shard2of3");
  const names = ["a", "b", "c", "d", "e", "f", "g"];
  const tokens = await Promise.all(names.map(async (name) => (await old.acquire(name)).fencingToken));
  const file = path("old.backup");
  expect(JSON.parse(await ok("backup old --json --out", file))).toMatchObject({ ensembles: ["old"], entries: 51 });
  await filled("wide", 5, 0);
  for (const [name, shards] of [
    ["same", 3],
    ["wide", 5],
  ] as const) {
    expect(await client.restore(file, { as: { old: name } })).toMatchObject({ ensembles: [name], entries: 51 });
    const store = client.keyspace(name);
    expect((await client.status()).keyspaces?.[name]?.shards).toHaveLength(shards);
    expect(await contents(name)).toEqual(saved);
    expect((await store.getMany([...saved.keys()])).map((entry) => entry?.value)).toEqual([...saved.values()]);
    expect(await store.counter("visits").get()).toBe(7);
    for (const lock of await Promise.all(names.map((one) => store.acquire(one))))
      expect(tokens.filter((token) => token >= lock.fencingToken)).toEqual([]);
    await expect(client.restore(file, { as: { old: name } })).rejects.toMatchObject({
      code: "ENSEMBLE_EXISTS",
      message: expect.stringContaining(`the keyspace ${name} exists`),
    });
  }
});

it("an ensemble becomes a keyspace by a restore, which goes on after an interruption", async () => {
  await Promise.all(Array.from({ length: 1200 }, (_, at) => client.ensemble("plain").put(`k${at}`, at)));
  await ok("backup plain --out", path("plain.backup"));
  await filled("grown", 2, 0);
  const stop = new AbortController();
  const as = { plain: "grown" };
  const onProgress = ({ stage }: { stage: string }): void => void (stage === "restoring" && stop.abort());
  await expect(client.restore(path("plain.backup"), { as, onProgress, signal: stop.signal })).rejects.toThrow(
    "grown is not finished",
  );
  expect(await codeOf(client.restore(path("plain.backup"), { as }))).toBe("ENSEMBLE_EXISTS");
  await client.restore(Readable.from([readFileSync(path("plain.backup"))]), { as, continue: true });
  expect((await contents("grown")).size).toBe(1200);
});

it("a shard is not saved or restored by itself, unless it is renamed to an ensemble", async () => {
  await filled("whole", 2, 5);
  const [shard = ""] = shardNames("part", 2);
  async function* lines(): AsyncGenerator<BackupLine> {
    yield { ensemble: shard, members: ["n1"], epoch: 1, keyspace: "part" };
    yield { counter: "c", count: 3 };
  }
  await writeBackup(path("part.backup"), "test", lines());
  const before = await client.ensembles();
  expect((await quorate("backup whole__shard0of2 --out", path("no.backup"))).err).toContain("name its keyspace whole");
  await expect(client.restore(path("part.backup"))).rejects.toThrow("cannot be restored without part__shard1of2");
  await expect(client.restore(path("part.backup"), { as: { [shard]: "whole__shard0of2" } })).rejects.toThrow(
    "is a shard",
  );
  expect(await client.ensembles()).toEqual(before);
  await client.restore(path("part.backup"), { as: { [shard]: "rescued" } });
  expect(await client.ensemble("rescued").counter("c").get()).toBe(3);
});

it("two gateways serve keys, commits, locks and changes of a keyspace", async () => {
  await ok("cluster pause");
  const saved = await filled("gate", 6, 300);
  const gateways = [0, 1].map(() => dispatcherOf(() => cluster().connect()));
  onTestFinished(async () => void (await Promise.all(gateways.map((gateway) => gateway.stop()))));
  let calls = 0;
  // The small replies end in the middle of a shard's page.
  const ask: Ask = (call, fields) => askDirectly(gateways[(calls += 1) % 2]!, "gate", "any", 4096)(call, fields);
  const follower = new Follower("");
  await follower.catchUp(ask);
  // Any change of a shard's leader causes a `reset`, and a busy machine can add one.
  const lastReset = (): number => follower.events.findLastIndex(({ type }) => type === "reset");
  const initial = follower.events.slice(lastReset() + 1);
  expect([follower.copy, initial.length, initial.at(-1)]).toEqual([saved, 301, { type: "synced" }]);
  const waiting = follower.step(ask, { waitMs: 300_000 });
  const { lock: guard } = await orThrow(ask("acquire", { name: "{a}", ttlMs: 600_000 }));
  await orThrow(
    ask("commit", {
      writes: [
        { key: "{a}1", value: 1 },
        { key: "{a}2", value: 2 },
      ],
      guard,
    }),
  );
  expect(["{a}1", "reset"]).toContain((await waiting).map(({ type, entry }) => entry?.key ?? type)[0]);
  expect((await ask("put", { key: "b", value: 1, guard })).error.code).toBe("INVALID_ARGUMENT");
  await orThrow(ask("renew", { lock: guard }));
  await orThrow(ask("release", { lock: guard }));
  expect((await ask("put", { key: "{a}1", value: 1, guard })).error.code).toBe("LOCK_LOST");
  expect((await orThrow(ask("list", { prefix: "k", limit: 2 }))).entries).toMatchObject([{ key: "k0" }, { key: "k1" }]);
  await follower.catchUp(ask);
  const seen = follower.events.length;
  await client.admin.stepDown("gate__shard3of6");
  await orThrow(ask("delete", { key: "k7" }));
  await follower.catchUp(ask);
  expect([follower.copy, lastReset() >= seen]).toEqual([await contents("gate"), true]);
  expect((await ask("changes", { prefix: "", cursor: `1${follower.cursor}` })).error.code).toBe("INVALID_ARGUMENT");
});
