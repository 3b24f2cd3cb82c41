/** Data waits for room (docs/operations/NATS.md, "Flow control"), on a real nats-server with its default limits. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect as connectRaw } from "@nats-io/transport-node";
import fc from "fast-check";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { connect, startNode } from "#api/quorate";
import { systemClock, systemRandom as random } from "#api/wiring/system-ports";
import { largestValueBytes } from "#protocol/consensus/object";
import type { ClientRequest, Message } from "#protocol/messages";
import type { Bus, Channel } from "#protocol/ports";
import { listen, relay } from "#test/support/gate";
import { ManualClock } from "#test/support/manual-clock";
import { startTestNats, type TestNats } from "#test/support/nats-server";
import { eventually } from "#test/support/suites/bus";
import { settings } from "#test/support/test-cluster";
import { connectNatsBus } from "#transport/nats-bus";

const directory = mkdtempSync(join(tmpdir(), "quorate-room-"));
const logged: string[] = [];
const inbox: Channel = { kind: "client", node: "n1" };
let nats: TestNats;

/** These are the permissions that servers were given before there was flow control. */
const config = `authorization { users: [
  { user: nodes, password: p, permissions: { publish: ["quorate.c.>"], subscribe: ["quorate.c.>"] } }
  { user: shop, password: p, permissions: {
    publish: ["quorate.c.client.*.shop", "quorate.c.discover.shop"],
    subscribe: ["quorate.c.reply.shop.*", "quorate.c.lost.shop.>"] } }
] }`;

beforeAll(async () => {
  writeFileSync(join(directory, "nats.conf"), config);
  nats = await startTestNats({ args: ["-c", join(directory, "nats.conf")], log: (line) => logged.push(line) });
});
afterAll(async () => {
  await nats.stop();
  rmSync(directory, { recursive: true });
});

/** No timer of the bus fires unless the test moves its clock. */
async function busOf(user: string, name: string, servers = nats.url, clock = new ManualClock()): Promise<Bus> {
  clock.defer = (callback) => systemClock.defer(callback);
  const login = { credentials: { user, pass: "p" }, client: { pingInterval: 3_000_000 } };
  const bus = await connectNatsBus({ servers, cluster: "c", user, name, boot: "b", clock, random, ...login });
  // Only a process with an inbox can wait for room. The receiver opens its own.
  const own: Channel = user === "nodes" ? { kind: "client", node: name } : { kind: "reply", id: bus.address };
  if (name !== "n1") bus.subscribe(own, () => undefined);
  onTestFinished(() => bus.close());
  return bus;
}

/** A way to the server on which the receiver reads nothing while `work` runs. */
async function slowLink(): Promise<{ url: string; pausedFor(work: () => Promise<unknown>): Promise<void> }> {
  const fromServer: Socket[] = [];
  const link = await listen((socket) => void fromServer.push(relay(socket, nats.port)));
  onTestFinished(() => link.close());
  const pausedFor = async (work: () => Promise<unknown>): Promise<void> => {
    for (const socket of fromServer) socket.pause();
    await work();
    for (const socket of fromServer) socket.resume();
  };
  return { url: link.url, pausedFor };
}

function request(id: number, key: string, bytes: number): ClientRequest {
  const fields = { floor: 1, boot: "b", nodeTime: 1, epoch: 1, timeoutMs: 5000, version: "", readRepair: false };
  return { type: "request", id, ensemble: "e", op: "put", key, value: Buffer.alloc(bytes, id), ...fields };
}

function response(id: number, bytes: number): Message {
  const fields = { code: "ok", version: "", message: "", leader: "", epoch: 1, nodeTime: 1 } as const;
  return { type: "response", id, value: Buffer.alloc(bytes, id), ...fields };
}

/** Collects `[id, size]` of each message whose bytes are intact. */
async function receivedBy(bus: Bus, channel: Channel): Promise<[number, number][]> {
  const received: [number, number][] = [];
  bus.subscribe(channel, ({ messages }) => {
    for (const { id, value } of messages as ClientRequest[])
      if (value !== null && Buffer.alloc(value.length, id).equals(value)) received.push([id, value.length]);
  });
  await bus.flush();
  return received;
}

const sizes = fc.array(fc.integer({ min: 600_000, max: largestValueBytes }), { minLength: 20, maxLength: 28 });
const bursts = [
  { sizes: Array<number>(16).fill(8e6), senders: 16 },
  { sizes: Array<number>(16).fill(8e6), senders: 1 },
  { sizes: Array<number>(90).fill(1e6), senders: 45 },
  { sizes: Array<number>(200).fill(5e5), senders: 50 },
  ...fc.sample(fc.record({ sizes, senders: fc.integer({ min: 2, max: 20 }) }), { seed: 1, numRuns: 2 }),
].flatMap((burst, index) => [{ ...burst, to: "node" }, ...(index % 3 === 0 ? [{ ...burst, to: "client" }] : [])]);

