/** Who leaves a NATS server that has lost its routes, and who stays (docs/operations/NATS.md). Each of three servers has one node. */
import { connect as connectNats } from "@nats-io/transport-node";
import { afterAll, afterEach, beforeAll, expect, it, vi } from "vitest";
import { startGateway } from "#api/gateway";
import { connect, type QuorateNode, startNode } from "#api/quorate";
import { type RoutedNats, startRoutedNats } from "#test/support/nats-routes";

const cluster = "shop";
const members = ["n1", "n2", "n3"];
const patient = { timeoutMs: 60_000 };
const open: (() => Promise<unknown>)[] = [];
/** The processes that have left their server. */
const moved = new Set<string>();
let nats: RoutedNats;
let nodes: QuorateNode[];

/** The options of a process that lists these servers, and begins at the first. */
function at(name: string, listed: number[]) {
  const log = (_: string, message: string): void => void (message.includes("reaches more nodes") && moved.add(name));
  return { cluster, servers: listed.map((one) => nats.urls[one] as string), nats: { noRandomize: true }, log };
}

async function clientAt(name: string, listed: number[]) {
  const client = await connect(at(name, listed));
  open.push(() => client.close());
  return client;
}

async function callerAt(server: number) {
  const connection = await connectNats({ servers: nats.urls[server], inboxPrefix: "quorate.shop.inbox.any" });
  open.push(() => connection.close());
  return connection;
}

/** Resolves when the members of `orders` follow one of these nodes. */
async function leadFrom(...names: string[]): Promise<void> {
  const client = await clientAt("operator", [1]);
  const lead = async (): Promise<void> => {
    const leader = await client.leader("orders");
    if (leader !== null && !names.includes(leader)) await client.admin.stepDown("orders", { to: names[0] });
    expect(names).toContain(leader);
  };
  await vi.waitFor(lead, { timeout: 600_000, interval: 100 });
}

beforeAll(async () => {
  nats = await startRoutedNats(3);
  const start = (name: string, own: number) =>
    startNode({ ...at(name, [own, (own + 1) % 3]), name, members, dataDir: name, backend: "memory" });
  nodes = await Promise.all(members.map(start));
  await Promise.all(nodes.map((node) => node.whenJoined(patient)));
  await nodes[0]?.ensureEnsemble("orders", { members }, patient);
  await nodes[0]?.ensureEnsemble("local", { members: ["n1"] }, patient);
});
afterEach(async () => {
  await nats.mend();
  for (const close of open.splice(0).toReversed()) await close();
  await vi.waitUntil(() => nodes.every((node) => node.status().problems.length === 0), { timeout: 600_000 });
  moved.clear();
});
afterAll(async () => {
  await Promise.all(nodes.map((node) => node.stop()));
  await nats.close();
});

it("a client that is not served moves and keeps its lock, while nodes and served clients stay", async () => {
  await leadFrom("n1");
  const orders = (await clientAt("stranded", [0, 1, 2])).ensemble("orders");
  const lock = await orders.acquire("report", { session: await orders.session({ ttlMs: 60_000 }), ...patient });
  const served = await clientAt("served", [0, 1, 2]);
  const local = served.ensemble("local");
  const localLock = await local.acquire("report", patient);
  const healthy = (await clientAt("healthy", [1, 0, 2])).ensemble("orders");
  await nats.cut(0);
  await leadFrom("n2", "n3");

  await orders.put("key", 1, { guard: lock, ...patient });
  await healthy.put("key", 2, patient);
  await expect(served.ensemble("orders").get("key")).rejects.toMatchObject({ code: "UNAVAILABLE" });
  await served.status();
  await local.put("key", 3, { guard: localLock, ...patient });
  expect([...moved]).toEqual(["stranded"]);
});

it("a command that begins behind the cut gets the majority's answer", async () => {
  await nats.cut(0);
  await leadFrom("n2", "n3");
  // Each try is the first call of a new client. A stalled machine can make the nodes miss one census.
  const firstStatus = async (): Promise<void> => {
    const { ensembles } = await (await clientAt("status", [0, 1])).status(patient);
    expect(["n2", "n3"]).toContain(ensembles["orders"]?.leader);
  };
  await vi.waitFor(firstStatus, { timeout: 120_000 });
  await (await clientAt("create", [0, 2])).admin.ensureEnsemble("new", { members: ["n2"] }, patient);
  expect([...moved]).toEqual(["status", "create"]);
});

it("a client that reaches a majority, but not the leader, moves to the server that reaches all", async () => {
  await nodes[0]?.ensureEnsemble("far", { members: ["n2"] }, patient);
  await nats.cut(0, 1);
  await (await clientAt("client", [0, 1, 2])).ensemble("far").put("key", 1, patient);
  expect([...moved]).toEqual(["client"]);
});

it("a gateway answers its callers on both sides of the cut", async () => {
  const gateway = await startGateway(at("gateway", [0, 1, 2]));
  open.push(() => gateway.stop());
  const callers = [await callerAt(1), await callerAt(0)];
  await nats.cut(0);
  for (const caller of callers) {
    const body = JSON.stringify({ ensemble: "orders", key: "key", value: 1 });
    const put = async () =>
      expect((await caller.request("quorate.shop.api.any.put", body, { timeout: 10_000 })).json()).toHaveProperty(
        "version",
      );
    await vi.waitFor(put, { timeout: 120_000, interval: 100 });
  }
});

it("a single URL and a shared connection stay, and their errors name the lost route", async () => {
  const shared = await connect({ cluster, connection: await callerAt(0) });
  open.push(() => shared.close());
  const single = await clientAt("single", [0]);
  await nats.cut(0);
  await leadFrom("n2", "n3");
  const late = await clientAt("late", [0]);
  const failureOf = (client: typeof single) => client.ensemble("orders").put("key", 1).then(String, String);
  const [ofShared, ofSingle, ofLate] = await Promise.all([shared, single, late].map(failureOf));
  const [own, other] = nats.urls.map((url) => new URL(url).host);
  for (const failure of [ofShared, ofSingle])
    expect(failure).toMatch(new RegExp(`${own} has lost its route to .*${other}`));
  expect(ofLate).toContain(`${own} has no route to another server`);
  const { problems } = await single.health();
  expect(problems.find(({ kind }) => kind === "node-down")?.message).toContain("has lost its route");
  expect([...moved]).toEqual([]);
});
