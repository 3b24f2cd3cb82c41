/** docs/operations/MONITORING.md, "Sizes": where operators see the size of an ensemble. */
import { expect, it } from "vitest";
import type { TraceRecord } from "#protocol/trace";
import { TestCluster } from "./cluster.ts";

it("reports a size in the cluster's status, in the metrics and to inspectors", async () => {
  const cluster = new TestCluster(["n1"]);
  cluster.start();
  await cluster.put("key", "value");
  const { node } = cluster.member("n1");
  const size = { keys: 1, tombstones: 0, bytes: 8 };
  const { ensembles } = await cluster.result(cluster.client().status());
  expect(ensembles["demo"]).toMatchObject({ size, peers: [{ size }] });
  expect(await node.metrics()).toContain('quorate_ensemble_bytes{ensemble="demo"} 8\n');
  const inspector = cluster.network.bus("inspector", "1");
  const records: TraceRecord[] = [];
  inspector.subscribeTraces(({ messages }) =>
    records.push(...messages.flatMap((one) => (one.type === "trace" ? one.records : []))),
  );
  inspector.publish({ kind: "watch" }, [{ type: "watch", id: "inspector", ms: 1000 }]);
  await cluster.until(() => records.length > 0);
  expect(records.find(({ actor }) => actor === "size:demo/n1")?.context).toEqual(size);
});
