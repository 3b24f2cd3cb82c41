/** Under any `max_subs`, a node, a client or a gateway works, or names the limit (docs/operations/NATS.md). */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect as connectNats } from "@nats-io/transport-node";
import { describe, expect, it, onTestFinished } from "vitest";
import { connect, startNode } from "#api/quorate";
import { serveGateway } from "#api/wiring/gateway-wiring";
import { systemClock as clock, systemRandom as random } from "#api/wiring/system-ports";
import { startTestNats } from "#test/support/nats-server";
import { eventually } from "#test/support/suites/bus";
import { connectNatsBus, shareNatsBus } from "#transport/nats-bus";
import { heardFrom } from "#transport/nats/subscriptions";

/** The limit that the manual asks for. */
const enough = 20;
const cluster = "shop";
const namesLimit = expect.stringContaining("max_subs");
const refusal = { code: "FORBIDDEN", message: namesLimit };
const silent = { write: () => undefined };

async function serverWith(limit: number) {
  const directory = mkdtempSync(join(tmpdir(), "quorate-max-subs-"));
  const file = join(directory, "nats.conf");
  writeFileSync(file, `max_subs: ${limit}`);
  const server = await startTestNats({ args: ["-c", file] });
  onTestFinished(() => server.stop().then(() => rmSync(directory, { recursive: true })));
  const restartWith = async (next: number): Promise<void> => {
    await server.kill();
    writeFileSync(file, `max_subs: ${next}`);
    await server.restart();
  };
  return { servers: server.url, restartWith };
}

async function sharedConnection(servers: string) {
  const connection = await connectNats({ servers, maxReconnectAttempts: -1, reconnectTimeWait: 50 });
  onTestFinished(() => connection.close());
  return connection;
}

async function nodeOn(target: { servers: string } | { connection: Awaited<ReturnType<typeof connectNats>> }) {
  const options = { name: "n1", backend: "memory", ensembles: { orders: { members: ["n1"] } } } as const;
  const node = await startNode({ ...target, ...options, cluster, dataDir: "n1", logLevel: "silent" });
  onTestFinished(() => node.stop());
  return node;
}

async function clientOn(servers: string) {
  const client = await connect({ cluster, servers, timeoutMs: 60_000, log: () => undefined });
  onTestFinished(() => client.close());
  return client;
}

describe("a node", () => {
  it.each([1, 4, 8, 9, 10, 11])("is not ready under a limit of %d", async (limit) => {
    const node = await nodeOn({ servers: (await serverWith(limit)).servers });
    await eventually(() => expect(node.status().problems).toContainEqual(namesLimit));
    await expect(node.ready("orders", { timeoutMs: 300 })).rejects.toMatchObject({ code: "UNAVAILABLE" });
  });

  it.each(["its own", "a shared"])("follows the limit of each server that %s connection reaches", async (kind) => {
    const { servers, restartWith } = await serverWith(enough);
    const node = await nodeOn(kind === "its own" ? { servers } : { connection: await sharedConnection(servers) });
    await node.ready("orders", { timeoutMs: 600_000 });
    await restartWith(10);
    await eventually(() => expect(node.status().problems).toContainEqual(namesLimit));
    await restartWith(enough);
    await eventually(() => expect(node.status().problems).toEqual([]));
    const client = await clientOn(servers);
    await client.admin.ensureEnsemble("more", { replicas: 1 });
    expect(await client.ensemble("more").put("key", 1)).toMatchObject({ value: 1 });
  });
});

it.each([1, 2])("each kind of call of a client names a limit of %d", async (limit) => {
  const client = await clientOn((await serverWith(limit)).servers);
  await expect(client.admin.ensureEnsemble("orders", { replicas: 1 })).rejects.toMatchObject(refusal);
  await expect(client.ensemble("orders").put("key", 1)).rejects.toMatchObject(refusal);
  await expect(client.ring("carts").get("key")).rejects.toMatchObject(refusal);
  await expect(client.status()).rejects.toMatchObject(refusal);
});

describe("a gateway", () => {
  it.each([1, 4])("does not start under a limit of %d", async (limit) => {
    const { servers } = await serverWith(limit);
    await expect(serveGateway({ cluster, servers }, silent)).rejects.toMatchObject(refusal);
  });

  it("is not ready while its server has too low a limit", async () => {
    const { servers, restartWith } = await serverWith(enough);
    await nodeOn({ servers });
    const gateway = await serveGateway({ cluster, servers }, silent);
    onTestFinished(() => gateway.stop());
    await restartWith(4);
    await expect.poll(() => gateway.problems(), { timeout: 600_000 }).toContainEqual(namesLimit);
    await restartWith(enough);
    await expect.poll(() => gateway.problems(), { timeout: 600_000 }).toEqual([]);
  });
});

describe("a later subscription", () => {
  const identity = { cluster, name: "c1", boot: "b1", clock, random };
  const gossip = { kind: "gossip" } as const;

  it("is denied until another one ends", async () => {
    const bus = await connectNatsBus({ ...identity, servers: (await serverWith(2)).servers });
    onTestFinished(() => bus.close());
    const first = bus.subscribe(gossip, () => undefined);
    await bus.flush();
    bus.subscribeTraces(() => undefined);
    await eventually(() => expect(bus.denied?.()).toContainEqual(expect.objectContaining({ isOverLimit: true })));
    first.close();
    await eventually(() => expect(bus.denied?.()).toEqual([]));
  });

  it("of the application does not count against a bus on its connection", async () => {
    const connection = await sharedConnection((await serverWith(2)).servers);
    const warnings: unknown[] = [];
    const bus = await shareNatsBus(connection, { ...identity, onWarning: (_, { error }) => warnings.push(error) });
    onTestFinished(() => bus.close());
    bus.subscribe(gossip, () => undefined);
    await heardFrom(connection, clock);
    connection.subscribe("application");
    await eventually(() => expect(warnings).toEqual(["maximum subscriptions exceeded"]));
    expect(bus.denied?.()).toEqual([]);
  });
});
