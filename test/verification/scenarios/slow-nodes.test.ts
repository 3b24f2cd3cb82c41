/** A survey waits for a slow node, but not for one that is down. */
import { expect, test } from "vitest";
import { beginDistant } from "./distant.ts";
import type { Story } from "./story.ts";

async function delay(s: Story, name: string, toMs: number): Promise<void> {
  for (let delayMs = 50; delayMs <= toMs; delayMs += 50) {
    s.cluster.network.limits = { [name]: { delayMs, mbit: Infinity } };
    await s.wait(2000);
  }
}

test.each([150, 400])("an operator sees and moves a leader that is %i ms from its server", async (ms) => {
  const { s, leader, api } = await beginDistant("slow leader", 2);
  await delay(s, leader, ms);
  expect(await s.settle(api.leader("demo"))).toBe(leader);
  expect((await s.settle(api.health())).warnings).toMatchObject([{ kind: "slow-leader", node: leader }]);
  await s.settle(api.admin.stepDown("demo"));
  await s.leader(leader);
});

test("a slow follower is not reported as down, nor its leader as slow", async () => {
  const { s, follower, api } = await beginDistant("slow follower", 2);
  await delay(s, follower, 300);
  const { problems, warnings } = await s.settle(api.health());
  // The follower may lead `root`.
  expect([problems, warnings.filter(({ ensemble }) => ensemble !== "root")]).toEqual([[], []]);
});

test("nodes that are all far away answer a survey, and none of them is a slow leader", async () => {
  const { s, leader, api } = await beginDistant("far", 600);
  expect(await s.settle(api.leader("demo"))).toBe(leader);
  expect((await s.settle(api.health())).warnings.map(({ kind }) => kind)).not.toContain("slow-leader");
});

test("a node that is down delays a survey by 200 ms", async () => {
  const { s, leader, follower, api } = await beginDistant("down", 2);
  s.cluster.pause(follower, "pause");
  await s.wait(1000);
  expect(await s.settle(api.leader("demo"), 210)).toBe(leader);
});
