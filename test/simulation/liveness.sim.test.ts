/** Where beats are lost and commits are not, leaders go on as without beats. Source: docs/internals/decisions/0018. */
import { expect, it } from "vitest";
import { Cluster } from "#simulation/cluster";

it("leaders whose beats are lost send commits, and go on leading", async () => {
  const cluster = new Cluster({ seed: 1, nodes: 3 });
  for (const name of cluster.nodeNames) cluster.start(name);
  await cluster.runUntil(2000);
  const epochs = cluster.ledger.epochsLed;
  cluster.network.rules.add({ pick: { kinds: ["beat", "beatReply"] }, act: "lose" });
  await cluster.runUntil(8000);
  expect(cluster.network.rules.counts.lost).toBeGreaterThan(50);
  expect(cluster.ledger.epochsLed).toBe(epochs);
});
