/** docs/reference/INSPECTOR_PAGE.md, "The first screen": the heartbeats that a node counts for the picture. */
import { expect, it } from "vitest";
import type { NodeVitals, TraceRecord } from "#protocol/trace";
import { TestCluster } from "./cluster.ts";

it("counts the heartbeats that each follower answers, and none of a dead one", async () => {
  const names = ["n1", "n2", "n3"];
  const cluster = new TestCluster(names);
  cluster.start();
  await cluster.put("key", "value");
  const leader = (await cluster.result(cluster.client().status())).ensembles["demo"]!.leader;
  const [alive = "", dead = ""] = names.filter((name) => name !== leader);
  const inspector = cluster.network.bus("inspector", "1");
  const reports: TraceRecord[] = [];
  inspector.subscribeTraces(({ messages }) => {
    const records = messages.flatMap((one) => (one.type === "trace" ? one.records : []));
    reports.push(...records.filter(({ actor }) => actor === `vitals:${leader}`));
  });
  const countsAfterPause = async (): Promise<Record<string, number>> => {
    await cluster.clock.advance(1000);
    reports.length = 0;
    inspector.publish({ kind: "watch" }, [{ type: "watch", id: "inspector", ms: 1000 }]);
    await cluster.until(() => reports.length > 0);
    return Object.fromEntries((reports[0]!.context as NodeVitals).beats ?? []);
  };
  cluster.kill(dead);
  const before = await countsAfterPause();
  const after = await countsAfterPause();
  expect(after[alive]).toBeGreaterThan(before[alive]!);
  expect(after[dead]).toBe(before[dead]);
});