test.each(bursts)("$sizes.length large messages of $senders senders all reach a busy $to", async (burst) => {
  const link = await slowLink();
  const [own, others] = burst.to === "node" ? ["nodes", "shop"] : ["shop", "nodes"];
  const receiver = await busOf(own, "n1", link.url);
  const channel: Channel = burst.to === "node" ? inbox : { kind: "reply", id: receiver.address };
  const received = await receivedBy(receiver, channel);
  const senders = await Promise.all(Array.from({ length: burst.senders }, (_, at) => busOf(others, `s${at}`)));
  await link.pausedFor(() => {
    for (const [id, bytes] of burst.sizes.entries())
      senders[id % senders.length]?.publish(channel, [
        burst.to === "node" ? request(id, `k${id}`, bytes) : response(id, bytes),
      ]);
    return Promise.all(senders.map((sender) => sender.flush()));
  });
  const complaints = (): string[] => logged.filter((line) => /Slow Consumer|Violation/.test(line));
  await eventually(() => expect(received.length === burst.sizes.length || complaints().length > 0).toBe(true));
  expect(complaints()).toEqual([]);
  expect(received.toSorted(([a], [b]) => a - b)).toEqual([...burst.sizes.entries()]);
  await Promise.all([receiver, ...senders].map((bus) => bus.close()));
});

test("a small request waits only behind a large one for its own key", async () => {
  const received = await receivedBy(await busOf("nodes", "n1"), inbox);
  const client = await busOf("shop", "c1");
  for (const one of [
    request(1, "a", 2e6),
    request(2, "a", 1),
    request(3, "b", 1),
    request(4, "a", 1),
    request(5, "c", 1),
  ])
    client.publish(inbox, [one]);
  await eventually(() => expect(received).toHaveLength(5));
  expect(received.map(([id]) => id)).toEqual([3, 5, 1, 2, 4]);
});

test("a held request for a node that is not there is given up without any timer", async () => {
  const client = await busOf("shop", "c1");
  const reasons: string[] = [];
  client.listen({ withheld: (_channel, _message, why) => reasons.push(why) });
  client.publish(inbox, [request(1, "a", 3e6)]);
  await eventually(() => expect(reasons).toEqual(["absent"]));
});

test("the sender learns of a request that has found no room in time, which then never arrives", async () => {
  const link = await slowLink();
  const received = await receivedBy(await busOf("nodes", "n1", link.url), inbox);
  const clock = new ManualClock();
  const client = await busOf("shop", "c1", nats.url, clock);
  const reasons: string[] = [];
  client.listen({ withheld: (_channel, _message, why) => reasons.push(why) });
  await link.pausedFor(async () => {
    client.publish(inbox, [request(1, "a", 2e6)]);
    clock.fireAfter(4000);
    await eventually(() => expect(reasons).toEqual(["late"]));
  });
  client.publish(inbox, [request(2, "a", 2e6)]);
  await eventually(() => expect(received).toEqual([[2, 2e6]]));
});

test("a node admits no client while its own large messages wait for another node", async () => {
  const link = await slowLink();
  const replica: Channel = { kind: "client", node: "n1" };
  const passedOn = await receivedBy(await busOf("nodes", "n1", link.url), replica);
  const coordinator = await busOf("nodes", "n2");
  const channel: Channel = { kind: "client", node: "n2" };
  const received = await receivedBy(coordinator, channel);
  const client = await busOf("shop", "c1");
  await link.pausedFor(async () => {
    for (let id = 0; id < 5; id += 1) coordinator.publish(replica, [request(id, `k${id}`, 8e6)]);
    client.publish(channel, [request(1, "a", 1e6)]);
    // These round trips follow the request for room, its answer, and the message if that was admitted.
    for (const bus of [client, coordinator, coordinator, client, client, coordinator]) await bus.flush();
    expect(received).toEqual([]);
  });
  await eventually(() => expect([passedOn.length, received]).toEqual([5, [[1, 1e6]]]));
});

test("malformed requests for room are ignored, and a client cannot have the answer sent to a node", async () => {
  const received = await receivedBy(await busOf("nodes", "n1"), inbox);
  const stranger = await connectRaw({ servers: nats.url, user: "shop", pass: "p" });
  onTestFinished(() => stranger.close());
  const forged = ["x", "y", "z"].map((sender) => JSON.stringify(["ask", 1, 8e6, sender, "b", "node", "n2"]));
  for (const text of ["", "{", "7", '["ask",1]', '["ask",1,-1,"x","b","connection","a.b"]', ...forged])
    stranger.publish("quorate.c.client.n1~room.shop", text);
  await stranger.flush();
  (await busOf("shop", "c1")).publish(inbox, [request(1, "a", 8e6)]);
  await eventually(() => expect(received).toEqual([[1, 8e6]]));
});

test("16 clients put 8 MB at once, and one client gets all of it at once", async () => {
  const target = (user: string) => ({ cluster: "c", servers: nats.url, nats: { user, pass: "p" } });
  const node = await startNode({
    ...target("nodes"),
    name: "n1",
    members: ["n1"],
    dataDir: join(directory, "n1"),
    settings: { ...settings, maxValueBytes: largestValueBytes },
    logLevel: "silent",
  });
  onTestFinished(() => node.stop());
  const open = async (user: string) => {
    const client = await connect({ ...target(user), timeoutMs: 300_000 });
    onTestFinished(() => client.close());
    return client;
  };
  await (await open("nodes")).admin.ensureEnsemble("e", { members: ["n1"] });
  const clients = await Promise.all(Array.from({ length: 16 }, () => open("shop")));
  await Promise.all(clients.map((client, at) => client.ensemble("e").put(`k${at}`, Buffer.alloc(8e6, at))));
  const reader = (await open("shop")).ensemble<Uint8Array>("e");
  const entries = await Promise.all(clients.map((_, at) => reader.get(`k${at}`)));
  expect(entries.map((entry, at) => Buffer.alloc(8e6, at).equals(entry?.value ?? Buffer.alloc(0)))).not.toContain(
    false,
  );
  expect(logged.filter((line) => /Slow Consumer|Violation/.test(line))).toEqual([]);
});
