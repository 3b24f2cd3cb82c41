// @module-tag slow
/** `status()` has each peer's fact, lease and tree, and the trace of an exchange has its branches. */
import { expect, it, onTestFinished } from "vitest";
import type { TraceRecord } from "#protocol/trace";
import { Cluster } from "#simulation/cluster";
import { branchesOf } from "#visualizer/cluster/peer-facts";

it("tells the members' trees apart until an exchange has fetched the keys of the differing branches", async () => {
  const records: TraceRecord[] = [];
  const cluster = new Cluster({ seed: 1, nodes: 3, trace: (record) => void records.push(record) });
  onTestFinished(() => cluster.destroy());
  const run = async <T>(call: Promise<T>): Promise<T> => {
    await cluster.runUntil(cluster.nowMs + 15_000);
    return call;
  };
  for (const name of cluster.nodeNames) cluster.start(name);
  const { api, ensemble } = cluster.client("c", 14_000);
  const peers = async () => (await run(api.status())).ensembles["demo"]!.peers;
  await run(ensemble.put("first", "0"));
  const leader = cluster.leader()!;
  const behind = cluster.nodeNames.find((name) => name !== leader)!;
  const before = await peers();
  expect(before.map(({ leaseMs }) => leaseMs! > 0)).toEqual(before.map(({ node }) => node === leader));
  for (const { fact, treeRoot } of before) {
    expect(fact).toMatchObject({ leader: expect.stringContaining(leader), views: [{ length: 3 }], pending: [] });
    expect([treeRoot, treeRoot]).toEqual([before[0]!.treeRoot, expect.stringMatching(/^[\da-f]+$/)]);
  }
  expect(
    cluster
      .node(leader)!
      .status()
      .peers.filter((peer) => "fact" in peer),
  ).toEqual([]);

  cluster.crash(behind);
  await run(Promise.all(["a", "b", "c"].map((key) => ensemble.put(key, key))));
  const during = await peers();
  expect(during.find(({ node }) => node === leader)!.treeRoot).not.toBe(before[0]!.treeRoot);
  expect(during.find(({ node }) => node === behind)).not.toHaveProperty("fact");

  cluster.start(behind);
  await run(Promise.resolve());
  expect(new Set((await peers()).map(({ treeRoot }) => treeRoot)).size).toBe(1);
  const repair = records.findLast(
    ({ machine, node, context }) => machine === "exchange" && node === behind && context["userKeys"] === 3,
  );
  const steps = records.filter(({ actor, boot }) => actor === repair!.actor && boot === repair!.boot);
  const shown = steps.slice(0, steps.indexOf(repair!) + 1).map(({ context }) => branchesOf(context).join(""));
  expect([shown[0], shown.includes("=".repeat(16)), shown.at(-1)?.length]).toEqual(["", false, 16]);
  const branches = repair!.context["branches"] as (number | null)[];
  expect([branches.length, branches.includes(null), branches.reduce((sum, keys) => sum! + keys!, 0)]).toEqual([
    16,
    true,
    3,
  ]);
});
