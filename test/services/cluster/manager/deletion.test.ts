// @module-tag slow
/** Decision 0031: deleted ensembles and removed members leave no data, and a name can be used again. */
import { beforeAll, describe, expect, it } from "vitest";
import { storedKnowledge } from "#protocol/cluster/obsolete-copy";
import type { Lock } from "#services/types/public-types";
import { compareVersions } from "#protocol/operations/watch";
import { loadLocks } from "#services/features/locks/client/calls";
import { storedRows } from "#simulation/stored-rows";
import { churned } from "#test/support/churn";
import { TestCluster } from "../../node/cluster.ts";
import { loseRecord } from "../../node/lose-record.ts";
import { endOf, formed } from "./formed.ts";

beforeAll(loadLocks);

const three = ["n1", "n2", "n3"];

async function withData(members = three, nodes = three, keys = 3) {
  const cluster = await formed(nodes);
  const client = cluster.client();
  await cluster.result(client.admin.createEnsemble("e", { members }));
  const store = client.ensemble("e");
  await cluster.result(Promise.all(Array.from({ length: keys }, (_, at) => store.put(`k${at}`, "old"))));
  await cluster.until(() => members.every((node) => keysOn(cluster, node) === keys));
  const reuse = async (next = members) => {
    await cluster.result(client.admin.deleteEnsemble("e"));
    await cluster.result(client.admin.createEnsemble("e", { members: next, reuseName: true }));
  };
  return { cluster, client, store, reuse };
}

/** The number of the ensemble's objects on a node, or NaN while its store is opening. */
function keysOn(cluster: TestCluster, node: string, id = "e"): number {
  const size = cluster.member(node).storage.size(id);
  return size === undefined ? Number.NaN : size.keys + size.tombstones;
}
const labelsOn = (cluster: TestCluster, node: string) =>
  cluster
    .member(node)
    .storage.labels()
    .filter((label) => !label.startsWith("root/"));
const recordOn = (cluster: TestCluster, node: string, id = "e") => cluster.member(node).storage.record(`${id}/${node}`);

describe("a deleted ensemble", () => {
  it("leaves no object, tree or record, also on a node that was down", async () => {
    const { cluster, client } = await withData();
    cluster.kill("n3");
    await cluster.result(client.admin.deleteEnsemble("e"));
    cluster.start(["n3"]);
    await cluster.clock.advance(50);
    await cluster.until(() => three.every((node) => labelsOn(cluster, node).length === 0));
    const isLeftOn = (node: string): boolean => {
      const { files, records } = cluster.disks.get(node)!;
      return storedRows(records).has("e") || [...files.values()].some(({ content }) => content.includes("k2"));
    };
    await cluster.until(() => !three.some(isLeftOn));
    expect(three.map((node) => keysOn(cluster, node))).toEqual([0, 0, 0]);
  });

  it("is removed in steps, and a crash between them delays only the rest", async () => {
    const { cluster, client } = await withData(["n3"], three, 1200);
    const deleted = client.admin.deleteEnsemble("e");
    while (keysOn(cluster, "n3") === 1200) await cluster.clock.advance(1);
    expect(keysOn(cluster, "n3")).toBeGreaterThan(0);
    cluster.kill("n3");
    await cluster.result(deleted);
    cluster.start(["n3"]);
    await cluster.until(() => keysOn(cluster, "n3") === 0 && labelsOn(cluster, "n3").length === 0);
  });

  it("is removed although one of its objects is damaged", async () => {
    const { cluster, client } = await withData(["n3"]);
    await loseRecord(cluster, "n3", "e", "k1");
    await cluster.result(client.admin.deleteEnsemble("e"));
    await cluster.until(() => keysOn(cluster, "n3") === 0 && labelsOn(cluster, "n3").length === 0);
  });
});

describe("a removed member", () => {
  it.each(["running", "down"])("loses its copy and its trust, but keeps its promise (%s)", async (how) => {
    const { cluster, client, store } = await withData();
    const { promised } = recordOn(cluster, "n3")!;
    if (how === "down") cluster.kill("n3");
    await cluster.result(store.put("k0", "old"));
    await cluster.result(client.admin.updateMembers("e", [{ remove: "n3" }]));
    if (how === "down") cluster.start(["n3"]);
    await cluster.until(() => keysOn(cluster, "n3") === 0);
    expect(recordOn(cluster, "n3")?.trusted).toBe(false);
    expect(recordOn(cluster, "n3")?.promised.epoch).toBeGreaterThanOrEqual(promised.epoch);

    await cluster.result(client.admin.updateMembers("e", [{ add: "n3" }]));
    await cluster.until(() => keysOn(cluster, "n3") === 3 && recordOn(cluster, "n3")?.trusted === true);
  });

  it("loses its copy in an ensemble of the nodes' options", async () => {
    const cluster = new TestCluster(three);
    cluster.start();
    await cluster.put();
    const leader = await cluster.serving();
    const removed = three.find((node) => node !== leader.name)!;
    await cluster.until(() => keysOn(cluster, removed, "demo") === 1);
    await cluster.changeMembers(leader, [{ op: "remove", peer: removed }]);
    await cluster.until(() => keysOn(cluster, removed, "demo") === 0);
  });

  it("keeps its copy if a recovery has left it out", async () => {
    const { cluster, client } = await withData(["n1", "n4", "n5"], [...three, "n4", "n5"]);
    for (const node of ["n4", "n5"]) cluster.kill(node);
    await cluster.until(() => cluster.leader("e") === undefined);
    await cluster.result(client.admin.recover("e", "n1"));
    cluster.start(["n4"]);
    await cluster.clock.advance(6000);
    expect([cluster.states("e")["n4"], keysOn(cluster, "n4")]).toEqual(["none", 3]);
  });
});

