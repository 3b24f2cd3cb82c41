/** The cluster's own moves do no harm: M10 to M12 of docs/operations/PLACEMENT.md, `root`, and cancellations. */
import { expect, it } from "vitest";
import { SmallDisks } from "../../consensus/space/small-disks.ts";
import { PlacedCluster, replaceAfterMs, stallCopies, three } from "./placed-cluster.ts";

const four = [...three, "n4"];
const five = [...four, "n5"];
const followerOf = (cluster: Pick<PlacedCluster, "leader">): string =>
  three.find((name) => name !== cluster.leader("root")?.name) ?? "";

/** Four nodes, of which the first three have 2 MB of the placed ensemble `demo`. */
async function withData() {
  const disks = await SmallDisks.start(four);
  for (const { node } of disks.cluster.members.values()) node.configure({ replaceAfterMs });
  await disks.result(disks.client.admin.place("demo", { replicas: 3 }));
  await disks.write(10);
  const warnings = async () => (await disks.result(disks.client.health())).warnings.map(({ kind }) => kind);
  return { disks, cluster: disks.cluster, warnings };
}

it("M10: a repair waits for room, and health says so before and after the loss", async () => {
  const { disks, cluster, warnings } = await withData();
  await disks.leaveFree(21, "n4");
  expect(await warnings()).toContain("no-spare-room");
  cluster.kill(followerOf(cluster));
  await cluster.clock.advance(3 * replaceAfterMs);
  expect([disks.keysOn("n4") ?? 0, await warnings()]).toEqual([0, expect.arrayContaining(["repair-blocked"])]);
  expect(await cluster.leader("root")?.node.metrics()).toMatch(/^quorate_replicas_missing 1$/m);
  await disks.leaveFree(23, "n4");
  await cluster.until(() => disks.keysOn("n4") === 10);
});

it("quorate_cluster_nodes counts a dead node until its removal, as the alert QuorateNodeDown needs", async () => {
  const { disks, cluster } = await withData();
  const metrics = () => cluster.leader("root")?.node.metrics();
  const node = followerOf(cluster);
  cluster.kill(node);
  await cluster.clock.advance(3 * replaceAfterMs);
  expect(await metrics()).toMatch(/^quorate_cluster_nodes 4$/m);
  await disks.result(disks.client.admin.remove(node));
  expect(await metrics()).toMatch(/^quorate_cluster_nodes 3$/m);
});

it("M10: a node that is short of space gives its replica away", async () => {
  const { disks, cluster } = await withData();
  await disks.leaveFree(23, "n1");
  await cluster.until(() => disks.keysOn("n4") === 10 && disks.keysOn("n1") === 0);
  await cluster.clock.advance(20_000);
  expect([disks.keysOn("n1"), disks.keysOn("n4")]).toEqual([0, 10]);
});

it("M10: a replaced disk without room is not refilled, and a free node takes the replica", async () => {
  const { disks, cluster } = await withData();
  for (const { node } of cluster.members.values()) node.configure({ replaceAfterMs: 600_000 });
  const node = followerOf(cluster);
  cluster.kill(node);
  cluster.disks.delete(node);
  await disks.leaveFree(17, node);
  cluster.start([node]);
  await cluster.until(() => disks.keysOn("n4") === 10);
  expect(cluster.member(node).logs.filter((line) => /demo.* begins to copy/.test(line))).toEqual([]);
});

it("M10: a copy that no longer fits is abandoned, and its part is deleted", async () => {
  const { disks, cluster } = await withData();
  cluster.loses = (_, { sender, messages }) =>
    sender === "n4" && (disks.keysOn("n4") ?? 0) > 0 && messages.some(({ type }) => type === "fetch");
  await disks.write(40);
  await disks.leaveFree(23, "n1");
  await cluster.until(() => (disks.keysOn("n4") ?? 0) > 0);
  await disks.leaveFree(17, "n4");
  await cluster.until(() => disks.keysOn("n4") === 0);
  expect([disks.keysOn("n1"), cluster.logs.some((line) => line.includes("n4 has no room for it"))]).toEqual([50, true]);
});

it("M11: a stalled repair is abandoned, counted, and made on another node", async () => {
  const cluster = await new PlacedCluster(five).begin(1);
  stallCopies(cluster, "n4");
  cluster.crash(followerOf(cluster));
  await cluster.eventually(async () => /^n\d,n\d,n5$/.test(await cluster.view("e0")));
  expect(await cluster.leader("root")?.node.metrics()).toMatch(/^quorate_moves_stalled_total 1$/m);
  expect(cluster.member("n4").node.status().membership.holds).toEqual(["root"]);
});

