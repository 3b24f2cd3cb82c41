/** When `recover` resolves, the ensemble serves, whatever its last member has lost. */
import { expect, test } from "vitest";
import { planRecoveries, statusForRecovery } from "#services/client/recovery-plan";
import type { SimulatedDisk } from "#simulation/disk";
import { loseKey } from "#test/support/stored";
import { beginStory } from "./story.ts";

const losses: Record<string, (disk: SimulatedDisk) => void> = {
  "its newest writes": (disk) => disk.loseNewest(2),
  "a part of its objects": (disk) => {
    // The drawn loss alone may spare the log, from which the start would restore everything.
    loseKey(disk, "demo", "k0");
    disk.loseObjects(0.3);
  },
  "a row of its index and the log file with that object": (disk) => loseKey(disk, "demo", "k9"),
};

test.each(Object.entries(losses))("the only member has lost %s", async (what, lose) => {
  const s = beginStory(`recover: ${what}`, { nodes: 1 });
  const alice = s.client();
  for (let n = 0; n < 10; n += 1) await alice.put(`k${n}`, `value ${n}`);
  s.cluster.crash("n1");
  lose(s.cluster.host("n1").disk);
  s.cluster.start("n1");
  await s.until("it waits for an operator", () => s.stateOf("n1") === "exchange");
  expect(s.cluster.node("n1")?.status().problems.join()).toContain("quorate cluster recover");
  const status = await s.settle(statusForRecovery(alice.client.api));
  expect(status.health?.problems[0]?.message).toMatch(/data was lost on n1.*cluster recover/);
  expect(planRecoveries(status).recoveries).toEqual([{ ensemble: "demo", node: "n1" }]);
  await s.settle(alice.client.api.admin.recover("demo", "n1"));
  expect(s.cluster.leader()).toBe("n1");
  await alice.put("after", "recovered");
  s.cluster.crash("n1");
  s.cluster.start("n1");
  expect(await alice.get("after")).toBe("recovered");
});

test.each([
  [["n1"], []],
  [["n1", "n2"], [{ ensemble: "demo", node: "n3" }]],
])("if %j of three members have lost data, the plan is %j", async (losers, plan) => {
  const s = beginStory("recover: several");
  const alice = s.client();
  for (let n = 0; n < 10; n += 1) await alice.put(`k${n}`, `value ${n}`);
  await s.wait(500);
  for (const name of s.cluster.nodeNames) s.cluster.crash(name);
  for (const name of losers) loseKey(s.cluster.host(name).disk, "demo", "k9");
  for (const name of s.cluster.nodeNames) s.cluster.start(name);
  await s.wait(3000);
  const { recoveries } = planRecoveries(await s.settle(statusForRecovery(alice.client.api)));
  expect(recoveries.filter(({ ensemble }) => ensemble === "demo")).toEqual(plan);
});

test("a plan includes the ensemble whose leader has not noticed its loss yet", async () => {
  const s = beginStory("recover: stale leader", { settings: { quorumTimeoutMs: 5000, followerTimeoutMs: 8000 } });
  const leader = await s.leader();
  const { api } = s.client().client;
  for (const name of s.cluster.nodeNames) if (name !== leader) s.cluster.pause(name, "pause");
  expect((await s.settle(api.status())).ensembles["demo"]?.leader).toBe(leader);
  const { recoveries } = planRecoveries(await s.settle(statusForRecovery(api)));
  expect(recoveries).toContainEqual({ ensemble: "demo", node: leader });
});
