/** Two clusters of one name on one bus. Source: docs/internals/decisions/0016-identity.md. */
import { beforeAll, describe, expect, it } from "vitest";
import { newCluster, type ClusterState } from "#protocol/cluster/cluster-state";
import { MemoryVnodeStore } from "#services/ring/store/vnode-memory";
import { splitMs } from "#services/rpc/discovery/cluster-pin";
import type { QuorateClient } from "#services/types/public-types";
import { drawClusterId, isDuplicateCluster } from "#services/cluster/identity/split-cluster";
import { type Member, TestCluster, textOf } from "../../node/cluster.ts";
import { endOf, formed, membership } from "../manager/formed.ts";

const clientOf = (cluster: TestCluster, id: string): QuorateClient => cluster.client(`client-${id}`);

/** A cluster of one node with an ensemble `kv`, which it makes while it hears nobody else. */
async function alone(name: string, seed: number): Promise<TestCluster> {
  const cluster = new TestCluster([name], { ensembles: [], first: [name], seed });
  cluster.start();
  const { node } = cluster.member(name);
  expect(await endOf(cluster, () => node.whenJoined())).toBe("ok");
  expect(await endOf(cluster, () => node.createEnsemble("kv", { members: [name] }))).toBe("ok");
  const client = clientOf(cluster, name);
  expect(await endOf(cluster, () => client.ensemble("kv").put("k", name))).toBe("ok");
  await endOf(cluster, () => node.stop());
  return cluster;
}

describe("two clusters of one name", () => {
  let both: TestCluster;
  let ids: string[];
  let client: QuorateClient;

  async function valueAt(): Promise<unknown> {
    let value: unknown;
    expect(await endOf(both, async () => (value = (await client.ensemble("kv").get("k"))?.value))).toBe("ok");
    return value;
  }

  beforeAll(async () => {
    const [one, two] = [await alone("n1", 1), await alone("n2", 2)];
    both = new TestCluster(["n1", "n2"], { ensembles: [], first: ["n1", "n2"] });
    both.disks.set("n1", one.disks.get("n1") as never);
    both.disks.set("n2", two.disks.get("n2") as never);
    client = clientOf(both, "c1");
    both.start(["n1"]);
    await both.serving("kv");
  });

  it("refuse each other's messages, count them, and log both ids once a minute", async () => {
    expect(await valueAt()).toBe("n1");
    both.start(["n2"]);
    await both.clock.advance(30_000);
    ids = ["n1", "n2"].map((name) => membership(both, name).id as string);
    expect(ids[0]).not.toBe(ids[1]);
    for (const id of ids) expect(id).toMatch(/^[0-9a-z]{13}$/);
    // Each asks all nodes who leads its root ensemble.
    for (const name of ["n1", "n2"]) {
      const { logs, node } = both.member(name);
      expect(node.status().refused).toBeGreaterThan(0);
      const errors = logs.filter((line) => line.startsWith("error"));
      expect(errors).toHaveLength(1);
      for (const id of ids) expect(errors[0]).toContain(id);
      expect(membership(both, name).nodes).toEqual([name]);
    }
  });

  it("are told to a client, which never mixes their answers", async () => {
    // Whatever asks all nodes shows it; what is asked then is refused.
    expect(await endOf(both, () => client.status())).toMatch(/ok|SPLIT_CLUSTER/);
    await both.clock.advance(100);
    const ends = [
      () => client.ensemble("kv").get("k"),
      () => client.ensemble("kv").put("k", "mine"),
      () => client.status(),
      () => client.ring("b").get("k"),
      () => client.admin.createEnsemble("more", { members: ["n1"] }),
    ];
    for (const end of ends) expect(await endOf(both, end)).toBe("SPLIT_CLUSTER");
    await expect(client.ensemble("kv").get("k")).rejects.toThrow(ids[1]);
  });

  it("serve the client again when the other one is gone", async () => {
    await endOf(both, () => both.member("n2").node.stop());
    expect(await endOf(both, () => client.ensemble("kv").get("k"))).toBe("SPLIT_CLUSTER");
    await both.clock.advance(splitMs);
    expect(await valueAt()).toBe("n1");
  });
});

it("a rebuilt cluster stores no ring write of a client of the lost one", async () => {
  const vnodes = (): MemoryVnodeStore => new MemoryVnodeStore({ defer: (write) => cluster.clock.defer(write) });
  const cluster = new TestCluster(["n1"], { ensembles: [], first: ["n1"], vnodes });
  const build = async (name: string) => {
    cluster.kill("n1");
    cluster.disks.delete("n1");
    await cluster.result(cluster.start()[0]!.node.whenJoined());
    const ring = clientOf(cluster, name).ring("bucket", { n: 1 });
    await cluster.result(ring.put(name, 1));
    return ring;
  };
  const [lost, rebuilt] = [await build("lost"), await build("rebuilt")];
  expect(await endOf(cluster, () => lost.put("stray", 1))).not.toBe("ok");
  expect(await cluster.result(rebuilt.get("stray"))).toMatchObject([{ status: "notFound" }]);
});