describe("a reused name", () => {
  it("needs reuseName, and starts empty with higher versions and fencing tokens", async () => {
    const { cluster, client, store } = await withData();
    const lockAndPut = async ({ fencingToken }: Lock) => ({ fencingToken, ...(await store.put("v", 1)) });
    const before = await cluster.result(store.lock("l", lockAndPut));
    await cluster.result(client.admin.deleteEnsemble("e"));
    expect(await endOf(cluster, () => client.admin.createEnsemble("e", { members: three }))).toBe("ENSEMBLE_EXISTS");
    await cluster.result(client.admin.createEnsemble("e", { members: three, reuseName: true }));
    expect(await cluster.result(store.get("k0"))).toBeUndefined();
    const after = await cluster.result(store.lock("l", lockAndPut));
    expect(after.fencingToken).toBeGreaterThan(before.fencingToken);
    expect(compareVersions(after.version, before.version)).toBeGreaterThan(0);
    const again = () => client.admin.createEnsemble("e", { members: three, reuseName: true });
    expect(await endOf(cluster, again)).toBe("ENSEMBLE_EXISTS");
  });

  it.each([[three], [["n3"]]])("shows no data of a node that was down (old members %j)", async (members) => {
    const { cluster, store, reuse } = await withData(members);
    cluster.kill("n3");
    await reuse(three);
    await cluster.result(store.put("new", 1));
    cluster.start(["n3"]);
    for (let tries = 0; tries < 20; tries += 1) {
      expect(await cluster.result(cluster.client().ensemble("e").get("k0"))).toBeUndefined();
      await cluster.clock.advance(50);
    }
    await cluster.until(() => keysOn(cluster, "n3") === 0 && cluster.member("n3").node.isTrusted("e"));
    await cluster.clock.advance(1000);
    expect(labelsOn(cluster, "n3")).toEqual([expect.stringMatching(/^e\.\d+\/n3$/)]);
  });

  it("ends the locks of the old ensemble, and empties its mirrors", async () => {
    const { cluster, reuse } = await withData();
    const store = cluster.client("holder").ensemble("e");
    const lock = await cluster.result(store.acquire("l"));
    const mirror = await cluster.result(store.mirror({ prefix: "k" }));
    // The holder never sees the time in which the name has no ensemble.
    cluster.loses = (_, { sender }) => sender === "holder";
    await reuse();
    cluster.loses = () => false;
    await cluster.until(() => lock.signal.aborted && mirror.size === 0);
  });

  it("is safe from a delayed request to delete the old ensemble", async () => {
    const { cluster, client, reuse } = await withData();
    cluster.meddle = (_, __, { messages }) =>
      messages.some((one) => one.type === "admin" && one.command === "deleteEnsemble") ? [0, 3000] : [0];
    await reuse();
    await cluster.clock.advance(4000);
    expect(await cluster.result(client.ensembles())).toEqual(["e"]);
  });

  it("shows no data of a node that was down until the name was forgotten", async () => {
    const { cluster, client, store } = await withData(["n3"]);
    await cluster.result(client.admin.createEnsemble("kept", { members: ["n3"] }));
    await cluster.result(client.ensemble("kept").put("k", 1));
    cluster.kill("n3");
    await cluster.result(client.admin.deleteEnsemble("e"));
    // Gossip delivers the result of a thousand further deletions, which would take long as calls.
    const known = storedKnowledge(cluster.member("n1").storage.manager()).state!;
    const later = churned(known, 1000);
    cluster.network
      .bus("n2", cluster.member("n2").boot, "nodes")
      .publish({ kind: "peer", node: "n1" }, [
        { type: "gossip", node: "n2", cluster: later.id, summary: "", digest: null, news: later },
      ]);
    await cluster.clock.advance(3000);

    await cluster.result(client.admin.createEnsemble("e", { members: ["n1", "n2", "n3"] }));
    cluster.start(["n3"]);
    expect(await cluster.result(store.get("k0"))).toBeUndefined();
    await cluster.until(() => keysOn(cluster, "n3") === 0 && cluster.member("n3").node.isTrusted("e"));
    expect(await cluster.result(client.ensemble("kept").get("k"))).toMatchObject({ value: 1 });
    await cluster.until(() => !labelsOn(cluster, "n3").includes("e/n3"));
  });
});

it("a deletion names the members that have not confirmed it", async () => {
  const { cluster } = await withData();
  const warnings: string[] = [];
  const { admin } = cluster.client("ops", { warnings: { write: (_, text) => void warnings.push(text) } });
  await cluster.result(admin.createEnsemble("f", { members: three }));
  await cluster.result(admin.ensureKeyspace("k", { shards: 2 }));
  await cluster.result(admin.deleteEnsemble("f"));
  expect(warnings).toEqual([]);
  cluster.kill("n3");
  await cluster.serving("root");
  await cluster.result(admin.deleteEnsemble("e"));
  await cluster.result(admin.deleteKeyspace("k"));
  expect(warnings).toEqual(["e", "k"].map((name) => expect.stringContaining(`of ${name} is not confirmed by n3.`)));
});
