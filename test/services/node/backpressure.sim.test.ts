/** Large values are limited by bytes at the client and at the leader, so that heartbeats never wait behind many of them. */
import { expect, it } from "vitest";
import type { Message } from "#protocol/messages";
import { startRing } from "../ring/ring-cluster.ts";
import { peerOf, TestCluster } from "./cluster.ts";

const value = new Uint8Array(500_000);
const mebibyte = 1024 * 1024;

const bytesOf = (message: Message): number =>
  (message.type === "put" ? message.object.value?.length : "value" in message ? message.value?.length : 0) ?? 0;

/** @returns the most bytes that messages of this type have carried within 10 ms; a write to disk takes 20. */
async function largestBurst(cluster: TestCluster, type: string, work: () => Promise<unknown>): Promise<number> {
  const sent: { atMs: number; bytes: number }[] = [];
  cluster.meddle = (_from, _channel, { messages }) => {
    for (const message of messages)
      if (message.type === type) sent.push({ atMs: cluster.clock.now(), bytes: bytesOf(message) });
    return [10];
  };
  await cluster.result(work());
  const since = (fromMs: number) => sent.filter(({ atMs }) => atMs >= fromMs && atMs < fromMs + 10);
  return Math.max(...sent.map(({ atMs }) => since(atMs).reduce((sum, { bytes }) => sum + bytes, 0)));
}

async function begin() {
  const cluster = new TestCluster(["n1", "n2"]);
  cluster.start();
  await cluster.serving();
  cluster.commitMs = 20;
  return cluster;
}

const times = (count: number, call: (n: number) => Promise<unknown>) =>
  Promise.all(Array.from({ length: count }, (_, n) => call(n)));

it("a client sends about 4 MiB of values at a time, and a small call passes them", async () => {
  const cluster = await begin();
  const store = cluster.client().ensemble("demo");
  const ended: string[] = [];
  const put = (key: string, what: unknown) => store.put(key, what).then(() => ended.push(key));
  const work = () => Promise.all([times(40, (n) => put(`k${n}`, value)), put("small", 1), put("k39", "last")]);
  expect(await largestBurst(cluster, "request", work)).toBeLessThan(5 * mebibyte);
  expect(ended.indexOf("small")).toBeLessThan(12);
  expect((await cluster.result(store.get("k39")))?.value).toBe("last");
});

it("a leader replicates about 4 MiB at a time, however many clients write", async () => {
  const cluster = await begin();
  const work = () => times(40, (n) => cluster.client(`c${n}`).ensemble("demo").put(`k${n}`, value));
  expect(await largestBurst(cluster, "put", work)).toBeLessThan(5 * mebibyte);
});

it("writes that wait for the budget are sent to the next leader when theirs steps down", async () => {
  const cluster = await begin();
  const clients = Array.from({ length: 30 }, (_, n) => cluster.client(`c${n}`));
  const puts = Promise.all(clients.map((client, n) => client.ensemble("demo").put(`k${n}`, value)));
  await cluster.clock.advance(5);
  await cluster.result(cluster.client("ops").admin.stepDown("demo"));
  expect(await cluster.result(puts)).toHaveLength(30);
});

it("reads that write their objects again after a change of leader keep to the budget", async () => {
  const cluster = new TestCluster(["n1", "n2", "n3"]);
  cluster.start();
  const store = cluster.client().ensemble("demo");
  await cluster.result(times(30, (n) => store.put(`k${n}`, value)));
  cluster.kill((await cluster.serving()).name);
  await cluster.serving();
  cluster.commitMs = 20;
  const reader = cluster.client("reader").ensemble("demo");
  // Each object is sent to two members, one of which is down.
  expect(await largestBurst(cluster, "put", () => times(30, (n) => reader.get(`k${n}`)))).toBeLessThan(10 * mebibyte);
});

it("a leader keeps its office while replies to it wait behind the requests of clients", async () => {
  const cluster = await begin();
  const leader = await cluster.serving();
  const store = cluster.client().ensemble("demo");
  await cluster.result(times(8, (n) => store.put(`k${n}`, value)));
  const { epoch } = peerOf(leader)!;
  cluster.meddle = (_from, channel) => [channel.kind === "peer" && channel.node === leader.name ? 1000 : 0];
  await cluster.result(times(8, (n) => store.put(`k${n}`, value)));
  expect(peerOf(leader)).toMatchObject({ epoch, serving: true });
});

it("a client sends large values to the ring in parts", async () => {
  const cluster = await startRing(["n1", "n2", "n3"]);
  const ring = cluster.client().ring("bucket");
  expect(await largestBurst(cluster, "ringRequest", () => times(12, (n) => ring.put(`k${n}`, value)))).toBeLessThan(
    2 * mebibyte,
  );
});

it("followers wait for a leader that a burst of small writes keeps silent for a second", async () => {
  const cluster = new TestCluster(["n1", "n2", "n3"]);
  cluster.start();
  const leader = await cluster.serving();
  await cluster.clock.advance(1000);
  const store = cluster.client().ensemble("demo");
  await cluster.result(times(800, (n) => store.put(`k${n}`, n)));
  const resume = cluster.pause(leader);
  await cluster.clock.advance(1000);
  resume();
  expect(Object.values(cluster.states()).toSorted()).toEqual(["following", "following", "leading"]);
});
