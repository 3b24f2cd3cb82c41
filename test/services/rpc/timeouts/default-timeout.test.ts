/** Clients wait as long as the nodes' `requestTimeoutMs` says, from their first call on. */
import { expect, it } from "vitest";
import type { QuorateClient } from "#services/types/public-types";
import { endOf } from "../../cluster/manager/formed.ts";
import { TestCluster } from "../../node/cluster.ts";

/** How long the first call of a client takes to fail, while nodes say who leads and get no request. */
async function waitedMs(
  requestTimeoutMs: number,
  call: (client: QuorateClient) => Promise<unknown>,
  timeoutMs?: number,
) {
  const cluster = new TestCluster(["n1"], { settings: { requestTimeoutMs }, first: ["n1"], stepMs: 100 });
  cluster.start();
  await cluster.serving();
  await cluster.serving("root");
  cluster.loses = (channel) => channel.kind === "client" || channel.kind === "admin";
  const client = cluster.client("app", { timeoutMs });
  const beganMs = cluster.clock.now();
  expect(await endOf(cluster, () => call(client))).not.toBe("ok");
  // Administrative calls allow half a second for the answer.
  return Math.floor((cluster.clock.now() - beganMs) / 1000) * 1000;
}

const get = (client: QuorateClient) => client.ensemble("demo").get("k");
const calls: Record<string, (client: QuorateClient) => Promise<unknown>> = {
  get,
  put: (client) => client.ensemble("demo").put("k", 1),
  modify: (client) => client.ensemble("demo").modify("k", () => 1),
  list: (client) => client.ensemble("demo").list().toArray(),
  ring: (client) => client.ring("b").get("k"),
  admin: (client) => client.admin.deleteEnsemble("other"),
};

it.each(Object.entries(calls))("%s follows a shorter and a longer setting", async (_, call) => {
  expect([await waitedMs(1000, call), await waitedMs(8000, call)]).toEqual([1000, 8000]);
});

it("the timeout of a client, and that of a call, come first", async () => {
  expect(await waitedMs(1000, get, 2000)).toBe(2000);
  expect(await waitedMs(1000, (client) => client.ensemble("demo").get("k", { timeoutMs: 3000 }))).toBe(3000);
});

it("a setting of 0 counts as the default, also for the calls of a node", async () => {
  const cluster = new TestCluster(["n1"], { settings: { requestTimeoutMs: 0 }, first: ["n1"] });
  cluster.start();
  await cluster.serving("root");
  expect(await endOf(cluster, () => cluster.member("n1").node.createEnsemble("other", { members: ["n1"] }))).toBe("ok");
});