describe("a node that lost its disk and was started alone", () => {
  const three = ["n1", "n2", "n3"];
  let cluster: TestCluster;
  let first: string | null;

  /** As by the same command line with --enable. */
  async function enable(): Promise<Member> {
    const member = cluster.make("n1");
    void member.node.start();
    await cluster.clock.advance(50);
    expect(await endOf(cluster, () => member.node.enable())).toBe("ok");
    return member;
  }

  it("has logged a warning when it made its cluster", async () => {
    cluster = await formed(three);
    first = membership(cluster, "n1").id;
    const { node, logs } = cluster.member("n1");
    expect(logs.join()).toMatch(/warn: n1 has made a new cluster .* of itself alone/);
    expect(cluster.member("n2").logs.join()).not.toContain("of itself alone");
    expect(await endOf(cluster, () => node.createEnsemble("kv", { members: three }))).toBe("ok");
    await cluster.serving("kv");
    expect((await cluster.put("balance", "2", { ensemble: "kv" })).code).toBe("ok");
    await cluster.clock.advance(2000);
    for (const name of three) cluster.kill(name);
    cluster.disks.delete("n1");
  });

  it("makes a second cluster, and ends when a node of the first one comes", async () => {
    const { node, logs } = await enable();
    expect(membership(cluster, "n1").id).not.toBe(first);
    expect(await endOf(cluster, () => node.createEnsemble("kv", { members: ["n1"] }))).toBe("ok");
    expect((await cluster.put("balance", "1", { ensemble: "kv" })).code).toBe("ok");
    const reason = node.whenRemoved();
    cluster.start(["n2"]);
    expect(await endOf(cluster, () => reason, 1500)).toBe("ok");
    expect(await reason).toMatchObject({ code: "SPLIT_CLUSTER", message: expect.stringContaining(first as string) });
    expect(logs.join()).toContain("error: there are two clusters");
    expect(node.status().peers).toEqual([]);
  });

  it("is refused with that directory, also when all others are down again", async () => {
    cluster.kill("n2");
    const { node } = cluster.make("n1");
    expect(await endOf(cluster, () => node.start())).toBe("SPLIT_CLUSTER");
  });

  it("comes back into the first cluster with an empty directory, and no write is lost", async () => {
    cluster.kill("n1");
    cluster.disks.delete("n1");
    cluster.start(["n2", "n3"]);
    await cluster.serving("kv");
    await enable();
    expect(membership(cluster, "n1")).toMatchObject({ id: first, incarnation: 2, nodes: three });
    expect(textOf(await cluster.request({ ensemble: "kv", key: "balance" }))).toBe("2");
  });
});

describe("which of two clusters is the second", () => {
  const random = { below: () => 7 };
  const day = 86_400_000;
  const idOf = (wallMs: number): string => drawClusterId(random, wallMs);
  const early = idOf(Date.UTC(2026, 1));
  const late = idOf(Date.UTC(2026, 1) + day);

  /** Made by `makers`, then joined by the others. */
  function made(id: string, makers: readonly string[], others: readonly string[] = []): ClusterState {
    const members = [...makers, ...others].map((name) => ({ name, instance: `${name}of${id}` }));
    const { ensembles } = newCluster(id, members.slice(0, makers.length));
    return { ...newCluster(id, members), ensembles };
  }
  const ends = (own: ClusterState, other: ClusterState, name = "n1"): boolean =>
    isDuplicateCluster(own, other, { name, instance: `${name}of${own.id}` });

  it("has an id that says when it was made", () => {
    expect(early < late).toBe(true);
    for (const wallMs of [0, Date.UTC(2026), Date.UTC(2999)]) expect(idOf(wallMs)).toMatch(/^[0-9a-z]{13}$/);
  });

  it("the one that a node of the first has made alone, with all who joined it since", () => {
    const first = made(early, ["n1"], ["n2", "n3"]);
    expect(ends(made(late, ["n1"]), first)).toBe(true);
    expect(ends(made(late, ["n1"], ["n2"]), first, "n2")).toBe(true);
    expect(ends(made(late, ["n1"]), { ...first, enabled: false })).toBe(false);
  });

  it("also when the first one had removed the node", () => {
    const { members, ...first } = made(early, ["n2"], ["n3"]);
    const removed = [{ name: "n1", incarnation: 1 }];
    expect(ends(made(late, ["n1"]), { ...first, members, removed })).toBe(true);
  });

  it.each([
    ["the first one", made(early, ["n1"], ["n2", "n3"]), made(late, ["n1"])],
    ["the first one, however the second has grown", made(early, ["n1"]), made(late, ["n1"], ["n2", "n3"])],
    ["one that several nodes have made", made(late, ["n1", "n2"]), made(early, ["n1"], ["n2", "n3"])],
    ["a separate one of the same names", made(late, ["n1"], ["n2"]), made(early, ["n1"], ["n2"])],
    ["a separate one with other nodes", made(late, ["n1"], ["n4"]), made(early, ["n1"], ["n2", "n3"])],
    ["one that shares no node", made(late, ["n4"]), made(early, ["n1"], ["n2", "n3"])],
    ["one that was made in the same second", made(early, ["n1"]), made(early, ["n1"], ["n2"])],
  ])("never %s", (_, own, other) => {
    for (const { name } of own.members.nodes) expect(ends(own, other, name)).toBe(false);
  });
});