it("M11: a repair takes the slot of a move for balance", async () => {
  const cluster = await new PlacedCluster(three, { settings: { changeTimeoutMs: 60_000 } }).begin(8);
  await cluster.result(cluster.app.admin.ensureEnsemble("thin", { replicas: 1 }));
  stallCopies(cluster, "n4");
  cluster.start(["n4"]);
  await cluster.eventually(
    async () => (await cluster.status()).moves?.filter(({ reason }) => reason === "balance").length === 4,
  );
  await cluster.result(cluster.app.admin.place("thin", { replicas: 2 }));
  await cluster.eventually(async () => /^n\d,n\d$/.test(await cluster.view("thin")), 5000);
  expect(cluster.logs.filter((line) => line.includes("a repair comes first"))).toHaveLength(1);
});

it("M12: a replaced node keeps the last copy, from which the ensemble can be recovered", async () => {
  const cluster = await new PlacedCluster(five).begin(1);
  const old = followerOf(cluster);
  await cluster.settled();
  cluster.crash(old);
  await cluster.eventually(async () => !(await cluster.view("e0")).includes(old));
  await cluster.settled();
  for (const member of (await cluster.view("e0")).split(",")) cluster.crash(member);
  cluster.start([old]);
  await cluster.clock.advance(5000);
  expect(await cluster.end(cluster.commands.recoverEmpty("e0", old))).toBe("INVALID_ARGUMENT");
  await cluster.result(cluster.app.admin.recover("e0", old));
  await cluster.clock.advance(2000);
  expect((await cluster.result(cluster.app.ensemble("e0").get("k")))?.value).toBe("e0");
});

it("root does not grow to four beside a dead member, but replaces it", async () => {
  const cluster = await new PlacedCluster().begin(0);
  await cluster.settled();
  const dead = followerOf(cluster);
  cluster.crash(dead);
  await cluster.clock.advance(1000);
  cluster.start(["n4"]);
  await cluster.eventually(async () => (await cluster.view("root")) === four.filter((one) => one !== dead).join());
  await cluster.settled();
  expect(cluster.moves()).toBe(1);
});

it("a removal names the node that it waits for, and can be cancelled", async () => {
  const cluster = await new PlacedCluster(four, { settings: { replaceAfterMs: 600_000 } }).begin(1);
  cluster.crash("n4");
  await expect(cluster.result(cluster.app.admin.remove("n3", { timeoutMs: 4000 }))).rejects.toThrow(
    /e0.* waits, because .* start or remove n4/,
  );
  const waiting = cluster.app.admin.remove("n3").catch((error: unknown) => error);
  await cluster.clock.advance(2000);
  await cluster.result(cluster.commands.cancelRemoval("n3"));
  expect(await cluster.result(waiting)).toMatchObject({ code: "CANCELLED" });
  cluster.start(["n4"]);
  await cluster.settled();
  expect([await cluster.view("e0"), cluster.member("n3").node.status().membership.state]).toEqual([
    "n1,n2,n3",
    "enabled",
  ]);
});

it("a change of members says that its name is a keyspace's", async () => {
  const cluster = await new PlacedCluster(four).begin(1);
  const { admin } = cluster.app;
  await cluster.result(admin.ensureKeyspace("wide", { shards: 2 }));
  await cluster.settled();
  for (const call of [() => cluster.commands.cancelChange("wide"), () => admin.updateMembers("wide", [{ add: "n4" }])])
    await expect(cluster.result(call())).rejects.toThrow("name one of its shards");
});

it("an operator's change can be cancelled while the new member copies", async () => {
  const cluster = await new PlacedCluster(four).begin(1, { members: three });
  expect(await cluster.end(cluster.commands.cancelChange("e0"))).toBe("INVALID_ARGUMENT");
  stallCopies(cluster, "n4");
  const change = cluster.app.admin.updateMembers("e0", [{ add: "n4" }]).catch((error: unknown) => error);
  await cluster.clock.advance(2500);
  await cluster.result(cluster.commands.cancelChange("e0"));
  expect(await cluster.result(change)).toMatchObject({ code: "UNAVAILABLE" });
  await cluster.settled();
  expect(await cluster.view("e0")).toBe("n1,n2,n3");
});
