/** A node is ready only when it could take over. Every signal says the same. */
import { expect, it } from "vitest";
import type { Batch } from "#protocol/ports";
import { endOf } from "../cluster/manager/formed.ts";
import { TestCluster } from "./cluster.ts";

const names = ["n1", "n2", "n3"];
const keys = 300;

const problems = (cluster: TestCluster, name: string) => cluster.member(name).node.status().problems;
const fetches = ({ messages }: Batch) => messages.some(({ type }) => type === "fetch");

async function filled() {
  const cluster = new TestCluster(names, { ensembles: [], first: names, maxFrameBytes: 8000 });
  cluster.start();
  const client = cluster.client();
  await cluster.until(() => names.every((name) => problems(cluster, name).length === 0));
  await cluster.result(client.admin.createEnsemble("e", { members: names }));
  const store = client.ensemble("e");
  await cluster.result(Promise.all(Array.from({ length: keys }, (_, n) => store.put(`k${n}`, "x".repeat(200)))));
  return { cluster, client, store };
}

function replaceDisk(cluster: TestCluster, name: string) {
  cluster.kill(name);
  cluster.disks.delete(name);
  cluster.start([name]);
  return cluster.member(name);
}

it("a node with a new disk is not ready by any signal until it has copied its data, and logs the copy", async () => {
  const { cluster, client } = await filled();
  const name = names.find((one) => one !== cluster.leader("e")?.name) ?? "";
  cluster.loses = (_, batch) => fetches(batch);
  const { node, logs } = replaceDisk(cluster, name);
  await cluster.until(() => cluster.states("e")[name] === "following");
  await cluster.clock.advance(2000);
  expect(node.status().problems).toContain("e still copies its data");
  expect(await node.metrics()).toMatch(/^quorate_ready 0$[^]*^quorate_ensembles_copying 2$/m);
  expect(await endOf(cluster, () => node.ready("e", { timeoutMs: 500 }))).toBe("UNAVAILABLE");
  const { ensembles } = await cluster.result(client.status());
  expect(ensembles["e"]?.peers.filter((peer) => peer.node === name && peer.trusted)).toEqual([]);

  cluster.loses = () => false;
  cluster.meddle = (_from, _channel, batch) => [fetches(batch) ? 300 : 0];
  await cluster.until(() => node.status().problems.length === 0, 60_000);
  const copied = logs.filter((line) => line.includes(`e/${name}#2`)).join("\n");
  expect(copied).toMatch(/begins to copy[^]*has copied \d+ keys so far[^]*has finished its copy of 300 keys/);
  expect(await node.metrics()).toMatch(/^quorate_ready 1$[^]*^quorate_ensembles_copying 0$/m);
});

it("all disks are replaced, each as soon as the node before is ready: nothing is lost", async () => {
  const { cluster, store } = await filled();
  cluster.meddle = (_from, _channel, batch) => [fetches(batch) ? 50 : 0];
  for (const name of names) {
    replaceDisk(cluster, name);
    await cluster.until(() => problems(cluster, name).length === 0, 60_000);
  }
  const entries = await cluster.result(Promise.all(Array.from({ length: keys }, (_, n) => store.get(`k${n}`))));
  expect(entries.filter((entry) => entry?.value === "x".repeat(200))).toHaveLength(keys);
});

it("a new member is not ready until it has copied the data, and the old one stays ready meanwhile", async () => {
  const cluster = new TestCluster(["n1", "n2"], { members: ["n1"] });
  cluster.start();
  await cluster.put();
  await cluster.until(() => problems(cluster, "n1").length === 0);
  cluster.loses = (_, batch) => fetches(batch);
  cluster.member("n1").node.changeMembers("demo", [{ op: "add", peer: "n2" }], () => undefined);
  await cluster.clock.advance(1000);
  expect([problems(cluster, "n1"), problems(cluster, "n2")]).toEqual([[], ["demo still copies its data"]]);
  cluster.loses = () => false;
  await cluster.until(() => problems(cluster, "n1").length + problems(cluster, "n2").length === 0);
});

it("a node stays ready while root adds a node that has joined, and only that node is not ready", async () => {
  const cluster = new TestCluster(["n1", "n2"], { ensembles: [], first: ["n1"] });
  cluster.start(["n1"]);
  await cluster.until(() => problems(cluster, "n1").length === 0);
  cluster.loses = (_, batch) => fetches(batch);
  cluster.start(["n2"]);
  await cluster.until(() => problems(cluster, "n2").includes("root still copies its data"));
  cluster.loses = () => false;
  const seen = new Set<string>();
  await cluster.until(() => {
    for (const problem of problems(cluster, "n1")) seen.add(problem);
    return problems(cluster, "n2").length === 0;
  });
  expect([...seen]).toEqual([]);
});

it("a member stays ready while a proposal waits for nodes that do not run", async () => {
  const cluster = new TestCluster(["n1", "n2", "n3"], { members: ["n1"] });
  cluster.start();
  await cluster.until(() => ["n1", "n2", "n3"].every((name) => problems(cluster, name).length === 0));
  cluster.loses = (_, { messages }) => messages.some((message) => "ensemble" in message && message.ensemble === "demo");
  const changes = ["n2", "n3"].map((peer) => ({ op: "add", peer }) as const);
  cluster.member("n1").node.changeMembers("demo", changes, () => undefined);
  await cluster.clock.advance(1000);
  expect(problems(cluster, "n1")).toEqual([]);
});

it("a small maxValueBytes limits users' values, and not the cluster state", async () => {
  const cluster = new TestCluster(["n1"], { ensembles: [], first: ["n1"], settings: { maxValueBytes: 100 } });
  cluster.start();
  const client = cluster.client();
  await cluster.until(() => problems(cluster, "n1").length === 0);
  await cluster.result(client.admin.ensureEnsemble("e", { members: ["n1"] }));
  expect(await endOf(cluster, () => client.ensemble("e").put("k", "x".repeat(200)))).toBe("INVALID_ARGUMENT");
});
