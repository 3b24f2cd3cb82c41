// @module-tag slow
/** Reaping within an epoch, on whole nodes. Source: PROTOCOL R1, R10, R23; docs/internals/decisions/0029. */
import { expect, it } from "vitest";
import type { Batch, Channel } from "#protocol/ports";
import { clientOf, ended } from "../features/locks/clients.ts";
import { formed } from "../cluster/manager/formed.ts";

const members = ["n1", "n2", "n3"];
const putOf = ({ messages }: Batch, key: string) =>
  messages.flatMap((message) => (message.type === "put" && message.object.key === key ? message.object : []))[0];
const isFor = (channel: Channel, node: string) => channel.kind === "peer" && channel.node === node;

async function running() {
  const cluster = await formed(members);
  await cluster.clock.advance(3000);
  await ended(cluster, cluster.member("n1").node.createEnsemble("demo", { members }));
  const { client, store } = clientOf(cluster, "a");
  await ended(cluster, store.put("first", 0));
  await cluster.clock.advance(1000);
  const leader = (await cluster.serving()).name;
  const [follower = "", other = ""] = members.filter((name) => name !== leader);
  const holders = (key: string) =>
    members.filter((name) => cluster.member(name).storage.read("demo", key).kind !== "absent");
  const epoch = () =>
    cluster
      .leader()
      ?.node.status()
      .peers.find(({ ensemble }) => ensemble === "demo")?.epoch;
  return { cluster, client, store, leader, follower, other, holders, epoch };
}

it("removes deleted and expired keys while the leader stays, and then writes nothing more", async () => {
  const { cluster, store, holders, epoch } = await running();
  const before = epoch();
  const keys = Array.from({ length: 300 }, (_, n) => `k${n}`);
  await ended(cluster, Promise.all(keys.map((key) => store.delete(key))));
  await ended(cluster, store.put("short", 1, { ttlMs: 100 }));
  await cluster.clock.advance(3000);
  expect([...keys, "short"].flatMap(holders)).toEqual([]);
  expect(epoch()).toBe(before);
  const sent = () => ["put", "reapCheck"].map((type) => cluster.counts.get(type));
  const idle = sent();
  await cluster.clock.advance(5000);
  expect(sent()).toEqual(idle);
});

it.each([false, true])("refuses a late frame with the old value (the follower has restarted: %s)", async (restarts) => {
  const { cluster, store, follower, holders, epoch } = await running();
  const before = epoch();
  cluster.meddle = (_, channel, batch) => (isFor(channel, follower) && putOf(batch, "k")?.value ? [0, 5000] : [0]);
  await ended(cluster, store.put("k", "old"));
  await ended(cluster, store.delete("k"));
  await cluster.until(() => holders("k").length === 0, 2000);
  if (restarts) {
    cluster.kill(follower);
    cluster.start([follower]);
  }
  await cluster.clock.advance(6000);
  expect([holders("k"), epoch()]).toEqual([[], before]);
});

it("admits the resend of a write that is older than a deletion (R1)", async () => {
  const { cluster, store, holders } = await running();
  cluster.loses = (_, batch) => putOf(batch, "slow") !== undefined;
  const slow = store.put("slow", 1, { timeoutMs: 10_000 });
  await cluster.clock.advance(30);
  await ended(cluster, store.delete("k"));
  await cluster.clock.advance(1500);
  expect(holders("k")).toEqual(members);
  cluster.loses = () => false;
  expect(await ended(cluster, slow)).toMatchObject({ value: 1 });
  await cluster.until(() => holders("k").length === 0);
});

it("repairs a replica that lacks a key below the floor", async () => {
  const { cluster, store, follower, holders } = await running();
  cluster.loses = (channel, batch) => isFor(channel, follower) && putOf(batch, "missed") !== undefined;
  await ended(cluster, store.put("missed", 1));
  await ended(cluster, store.delete("k"));
  await cluster.until(() => holders("k").length === 0);
  cluster.loses = () => false;
  expect(holders("missed")).toHaveLength(2);
  await ended(cluster, store.get("missed", { readRepair: true }));
  await cluster.clock.advance(100);
  expect(holders("missed")).toEqual(members);
});

it("keeps tombstones while a member is down, without writing a floor again and again", async () => {
  const { cluster, store, follower, holders } = await running();
  cluster.kill(follower);
  await ended(cluster, store.delete("k"));
  await cluster.clock.advance(2000);
  const puts = cluster.counts.get("put");
  await cluster.clock.advance(10_000);
  expect(cluster.counts.get("put")).toBe(puts);
  cluster.start([follower]);
  await cluster.clock.advance(10);
  expect(holders("k")).toHaveLength(2);
  await cluster.until(() => holders("k").length === 0);
});

it("keeps the tombstone of a key that the commit record names", async () => {
  const { cluster, client, store, holders } = await running();
  await ended(cluster, store.atomic().put("a", 1).put("b", 1).commit());
  await ended(cluster, store.delete("a"));
  await cluster.clock.advance(3000);
  await ended(cluster, client.admin.stepDown("demo"));
  expect(await ended(cluster, store.get("a"))).toBeUndefined();

  await ended(cluster, store.atomic().put("c", 1).commit());
  await ended(cluster, store.delete("c"));
  await cluster.clock.advance(3000);
  expect(holders("c")).toEqual(members);
  await ended(cluster, store.atomic().put("d", 1).commit());
  await ended(cluster, store.delete("b"));
  await cluster.until(() => ["a", "b", "c"].flatMap(holders).length === 0);
});
