/** A keyspace spreads its load evenly over a growing cluster, and a put costs the same number of messages in each. */
import { expect, it } from "vitest";
import { sized } from "#test/support/short-run";
import { KeyspaceCluster } from "./cluster.ts";

const callers = 64;
const value = "v".repeat(128);
/** The messages that a put causes. Heartbeats and gossip depend on the time and the nodes, and are reported apart. */
const putTypes = ["request", "put", "reply", "response"];
const settings = { gossipMs: 1000, replaceAfterMs: 600_000, changeTimeoutMs: 10_000 };

/** Returns the largest of the nodes' amounts, as a multiple of their mean. */
function busiest(amounts: readonly number[]): number {
  return Math.round((100 * Math.max(...amounts) * amounts.length) / amounts.reduce((sum, one) => sum + one, 0)) / 100;
}

async function measure(nodes: number, shards: number) {
  const names = Array.from({ length: nodes }, (_, at) => `n${at + 1}`);
  const cluster = await KeyspaceCluster.of(shards, 3, names, { settings });
  await cluster.clock.advance(6 * settings.gossipMs);
  await cluster.settled();
  const putAll = async (prefix: string, count: number): Promise<void> => {
    let next = 0;
    const call = async (): Promise<void> => {
      while (next < count) await cluster.store.put(`${prefix}/${(next += 1)}`, value);
    };
    await cluster.result(Promise.all(Array.from({ length: callers }, call)));
  };
  await putAll("warm", 8 * shards);
  const [led, followed] = [new Map<string, number>(), new Map<string, number>()];
  const byType = new Map<string, number>();
  cluster.loses = (channel, batch) => {
    for (const { type } of batch.messages) byType.set(type, (byType.get(type) ?? 0) + 1);
    const counts = channel.kind === "client" ? led : followed;
    const puts = batch.messages.filter(({ type }) => type === "request" || type === "put").length;
    if ("node" in channel) counts.set(channel.node, (counts.get(channel.node) ?? 0) + puts);
    return false;
  };
  const puts = 200 * nodes + 1000;
  await putAll("key", puts);
  cluster.loses = () => false;
  await cluster.clock.advance(2000);
  const peers = Object.entries((await cluster.status()).ensembles).flatMap(([name, one]) =>
    name === "root" ? [] : one.peers,
  );
  const bytesOn = (node: string): number =>
    peers.reduce((sum, peer) => sum + (peer.node === node ? (peer.size?.bytes ?? Number.NaN) : 0), 0);
  const perPut = (types: readonly string[]): number =>
    Math.round((100 * types.reduce((sum, type) => sum + (byType.get(type) ?? 0), 0)) / puts) / 100;
  const others = [...byType.keys()].filter((type) => !putTypes.includes(type));
  return {
    ...{ nodes, shards, puts },
    writes: busiest(names.map((node) => (led.get(node) ?? 0) + (followed.get(node) ?? 0))),
    bytes: busiest(names.map(bytesOn)),
    led: busiest(names.map((node) => led.get(node) ?? 0)),
    messagesPerPut: perPut(putTypes),
    others: others.map((type) => `${type} ${perPut([type])}`).join(", "),
  };
}

it("the busiest node has at most 1.3 times its share of writes and bytes, and messages for a put do not grow", async () => {
  const results = [];
  for (const nodes of sized([3, 12], [3, 12, 48])) results.push(await measure(nodes, Math.min(256, 8 * nodes)));
  console.table(results);
  for (const { writes, bytes, messagesPerPut } of results) {
    expect(Math.max(writes, bytes)).toBeLessThanOrEqual(1.3);
    // A put takes a request, two copies, their two replies and a response.
    expect(messagesPerPut).toBeGreaterThanOrEqual(6);
    expect(messagesPerPut).toBeLessThanOrEqual(1.05 * (results[0]?.messagesPerPut ?? 0));
  }
});
