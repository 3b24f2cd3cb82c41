/** A node says that it does not serve its data soon after that is so, and that it does again. */
import { expect, test } from "vitest";
import { Story } from "./story.ts";

/** What docs/operations/MONITORING.md promises. */
const noticedMs = 2000;

const problems = (s: Story, name: string): readonly string[] => s.cluster.node(name)?.status().problems ?? ["down"];

async function begin(seed: string): Promise<Story> {
  const s = new Story(seed, { nodes: 3 });
  await s.until("all are ready", () => s.cluster.nodeNames.every((name) => problems(s, name).length === 0));
  return s;
}

test("a node without a quorum is not ready, and is ready again when one more is back", async () => {
  const s = await begin("readiness: quorum");
  s.cluster.crash("n2");
  s.cluster.crash("n3");
  await s.until("n1 notices", () => problems(s, "n1").length > 0, noticedMs);
  expect(problems(s, "n1").join()).toContain("has no leader here");
  await s.wait(5000);
  expect(problems(s, "n1").filter((problem) => !problem.startsWith("root"))).toHaveLength(1);
  const told = s.log.map(({ message }) => message);
  expect(told).toContainEqual(expect.stringMatching(/^demo has no leader here: n\d does not lead it any more$/));
  s.cluster.start("n2");
  await s.until("both are ready", () => problems(s, "n1").length + problems(s, "n2").length === 0);
});

test("a node that the others do not reach is not ready, and they stay so", async () => {
  const s = await begin("readiness: cut off");
  const alone = await s.leader();
  for (const other of s.cluster.nodeNames.filter((name) => name !== alone)) {
    s.cluster.network.cut(alone, other);
    s.cluster.network.cut(other, alone);
  }
  await s.until("it notices", () => problems(s, alone).length > 0, noticedMs);
  const others = s.cluster.nodeNames.filter((name) => name !== alone);
  await s.until("the others are ready", () => others.every((name) => problems(s, name).length === 0));
  s.cluster.network.heal();
  await s.until("all are ready", () => s.cluster.nodeNames.every((name) => problems(s, name).length === 0));
});

test("a leader with known damage is not ready, and fetches the object without a client's read", async () => {
  const s = await begin("readiness: damage");
  const alice = s.client(200);
  await alice.put("k", "v");
  await s.wait(100);
  const leader = await s.leader();
  s.cluster.host(leader).disk.rot("demo", "k");
  const others = s.cluster.nodeNames.filter((name) => name !== leader);
  for (const name of others) s.cluster.pause(name, "pause");
  void alice.ensemble.get("k", { timeoutMs: 20 }).catch(() => undefined);
  await s.until("it says so", () => problems(s, leader).join().includes("fetches damaged objects"), 100);
  await s.wait(100);
  const repairs = () => s.log.filter(({ message }) => message === "damage repaired");
  expect(repairs()).toEqual([]);
  for (const name of others) s.cluster.resume(name);
  await s.until("it is ready", () => problems(s, leader).length === 0);
  expect(s.cluster.ballotAt(leader, "demo", "k")).not.toBeNull();
  await s.wait(5000);
  expect(repairs()).toHaveLength(1);
});
