/** A client that changes a cluster of whole nodes. Source: riak_ensemble "Cluster membership". */
import { beforeEach, describe, expect, it } from "vitest";
import type { QuorateClient } from "#services/types/public-types";
import { peerOf, TestCluster } from "../../node/cluster.ts";
import { codeOf } from "./formed.ts";

let cluster: TestCluster;
let client: QuorateClient;

beforeEach(async () => {
  cluster = new TestCluster(["n1", "n2", "n3"], {
    ensembles: [],
    modifiers: { add: (value, argument) => (value as number) + (argument as number) },
  });
  cluster.start();
  client = cluster.client("operator", { timeoutMs: 3000 });
  await cluster.clock.advance(50);
});

const endOf = <T>(work: Promise<T>): Promise<T | string> => cluster.result(work.catch(codeOf), 90_000);

async function form(): Promise<void> {
  expect(await endOf(client.admin.enable("n1"))).toBeUndefined();
  for (const node of ["n2", "n3"]) expect(await endOf(client.admin.join(node, "n1"))).toBeUndefined();
}

describe("an operator's calls", () => {
  it("form a cluster, use it, and take it apart", async () => {
    await form();
    const { admin } = client;
    expect(await endOf(admin.createEnsemble("a", { members: ["n1", "n2", "n3"], firstEpoch: 7 }))).toBeUndefined();
    expect(await endOf(client.ensemble("a").put("k", 1))).toMatchObject({ value: 1 });
    expect(await endOf(client.ensemble<number>("a").modifyWith("k", "add", { argument: 4, initial: 0 }))).toMatchObject(
      { key: "k", value: 5 },
    );
    expect(await endOf(client.ensemble("a").modifyWith("k", "unheardOf"))).toBe("INVALID_ARGUMENT");
    expect(await endOf(client.status())).toMatchObject({
      enabled: true,
      nodes: ["n1", "n2", "n3"],
      ensembles: { a: { views: [["n1", "n2", "n3"]] } },
    });
    expect(await endOf(client.ensembles())).toEqual(["a"]);
    expect(await endOf(client.countQuorum("a"))).toBe(3);
    expect(await endOf(client.stableViews("a"))).toBe(true);
    const before = await endOf(client.leader("a"));
    expect(await endOf(admin.stepDown("a"))).toBeUndefined();
    await cluster.until(() => cluster.leader("a") !== undefined && cluster.leader("a")?.name !== before);
    expect(await endOf(admin.deleteEnsemble("a"))).toBeUndefined();
    await cluster.clock.advance(1500);
    expect(await endOf(client.ensemble("a").get("k"))).toBe("NO_SUCH_ENSEMBLE");
    expect(await endOf(admin.remove("n3"))).toBeUndefined();
    expect(await endOf(client.status())).toMatchObject({ nodes: ["n1", "n2"] });
  });

  it("find an ensemble of which no member runs", async () => {
    await form();
    expect(await endOf(client.admin.createEnsemble("a", { members: ["n3"] }))).toBeUndefined();
    await cluster.clock.advance(1500);
    cluster.kill("n3");
    expect(await endOf(client.ensembles())).toEqual(["a"]);
    expect(await endOf(client.status())).toMatchObject({ ensembles: { a: { leader: null, peers: [] } } });
    expect(await endOf(client.ensemble("a").get("k"))).toBe("UNAVAILABLE");
    expect(await endOf(client.leader("a"))).toBeNull();
  });

  it.each([
    ["have restarted with empty directories", false],
    ["still have their connections, but are silent", true],
  ])("recover root on a node that has just called its leader, while the lost nodes %s", async (_, areSilent) => {
    await form();
    await cluster.clock.advance(3000);
    expect(cluster.leader("root")?.name).toBe("n1");
    // This call makes n3 cache n1 as the leader.
    expect(await endOf(cluster.member("n3").node.createEnsemble("a", { members: ["n3"] }))).toBeUndefined();
    for (const name of ["n1", "n2"]) {
      if (areSilent) cluster.pause(cluster.member(name));
      else {
        cluster.kill(name);
        cluster.disks.delete(name);
        cluster.start([name]);
      }
    }
    await cluster.result(client.admin.recover("root", "n3"));
    expect(peerOf(cluster.member("n3"), "root")).toMatchObject({ serving: true, views: [["n3"]] });
  });

  it("are refused with the node's code, or where nobody could carry them out", async () => {
    const { admin } = client;
    expect(await endOf(client.status())).toMatchObject({ enabled: false, ensembles: {} });
    expect(await endOf(admin.createEnsemble("a", { members: ["n1"] }))).toBe("NOT_ENABLED");
    expect(await endOf(admin.enable("n9"))).toBe("UNAVAILABLE");
    expect(await endOf(admin.join("n1", "n2"))).toBe("NOT_ENABLED");
    await form();
    expect(await endOf(admin.enable("n2"))).toBe("ALREADY_ENABLED");
    expect(await endOf(admin.remove("n9"))).toBe("NOT_IN_CLUSTER");
    expect(await endOf(admin.updateMembers("a", [{ add: "n1" }]))).toBe("NO_SUCH_ENSEMBLE");
    expect(await endOf(admin.stepDown("a"))).toBe("NO_SUCH_ENSEMBLE");
  });

  it.each([
    ["enable", (admin) => admin.enable("n2")],
    ["join", (admin) => admin.join("n2", "n1")],
  ])("wait for the nodes' requestTimeoutMs, also if %s is a client's first call", async (name, call) => {
    cluster = new TestCluster(["n1", "n2"], { ensembles: [], settings: { requestTimeoutMs: 20_000 } });
    cluster.start();
    await cluster.clock.advance(50);
    cluster.member("n2").storage.persist = () => new Promise(() => undefined);
    const sinceMs = cluster.clock.now();
    const { admin } = cluster.client("new", { timeoutMs: undefined });
    if (name === "join") await endOf(cluster.member("n1").node.enable());
    expect(await endOf(call(admin))).toMatch(/UNKNOWN_OUTCOME|UNAVAILABLE/);
    expect(cluster.clock.now() - sinceMs).toBeGreaterThanOrEqual(20_000);
  });

  it.each([
    [2000, undefined, 50],
    [undefined, { timeoutMs: 2000 }, 50],
    [undefined, undefined, 5050],
  ])(
    "fail in time without any node, with the client's timeout %s and the options %j",
    async (timeoutMs, options, ms) => {
      for (const name of ["n1", "n2", "n3"]) cluster.kill(name);
      const sinceMs = cluster.clock.now();
      expect(await endOf(cluster.client("new", { timeoutMs }).admin.enable("n1", options))).toBe("UNAVAILABLE");
      expect(cluster.clock.now() - sinceMs).toBeLessThan(ms);
    },
  );

  it("keep to the default timeout if the node is silent from the start", async () => {
    for (const name of ["n1", "n2", "n3"]) cluster.kill(name);
    cluster.network.bus("n1", "silent").subscribe({ kind: "admin", node: "n1" }, () => undefined);
    const sinceMs = cluster.clock.now();
    expect(await endOf(cluster.client("new", { timeoutMs: undefined }).admin.enable("n1"))).toBe("UNKNOWN_OUTCOME");
    expect(cluster.clock.now() - sinceMs).toBeLessThan(6000);
  });

  it("check what they are given before anything is sent", async () => {
    const long = "x".repeat(10_000);
    const { admin } = client;
    const calls = [
      admin.enable(long),
      admin.join("n1", long),
      admin.remove("a b"),
      admin.createEnsemble(long, { members: ["n1"] }),
      admin.createEnsemble("a", { members: [] }),
      admin.createEnsemble("a", { members: Array.from({ length: 31 }, (_, at) => `n${at}`) }),
      admin.createEnsemble("a", null as never),
      admin.deleteEnsemble(""),
      admin.updateMembers("a", []),
      admin.updateMembers("a", [{ add: long }]),
      admin.stepDown("a.b"),
      admin.enable("n1", { timeoutMs: -1 }),
    ];
    for (const call of calls) expect(await endOf(call)).toBe("INVALID_ARGUMENT");
  });

  it("end UNKNOWN_OUTCOME without an answer, and CANCELLED by their signal", async () => {
    await form();
    const { node } = cluster.member("n1");
    node.createEnsemble = () => new Promise(() => undefined);
    // The nodes that could answer are gone before they do.
    const creating = client.admin.createEnsemble("a", { members: ["n1"] }, { timeoutMs: 1000 });
    await cluster.clock.advance(3);
    for (const name of ["n1", "n2", "n3"]) cluster.kill(name);
    expect(await endOf(creating)).toMatch(/UNKNOWN_OUTCOME|UNAVAILABLE/);
    const aborting = new AbortController();
    aborting.abort();
    expect(await endOf(client.admin.enable("n1", { signal: aborting.signal }))).toBe("CANCELLED");
  });
});
