/** Objects of earlier epochs, on whole nodes. Source: PROTOCOL R17, R18; docs/decisions/0017. */
import { expect, it } from "vitest";
import { clientOf, codeOf, ended } from "../locks/clients.ts";
import { formed } from "../manager/formed.ts";

async function withData() {
  const members = ["n1", "n2", "n3"];
  const cluster = await formed(members);
  await cluster.clock.advance(3000);
  await ended(cluster, cluster.member("n1").node.createEnsemble("demo", { members }));
  const { client, store } = clientOf(cluster, "a");
  await ended(cluster, Promise.all([store.put("a", 1), store.put("b", 2)]));
  const leader = async (): Promise<string> => (await ended(cluster, client.leader("demo"))) ?? "";
  const writes = async (read: Promise<unknown>): Promise<boolean> => {
    const before = cluster.counts.get("put");
    await ended(cluster, read);
    return cluster.counts.get("put") !== before;
  };
  return { cluster, client, store, leader, writes };
}

it("are read without a write while all members are there, but for a read repair", async () => {
  const { cluster, client, store, leader, writes } = await withData();
  await ended(cluster, client.admin.stepDown("demo"));
  await cluster.clock.advance(4000);
  expect([await writes(store.get("a")), await writes(store.list().toArray())]).toEqual([false, false]);
  expect(await writes(store.get("b", { readRepair: true }))).toBe(true);
  cluster.kill(await leader());
  await cluster.clock.advance(4000);
  expect(await writes(store.get("a"))).toBe(true);
});

it("replace a write that only the leader before had", async () => {
  const { cluster, store, leader } = await withData();
  const old = await leader();
  const versionAtOld = (): string => {
    const read = cluster.member(old).storage.read("demo", "a");
    return read.kind === "found" ? read.object.version : "";
  };
  const acknowledged = versionAtOld();
  cluster.loses = ({ kind }, { sender }) => kind === "peer" && sender === old;
  expect(await codeOf(cluster, store.put("a", "never acknowledged"))).toBe("UNKNOWN_OUTCOME");
  await cluster.clock.advance(2000);
  expect(versionAtOld()).not.toBe(acknowledged);
  cluster.loses = () => false;
  await cluster.until(() => versionAtOld() === acknowledged);
});

it("keep a second `create` from being applied: the error names call, key and ensemble", async () => {
  const { cluster, client, store } = await withData();
  await ended(cluster, client.admin.stepDown("demo"));
  await cluster.clock.advance(4000);
  await expect(ended(cluster, store.create("a", 3))).rejects.toThrow('create "a" in ensemble demo: the key exists');
});
