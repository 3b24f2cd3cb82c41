/** A leader hands over when, and to whom, that helps: PROTOCOL R31. */
import { expect, test } from "vitest";
import { beginDistant, loop } from "./distant.ts";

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

test.each([1, 1000])("a leader whose disk alone hangs is replaced within 2 s of the first of %i puts", async (puts) => {
  const { s, leader, ensemble } = await beginDistant("hung", 2);
  s.cluster.host(leader).disk.hang();
  const endMs = s.nowMs + 2000;
  await loop(
    s,
    1,
    (n) => n < puts && s.nowMs < endMs - 100,
    (n) => ensemble.put(`k${n}`, "v"),
  );
  await s.wait(endMs - s.nowMs);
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

test("a leader does not hand over to a member whose disk hangs", async () => {
  const { s, api, ensemble, leader, follower } = await beginDistant("stalled", 2);
  const epoch = s.epochOf(leader);
  s.cluster.host(follower).disk.hang();
  await s.settle(ensemble.put("k", "v"));
  await s.wait(2000);
  await expect(s.settle(api.admin.stepDown("demo", { to: follower }))).rejects.toThrow("cannot lead demo now");
  expect(s.epochOf(leader)).toBe(epoch);
});
