/** Attacks that need only the messages of a normal client: they must fail on any NATS server. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect as connectNats } from "@nats-io/transport-node";
import { afterAll, beforeAll, expect, it } from "vitest";
import { locate } from "#protocol/messages";
import { connect, type QuorateClient, type QuorateNode, startNode } from "#api/quorate";
import { decodeState, encodeState } from "#services/cluster/manager/state-codec";
import { encodeModification } from "#services/consensus/leader/modifiers";
import { eventually } from "#test/support/cluster";
import { startTestNats, type TestNats } from "#test/support/nats-server";
import { encodeFrame, splitMessages } from "#transport/codec";
import { RawClient } from "./raw-client.ts";

let nats: TestNats;
let directory: string;
let node: QuorateNode;
let client: QuorateClient;
const open: { close(): Promise<unknown> }[] = [];

beforeAll(async () => {
  nats = await startTestNats();
  directory = await mkdtemp(join(tmpdir(), "quorate-access-"));
  const options = { cluster: "demo", servers: nats.url };
  node = await startNode({ ...options, name: "n1", members: ["n1"], dataDir: directory, backend: "memory" });
  await node.whenJoined();
  await node.ready("root");
  await node.createEnsemble("accounts", { members: ["n1"] });
  await node.ready("accounts");
  client = await connect(options);
});
afterAll(async () => {
  await Promise.all(open.map((one) => one.close()));
  await client.close();
  await node.stop();
  await nats.stop();
  await rm(directory, { recursive: true, force: true });
});

async function attacker(name = "attacker"): Promise<RawClient> {
  const raw = await RawClient.connect({ servers: nats.url, cluster: "demo", name });
  open.push(raw.bus);
  return raw;
}

it("attack 1: a client that calls itself as a node cannot make that node accept a forged cluster state", async () => {
  const raw = await attacker("n1");
  const { value } = await raw.ask("root", { key: "cluster" });
  const state = decodeState(value as Uint8Array);
  const vsn = { epoch: 1000, seq: 1 };
  const ensembles = state.ensembles.map((one) => (one.name === "accounts" ? { ...one, vsn, deleted: true } : one));
  const forged = encodeState({ ...state, ensembles });
  expect((await raw.ask("accounts", { op: "put", key: "forged", value: forged })).code).toBe("ok");
  // The node asks the root ensemble at each interval of gossip. The attacker has answers ready for all numbers that it may use.
  const one = await raw.request("accounts", { key: "forged" });
  const until = performance.now() + 3000;
  while (performance.now() < until) {
    raw.send("n1", ...Array.from({ length: 60 }, (_, id) => ({ ...one, id: id + 1 })));
    await new Promise((resolve) => setTimeout(resolve, 2));
  }
  expect(node.status().membership.ensembles).toContain("accounts");
  expect((await client.ensemble("accounts").put("k", 1)).value).toBe(1);
}, 600_000);

it("attack 3: 30,000 tiny frames, each of another client, keep nobody from writing", async () => {
  // Who writes now and then stays known.
  for (const value of [0, 1]) await client.ensemble("accounts").put("k", value);
  const raw = await attacker();
  const one = await raw.request("nowhere", { op: "put", value: new Uint8Array() });
  const stranger = await connectNats({ servers: nats.url });
  open.push(stranger);
  const [messages] = splitMessages([one], 4096);
  for (let n = 1; n <= 30_000; n += 1) {
    const header = { cluster: "", sender: "s", boot: "b", frame: 1, connection: `c${n}` };
    stranger.publish("quorate.demo.client.n1.any", encodeFrame(header, messages ?? []));
  }
  await stranger.flush();
  // The node works in this thread, too.
  const fresh = await eventually("a new client connects", () =>
    connect({ cluster: "demo", servers: nats.url, timeoutMs: 20_000 }).catch(() => undefined),
  );
  open.push(fresh);
  expect((await fresh.ensemble("accounts").put("k", 2)).value).toBe(2);
  expect((await client.ensemble("accounts").put("k", 3)).value).toBe(3);
}, 600_000);

it("attack 4: the modifier of the cluster state cannot be called", async () => {
  const raw = await attacker();
  const value = encodeModification({ name: "root", argument: new Uint8Array(8), initial: new Uint8Array(8) });
  expect(await raw.ask("accounts", { op: "modify", value })).toMatchObject({
    code: "INVALID_ARGUMENT",
    message: expect.stringContaining("no modifier root") as string,
  });
  expect((await raw.ask("root", { op: "modify", key: "cluster", value })).code).toBe("INVALID_ARGUMENT");
});

it("attack 4: a few messages with 15,000 questions who leads are not all answered, and a client goes on", async () => {
  const raw = await attacker();
  let answers = 0;
  raw.bus.subscribe({ kind: "reply", id: raw.bus.address }, ({ messages }) => {
    for (const { type } of messages) if (type === "located") answers += 1;
  });
  const questions = Array.from({ length: 15_000 }, (_, id) => locate(id + 1, null));
  raw.bus.publish({ kind: "discover" }, questions);
  await raw.bus.flush();
  const fresh = await connect({ cluster: "demo", servers: nats.url, timeoutMs: 20_000 });
  open.push(fresh);
  expect((await fresh.ensemble("accounts").put("k", 4)).value).toBe(4);
  await raw.locate();
  expect(answers).toBeGreaterThan(0);
  expect(answers).toBeLessThan(7500);
}, 600_000);
