/** An operator gets the cause of an election without a page. Source: docs/operations/MONITORING.md, "Why the leader changed". */
import { expect, it } from "vitest";
import { maxLeaderChanges } from "#protocol/consensus/leader-change";
import { patience } from "#test/support/test-cluster";
import { useCommandLine } from "../in-process.ts";

const { cluster, quorate } = useCommandLine("demo");

it("cluster status says why the leader took over, however many elections of other ensembles have followed", async () => {
  const client = await cluster().connect();
  const old = await cluster().leader("demo");
  await client.admin.stepDown("demo");
  const row = new RegExp(
    `^election +demo: n\\d took over from ${old} at \\S+Z, \\d+ ms after its last heartbeat: .*(operator|handed over)`,
    "m",
  );
  await expect.poll(async () => (await quorate("cluster status")).out, patience).toMatch(row);
  for (let count = 0; count <= maxLeaderChanges; count += 1) {
    await cluster().leader("root");
    await client.admin.stepDown("root");
  }
  const { leaderChanges } = await client.status();
  expect(leaderChanges.find(({ ensemble }) => ensemble === "demo")).toMatchObject({ previous: old, kind: "handover" });
});
