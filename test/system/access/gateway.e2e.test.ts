/** The gateway on a real nats-server with exactly what `quorate nats-config` prints (G2, G3). */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect as connectNats } from "@nats-io/transport-node";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { createMachine } from "xstate";
import { durable } from "#api/actors";
import { startGateway } from "#api/gateway";
import { connect, type EnsembleClient, type QuorateClient, startNode } from "#api/quorate";
import { natsConfig } from "#cli/commands/nats-config";
import { type Caller, connectCaller, orThrow } from "#test/gateway/support";
import { startTestNats } from "#test/support/nats-server";
import { codeOf, patience, settings } from "#test/support/test-cluster";

const config = natsConfig({ cluster: "shop", users: ["nodes", "ops", "alice", "bob"], port: 4222 });
const loginOf = (user: string) => ({ user, pass: new RegExp(`"${user}", password: "(.+?)"`).exec(config)?.[1] ?? "" });
const undo: (() => unknown)[] = [];
const logged: string[] = [];
const ttlMs = 600_000;
let servers: string;
let ops: QuorateClient;
let all: EnsembleClient<unknown>;
let aliceStore: EnsembleClient<unknown>;
let [alice, bob]: [Caller, Caller] = [] as never;

async function clientOf(user: string): Promise<QuorateClient> {
  const client = await connect({ cluster: "shop", servers, nats: loginOf(user) });
  undo.push(() => client.close());
  return client;
}

async function callerOf(user: string): Promise<Caller> {
  const caller = await connectCaller({ servers, cluster: "shop", login: loginOf(user) });
  undo.push(() => caller.connection.close());
  return caller;
}

beforeAll(async () => {
  const directory = await mkdtemp(join(tmpdir(), "quorate-gateway-"));
  undo.push(() => rm(directory, { recursive: true, force: true }));
  await writeFile(join(directory, "nats.conf"), config);
  const nats = await startTestNats({ args: ["-c", join(directory, "nats.conf")] });
  undo.push(() => nats.stop());
  servers = nats.url;
  const asNodes = { cluster: "shop", servers, nats: loginOf("nodes") };
  const dataDir = join(directory, "n1");
  const node = await startNode({ ...asNodes, name: "n1", members: ["n1"], dataDir, settings, logLevel: "silent" });
  undo.push(() => node.stop());
  const gateway = await startGateway({ ...asNodes, log: (_level, message) => logged.push(message) });
  undo.push(() => gateway.stop());
  await node.ensureEnsemble("demo", { members: ["n1"] });
  ops = await clientOf("ops");
  await ops.admin.setAccess("ops", { write: ["*"] });
  await ops.admin.setAccess("bob", { write: ["demo/*"] });
  await ops.admin.setAccess("alice", {
    read: ["demo/read/", "demo/actors/read/"],
    write: ["demo/own/", "demo/actors/own/"],
  });
  [all, aliceStore] = [ops.ensemble("demo"), (await clientOf("alice")).ensemble("demo")];
  [alice, bob] = [await callerOf("alice"), await callerOf("bob")];
  await vi.waitUntil(async () => (await codeOf(aliceStore.get("own/k"))) === "ok", patience);
});
afterAll(async () => {
  for (const step of undo.toReversed()) await step();
});

it.each([
  ["own", "ok", "ok"],
  ["read", "ok", "FORBIDDEN"],
  ["other", "FORBIDDEN", "FORBIDDEN"],
])("below %s/, a restricted user has the rights that it has with the client", async (place, read, write) => {
  const [prefix, key, store] = [`${place}/`, `${place}/k`, aliceStore];
  const actors = (of: EnsembleClient<unknown>) =>
    durable(createMachine({ id: place }), { store: of, index: () => ["all"] });
  await actors(all).start("1");
  const actor = { name: place, id: "1" };
  type Case = [
    expected: string,
    call: string,
    fields: (version: string) => object,
    client: (version: string) => unknown,
  ];
  const cases: Case[] = [
    [read, "get", () => ({ key }), () => store.get(key)],
    [read, "list", () => ({ prefix }), () => store.list({ prefix }).toArray()],
    ["FORBIDDEN", "list", () => ({ prefix: "" }), () => store.list({ prefix: "" }).toArray()],
    [read, "changes", () => ({ prefix }), async () => (await store.mirror({ prefix }))[Symbol.asyncDispose]()],
    [read, "commit", (version) => ({ checks: [{ key, version }] }), (v) => store.atomic().check(key, v).commit()],
    [
      read,
      "actor-list",
      () => ({ name: place, index: "all" }),
      () => actors(store).list({ index: "all" })[Symbol.asyncIterator]().next(),
    ],
    [read, "actor-get", () => actor, () => actors(store).get("1")],
    [write, "put", () => ({ key, value: 1 }), () => store.put(key, 1)],
    [write, "create", () => ({ key: `${key}1`, value: 1 }), () => store.create(`${key}2`, 1)],
    [write, "update", (version) => ({ key, version, value: 1 }), (version) => store.update(key, version, 1)],
    [write, "delete", () => ({ key }), () => store.delete(key)],
    [
      write,
      "commit",
      () => ({ writes: ["own/first", key].map((one) => ({ key: one, value: 1 })) }),
      () => store.atomic().put("own/first", 1).put(key, 1).commit(),
    ],
    [write, "add", () => ({ name: key }), () => store.counter(key).add()],
    [write, "acquire", () => ({ name: `${key}1`, ttlMs }), () => store.acquire(`${key}2`)],
    [write, "touch", () => ({ key, ttlMs }), () => store.touch(key, ttlMs)],
    [write, "actor-start", () => ({ ...actor, id: "2" }), () => actors(store).start("3")],
    [write, "actor-send", () => ({ ...actor, event: { type: "A" } }), () => actors(store).send("1", { type: "A" })],
  ];
  const version = async (): Promise<string> => (await all.put(key, 0)).version;
  for (const [expected, call, fields, client] of cases) {
    const withClient = await codeOf(async () => client(await version()));
    const withGateway = await codeOf(orThrow(alice.ask(call, fields(await version()))));
    expect([call, withClient, withGateway]).toEqual([call, expected, expected]);
  }
});

