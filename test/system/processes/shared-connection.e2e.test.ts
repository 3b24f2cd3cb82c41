/** The options `connection` and `nats` of `connect` and `startNode` (docs/operations/NATS.md). On a real nats-server. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  connect as connectNats,
  type NodeConnectionOptions,
  usernamePasswordAuthenticator,
} from "@nats-io/transport-node";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { connect, type NodeOptions, startNode } from "#api/quorate";
import { eventually } from "#test/support/suites/bus";
import { gateTo, listen, relay } from "#test/support/gate";
import { startTestNats, type TestNats } from "#test/support/nats-server";

let directory: string;
let nats: TestNats;
let clusters = 0;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "quorate-shared-"));
  const denied = `permissions: { publish: { deny: ["secret", "quorate.*.discover.banned"] } }`;
  await writeFile(join(directory, "nats.conf"), `authorization { users: [{ user: app, password: p, ${denied} }] }`);
  nats = await startTestNats({ args: ["-c", join(directory, "nats.conf")] });
});
afterAll(async () => {
  await nats.stop();
  await rm(directory, { recursive: true, force: true });
});

async function ownConnection(options: NodeConnectionOptions = {}) {
  const connection = await connectNats({ servers: nats.url, user: "app", pass: "p", ...options });
  onTestFinished(() => connection.close());
  return connection;
}

async function nodeAndClient(options: Pick<NodeOptions, "connection" | "log">) {
  const cluster = `c${(clusters += 1)}`;
  const dataDir = join(directory, cluster);
  const ensembles = { e: { members: ["n1"] } };
  const node = await startNode({
    ...options,
    name: "n1",
    cluster,
    dataDir,
    ensembles,
    backend: "memory",
    logLevel: "silent",
  });
  onTestFinished(() => node.stop());
  const client = await connect({ ...options, cluster, timeoutMs: 120_000 });
  onTestFinished(() => client.close());
  return { cluster, node, client, store: client.ensemble("e") };
}

const config = (text: string) => ({ code: "CONFIG", message: expect.stringContaining(text) });

describe("the application's connection", () => {
  it("serves the application's subjects, a client and a node, and stays open and clean when they close", async () => {
    const connection = await ownConnection();
    connection.subscribe("echo", { callback: (_, message) => void message.respond(message.data) });
    const { cluster, node, client, store } = await nodeAndClient({ connection });
    await store.put("k", 1);
    expect((await store.get("k"))?.value).toBe(1);
    expect((await connection.request("echo", "a", { timeout: 60_000 })).string()).toBe("a");
    await client.close();
    const second = await connect({ cluster, connection });
    expect((await second.ensemble("e").get("k"))?.value).toBe(1);
    await second.close();
    await node.stop();
    expect((await connection.request("echo", "b", { timeout: 60_000 })).string()).toBe("b");
    await expect(connection.request(`quorate.${cluster}.gossip`, "", { timeout: 60_000 })).rejects.toThrow(
      "no responders",
    );
  });

  it("is followed through a reconnect, and closes the client when the application closes it", async () => {
    const gate = await gateTo(nats.port);
    onTestFinished(() => gate.close());
    const connection = await ownConnection({ servers: gate.url, reconnectTimeWait: 10, reconnectJitter: 0 });
    const { cluster, node, store } = await nodeAndClient({ connection });
    await store.put("k", 1);
    gate.cut();
    await eventually(() => expect(node.status().connected).toBe(false));
    await expect(connect({ cluster, connection })).rejects.toMatchObject({ code: "UNAVAILABLE" });
    gate.letThrough();
    expect((await store.get("k"))?.value).toBe(1);
    await connection.close();
    await expect(store.get("k")).rejects.toMatchObject({ code: "CLOSED" });
    expect(node.status().connected).toBe(false);
  });

  it("passes a missing permission only to the client that needs it", async () => {
    const connection = await ownConnection();
    const warnings: unknown[] = [];
    const log = (_level: string, message: string) => void (message.includes("permission") && warnings.push(message));
    const { cluster, store } = await nodeAndClient({ connection, log });
    const banned = await connect({ cluster, connection, user: "banned" });
    onTestFinished(() => banned.close());
    connection.publish("secret");
    await expect(banned.ensemble("e").get("k")).rejects.toMatchObject({ code: "FORBIDDEN" });
    await store.put("k", 1);
    expect(warnings).toEqual([]);
  });

  it("gives its NATS user to the client", async () => {
    const connection = await ownConnection();
    const subjects: string[] = [];
    connection.subscribe("quorate.*.discover.*", { callback: (_, { subject }) => void subjects.push(subject) });
    const { cluster, store } = await nodeAndClient({ connection });
    await store.get("k");
    expect(subjects).toContain(`quorate.${cluster}.discover.app`);
  });

  it("is refused with the reason if it cannot be used", async () => {
    const connection = await ownConnection({ noEcho: true });
    const node = { name: "n1", cluster: "c", dataDir: join(directory, "refused") };
    await expect(startNode({ ...node, connection })).rejects.toMatchObject(config("noEcho"));
    const echoing = await ownConnection();
    await expect(startNode({ ...node, connection: echoing, thread: true })).rejects.toMatchObject(config("thread"));
    await expect(connect({ cluster: "c", connection, servers: nats.url })).rejects.toMatchObject(config("exclude"));
    for (const wrong of [null, nats.url, Promise.resolve(connection)])
      await expect(connect({ cluster: "c", connection: wrong as never })).rejects.toMatchObject(
        config("NatsConnection"),
      );
    await connection.close();
    await expect(connect({ cluster: "c", connection })).rejects.toMatchObject(config("closed"));
  });
});

describe("the option nats", () => {
  it("passes authenticator and name to the server", async () => {
    let sent = "";
    const tap = await listen((socket) =>
      relay(
        socket.on("data", (bytes) => (sent += String(bytes))),
        nats.port,
      ),
    );
    onTestFinished(() => tap.close());
    const options = { name: "billing", inboxPrefix: "_mine", authenticator: usernamePasswordAuthenticator("app", "p") };
    await (await connect({ cluster: "c", servers: tap.url, nats: options })).close();
    expect(sent).toContain('"name":"billing"');
  });

  it("fails with CONFIG, and without the message, if the authenticator throws", async () => {
    const authenticator = () => JSON.parse("s3cret") as unknown;
    const connecting = connect({ cluster: "c", servers: nats.url, nats: { authenticator } });
    await expect(connecting).rejects.toMatchObject(config("nats.authenticator threw SyntaxError"));
    await expect(connecting).rejects.not.toThrow("s3cret");
    const node = { name: "n1", cluster: "c", dataDir: directory, servers: nats.url, nats: { authenticator } };
    await expect(startNode({ ...node, thread: true })).rejects.toMatchObject(config("thread"));
  });
});
