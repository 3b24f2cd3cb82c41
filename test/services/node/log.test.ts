/** The log of a node tells what has happened to it: docs/operations/RECOVERY.md. */
import { expect, it } from "vitest";
import { TestCluster } from "./cluster.ts";

it("the log names the members, a slow disk, and why the leader changed", async () => {
  const cluster = new TestCluster(["n1", "n2", "n3"]);
  const nodes = cluster.start();
  const leader = await cluster.serving();
  cluster.commitMs = 210;
  await cluster.put();
  await cluster.put();
  cluster.loses = () => true;
  await cluster.clock.advance(2000);
  expect(leader.logs.join()).toContain("demo has the members n1, n2, n3");
  expect(leader.logs.filter((line) => line.includes("the disk is slow"))).toHaveLength(1);
  expect(leader.logs.join()).toContain("no quorum has confirmed the leader");
  expect(nodes.find((node) => node !== leader)?.logs.join()).toContain("the leader was silent");
});