it("a user can neither ask as another, nor read the requests and replies of another", async () => {
  const { connection } = await callerOf("alice");
  for (const user of ["bob", "nodes", "any"])
    await expect(connection.request(`quorate.shop.api.${user}.get`, "{}", patience)).rejects.toThrow(/Permissions/);
  for (const subject of ["inbox.bob.>", "inbox.*.>", "api.bob.*", "api.*.>"]) {
    const subscription = connection.subscribe(`quorate.shop.${subject}`, { queue: "q", callback: () => undefined });
    expect(String(await subscription.closed)).toMatch(/Permissions/);
  }
});

it("a user cannot use the lock of another, even with the right to its name", async () => {
  const { lock } = await orThrow(alice.ask("acquire", { name: "own/lock", ttlMs }));
  const edited = Buffer.from(Buffer.from(lock, "base64url").toString().replace("alice", "bob")).toString("base64url");
  for (const [text, code] of [
    [lock, "FORBIDDEN"],
    [edited, "LOCK_LOST"],
  ]) {
    expect((await bob.ask("renew", { lock: text })).error.code).toBe(code);
    expect((await bob.ask("put", { key: "own/guarded", value: 1, guard: text })).error.code).toBe(code);
    await bob.ask("release", { lock: text });
  }
  expect(await alice.ask("renew", { lock })).toEqual({ validForMs: expect.any(Number) });
});

it("the gateway executes and answers only a request whose reply subject is in the user's inbox", async () => {
  const spy = await connectNats({ servers, ...loginOf("nodes") });
  undo.push(() => spy.close());
  const subjects: string[] = [];
  spy.subscribe("quorate.shop.>", { callback: (_, { subject }) => void subjects.push(subject) });
  await spy.flush();
  const inCluster = ["inbox.bob.x", "inbox.alice2.x", "inbox.alice", "peer.n9", "admin.n9.ops", "api.bob.put"];
  const replies = [...inCluster.map((subject) => `quorate.shop.${subject}`), "_INBOX.x", "quorate.other.inbox.alice.x"];
  for (const reply of [...replies, ""])
    for (const body of ['{"ensemble":"demo","key":"own/misdirected","value":1}', "malformed"])
      alice.connection.publish("quorate.shop.api.alice.put", body, reply === "" ? {} : { reply });
  // The gateway takes the requests of one connection in order, and the leader those of one key.
  await orThrow(alice.ask("create", { key: "own/misdirected", value: 2 }));
  await spy.flush();
  expect(subjects.filter((subject) => replies.includes(subject))).toEqual([]);
  expect(subjects.filter((subject) => subject.startsWith("quorate.shop.inbox."))).toHaveLength(1);
  expect(logged).toEqual([expect.stringContaining("set the inbox prefix")]);
});

it("a revoked right ends a lock and a waiting call", async () => {
  const { lock } = await orThrow(alice.ask("acquire", { name: "own/revoked", ttlMs }));
  const { cursor } = await orThrow(alice.ask("changes", { prefix: "own/quiet/" }));
  const waiting = alice.ask("changes", { prefix: "own/quiet/", cursor, waitMs: 200_000 });
  await ops.admin.setAccess("alice", { write: ["demo/else/"] });
  expect((await waiting).error.code).toBe("FORBIDDEN");
  expect((await alice.ask("renew", { lock })).error.code).toBe("LOCK_LOST");
  expect(await alice.ask("release", { lock })).toEqual({});
  expect(await all.acquire("own/revoked", { ifAvailable: true })).toBeDefined();
});

it("a gateway without the login of the nodes does not start", async () => {
  const starting = startGateway({ cluster: "shop", servers, nats: loginOf("ops") });
  await expect(starting).rejects.toMatchObject({ code: "FORBIDDEN", message: expect.stringContaining("login") });
});
