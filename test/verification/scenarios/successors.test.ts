/** A leader hands over when, and to whom, that helps: PROTOCOL R31. */
import { expect, test } from "vitest";
import { streamOf } from "#simulation/random";
import { beginDistant, loop } from "./distant.ts";
import { beginStory } from "./story.ts";

test.each([
  { slow: [0], puts: 3 },
  { slow: [1], puts: 3 },
  { slow: [0], puts: 0 },
  { slow: [1], puts: 0 },
  { slow: [0, 1], puts: 3 },
])("stepDown moves the leadership if the followers $slow are slow, after $puts puts", async ({ slow, puts }) => {
  const { s, api, ensemble, leader, follower, other } = await beginDistant("successor", 2);
  const slowNodes = [follower, other].filter((_, at) => slow.includes(at));
  for (const node of slowNodes) s.cluster.host(node).disk.fsyncUs = 400_000;
  for (let n = 0; n < puts; n += 1) await s.settle(ensemble.put("k", "v"));
  await s.wait(2000);
  await s.settle(api.admin.stepDown("demo"));
  // The puts have shown which follower is fast, so no election fails.
  const withinMs = puts > 0 && slow.length === 1 ? 50 : 10_000;
  await s.until("a node leads", () => s.cluster.leader() !== undefined, withinMs);
  await s.wait(3000);
  expect(await s.leader()).not.toBe(leader);
});

test.each([1, 1000])("a hung disk ends a leadership after %i puts only when a list waits for it", async (puts) => {
  const { s, leader, ensemble } = await beginDistant("hung", 2);
  s.cluster.host(leader).disk.hang();
  const endMs = s.nowMs + 4000;
  await loop(
    s,
    1,
    (n) => n < puts && s.nowMs < endMs - 100,
    (n) => ensemble.put(`k${n}`, "v"),
  );
  await s.wait(endMs - s.nowMs);
  expect(s.cluster.leader()).toBe(leader);
  await s.settle(ensemble.list({ prefix: "k0" }).toArray());
  expect(s.nowMs - endMs).toBeLessThan(1500);
  expect(s.cluster.leader() ?? leader).not.toBe(leader);
});

test.each([2, 3])("a leader keeps answering, and logs its hang, while %i of 3 disks hang", async (count) => {
  const { s, leader, follower, other, ensemble } = await beginDistant("all hung", 2);
  await s.settle(ensemble.put("idle", "v"));
  const epoch = s.epochOf(leader);
  await s.wait(100);
  const disks = [leader, follower, other].slice(0, count).map((node) => s.cluster.host(node).disk);
  for (const disk of disks) disk.hang();
  const put = ensemble.put("k", "v", { timeoutMs: 60_000 });
  await s.wait(11_000);
  expect(await s.settle(ensemble.get("idle", { timeoutMs: 100 }))).toMatchObject({ value: "v" });
  expect(JSON.stringify(s.log)).toContain(`the disk of ${leader} hangs`);
  for (const disk of disks) disk.endHang();
  await s.settle(put);
  expect(s.epochOf(leader)).toBe(epoch);
});

/** Lets the leader of `demo`, which is only read, follow the ensemble `busy`, and hangs its disk and `others` more. */
async function hangIdleLeader(seed: number, nodes: number, others: (quorum: number) => number) {
  const random = streamOf(seed, "idle leader");
  const s = beginStory(`idle leader ${seed}`, { nodes, ensembles: ["demo", "busy"] });
  const { api, ensemble } = s.client().client;
  await s.settle(Promise.all([ensemble.put("k", "v"), api.ensemble("busy").put("k", "v")]));
  const leader = await s.leader();
  const followers = s.cluster.nodeNames.filter((name) => name !== leader);
  await s.wait(2000);
  if (s.cluster.leader("busy") === leader) await s.settle(api.admin.stepDown("busy", { to: random.pick(followers) }));
  await s.wait(random.between(2000, 4000));
  const hung = [leader, ...followers.slice(0, others((nodes + 1) / 2))];
  for (const node of hung) s.cluster.host(node).disk.hang();
  api
    .ensemble("busy")
    .put("k", "hangs")
    .catch(() => undefined);
  return { s, ensemble, leader, hung };
}

const idleCases = [3, 3, 5, 5].map((nodes, seed) => ({ nodes, seed }));

test.each(idleCases)("a leader that is only read hands over once its disk counts as hung: %j", async (drawn) => {
  const { s, ensemble, hung } = await hangIdleLeader(drawn.seed, drawn.nodes, (quorum) => drawn.seed % (quorum - 1));
  await s.wait(12_000);
  expect(hung).not.toContain(await s.leader());
  expect(await s.settle(ensemble.list().toArray())).toHaveLength(1);
});

test.each(idleCases)("it keeps leading for any time while the disks of a majority hang: %j", async (drawn) => {
  const { seed, nodes } = drawn;
  const { s, ensemble, leader } = await hangIdleLeader(seed, nodes, (quorum) => (seed % 2 ? nodes : quorum) - 1);
  const epoch = s.epochOf(leader);
  await s.wait(25_000);
  expect(await s.settle(ensemble.get("k", { timeoutMs: 100 }))).toMatchObject({ value: "v" });
  expect([await s.leader(), s.epochOf(leader)]).toEqual([leader, epoch]);
});

test.each([3, 5])("it also keeps leading if %i disks hang, and only its own has a write", async (nodes) => {
  const s = beginStory("idle followers", { nodes, hasSolos: true });
  const { api, ensemble } = s.client().client;
  const leader = await s.leader();
  const solo = api.ensemble(`solo-${leader}`);
  await s.settle(Promise.all([ensemble.put("k", "v"), solo.put("k", "v")]));
  await s.wait(3000);
  const epoch = s.epochOf(leader);
  for (const node of s.cluster.nodeNames) s.cluster.host(node).disk.hang();
  solo.put("k", "hangs").catch(() => undefined);
  await s.wait(25_000);
  expect(await s.settle(ensemble.get("k", { timeoutMs: 100 }))).toMatchObject({ value: "v" });
  expect([await s.leader(), s.epochOf(leader)]).toEqual([leader, epoch]);
});

test("a leader does not hand over to a member whose disk hangs", async () => {
  const { s, api, ensemble, leader, follower } = await beginDistant("stalled", 2);
  const epoch = s.epochOf(leader);
  s.cluster.host(follower).disk.hang();
  await s.settle(ensemble.put("k", "v"));
  await s.wait(2000);
  await expect(s.settle(api.admin.stepDown("demo", { to: follower }))).rejects.toThrow("cannot lead demo now");
  expect(s.epochOf(leader)).toBe(epoch);
});
