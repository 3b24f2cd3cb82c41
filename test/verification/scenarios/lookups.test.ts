/** The first calls of a new client, which knows nothing of the cluster yet. */
import { expect, it } from "vitest";
import { Cluster, type SimulatedClient } from "#simulation/cluster";
import { Waits } from "#simulation/workloads/waits";

async function formed() {
  const cluster = new Cluster({ seed: 1, nodes: 3, ensembles: {}, members: ["n1", "n2", "n3"] });
  const waits = new Waits(cluster, "service");
  for (const name of cluster.nodeNames) cluster.start(name);
  await waits.ask(cluster.client("admin"), "the creation", async (admin) => {
    await admin.ensureEnsemble("orders", { replicas: 3 });
    await admin.ensureKeyspace("shop", { shards: 2 });
  });
  let clients = 0;
  const outcomeOf = async (call: (api: SimulatedClient["api"]) => Promise<unknown>) => {
    const { api, clock } = cluster.client(`c${(clients += 1)}`, 2000);
    // A new clock reads a whole number, which no sum rounds.
    await waits.pass(7);
    let outcome = "";
    clock.enter(
      () =>
        void call(api).then(
          () => (outcome = "ok"),
          ({ code, message }) => (outcome = `${code} ${message}`),
        ),
    );
    await waits.until("the call ends", () => outcome !== "");
    return outcome;
  };
  return { cluster, waits, outcomeOf };
}

it("a node with an empty disk does not deny that an ensemble or a keyspace exists", async () => {
  const { cluster, waits, outcomeOf } = await formed();
  for (const name of cluster.nodeNames) cluster.crash(name);
  cluster.replaceDisk("n1");
  cluster.start("n1");
  await waits.pass(500);
  const unavailable = /^UNAVAILABLE .*(join|no node)/;
  expect(await outcomeOf((api) => api.ensemble("orders").get("k"))).toMatch(unavailable);
  expect(await outcomeOf((api) => api.keyspace("shop").get("k"))).toMatch(unavailable);
  expect(await outcomeOf((api) => api.leader("orders"))).toMatch(unavailable);
  cluster.start("n2");
  await waits.pass(3000);
  expect(await outcomeOf((api) => api.ensemble("typo").get("k"))).toMatch(/^NO_SUCH_ENSEMBLE/);
  expect(await outcomeOf((api) => api.keyspace("typo").get("k"))).toMatch(/^NO_SUCH_ENSEMBLE/);
});

it("a call with the longest timeout works, however its remaining time is rounded", async () => {
  const { outcomeOf } = await formed();
  for (let turn = 0; turn < 20; turn += 1)
    expect(await outcomeOf((api) => api.ensemble("orders").modify("k", () => turn, { timeoutMs: 2 ** 31 - 1 }))).toBe(
      "ok",
    );
});
