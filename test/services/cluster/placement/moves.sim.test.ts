/** Whole nodes in virtual time follow the rules M1 to M9 of docs/operations/PLACEMENT.md. */
import { PassThrough, Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { describe, expect, it } from "vitest";
import { maxMoves } from "#protocol/cluster/placement";
import { anyUser } from "#protocol/identifiers";
import { planRecoveries } from "#services/client/recovery-plan";
import { gossipMs, inRealAndVirtualTime, PlacedCluster, replaceAfterMs, stallCopies, three } from "./placed-cluster.ts";

const spread = (counts: readonly number[]): number => Math.max(...counts) - Math.min(...counts);
const four = [...three, "n4"];

async function runningMove(cluster: PlacedCluster, ensemble: string): Promise<void> {
  await cluster.eventually(
    async () => (await cluster.status()).moves?.some((one) => one.ensemble === ensemble) === true,
  );
}

it("M4, M5, M6: new nodes take their share, a few moves at a time, and no call fails", async () => {
  const cluster = await new PlacedCluster().begin(20);
  const outcomes = new Set<string>();
  let [isWriting, most] = [true, 0];
  const write = async (): Promise<void> => {
    for (let at = 0; isWriting; at += 1)
      await cluster.app
        .ensemble(`e${at % 20}`)
        .put("n", at)
        .then(
          () => outcomes.add("ok"),
          (error) => outcomes.add(String(error)),
        );
  };
  const writing = write();
  cluster.start(["n4", "n5"]);
  await cluster.eventually(async () => {
    most = Math.max(most, (await cluster.status()).moves?.length ?? 0);
    return (await cluster.loads()).join() === "13,13,13,13,13";
  });
  await cluster.settled();
  isWriting = false;
  await cluster.result(writing);
  expect([...outcomes]).toEqual(["ok"]);
  expect([most, cluster.moves(), cluster.moves("was abandoned")]).toEqual([maxMoves, 26, 0]);
  expect(spread(await cluster.loads("leaders"))).toBeLessThan(4);
  for (let at = 0; at < 20; at += 1)
    expect((await cluster.result(cluster.app.ensemble(`e${at}`).get("k")))?.value).toBe(`e${at}`);
});

it("a balanced cluster at rest writes nothing, and sends only beats and gossip", async () => {
  const cluster = await new PlacedCluster(four).begin(8);
  await cluster.settled();
  await cluster.clock.advance(3000);
  let writes = 0;
  for (const { storage } of cluster.members.values()) {
    const persist = storage.persist.bind(storage);
    storage.persist = (batch) => ((writes += 1), persist(batch));
  }
  cluster.counts.clear();
  await cluster.clock.advance(50 * gossipMs);
  expect([writes, [...cluster.counts.keys()].sort()]).toEqual([0, ["beat", "beatReply", "gossip"]]);
  expect(cluster.counts.get("gossip")).toBe(50 * 4 * 3);
});

it("M4: replicas follow the zones, also when a node comes back in another one", async () => {
  const zones: Record<string, string> = { n1: "a", n2: "a", n3: "a", n4: "b", n5: "c" };
  const cluster = await new PlacedCluster(three, { zones }).begin(6);
  cluster.start(["n4", "n5"]);
  await cluster.eventually(async () => (await cluster.loads()).join() === "3,3,3,7,7");
  await cluster.result(cluster.member("n3").node.stop());
  zones["n3"] = "b";
  cluster.start(["n3"]);
  await cluster.eventually(async () => (await cluster.loads()).join() === "4,4,4,4,7");
  expect((await cluster.status()).zones).toEqual(zones);
});

it("M5: the leaders of pinned ensembles spread again after a restart, and their members stay", async () => {
  const cluster = await new PlacedCluster().begin(15, { members: three });
  await cluster.result(cluster.member("n3").node.stop());
  expect((await cluster.loads("leaders"))[2]).toBe(0);
  cluster.start(["n3", "n4"]);
  await cluster.eventually(async () => (await cluster.loads()).join() === "16,16,16,1");
  await cluster.settled();
  expect(spread((await cluster.loads("leaders")).slice(0, 3))).toBeLessThan(4);
});

describe("M1", () => {
  it("the old view decides until the new member has its copy, and the move ends with that member", async () => {
    const cluster = await new PlacedCluster(three, { settings: { replaceAfterMs: 600_000 } }).begin(3);
    stallCopies(cluster, "n4");
    cluster.start(["n4"]);
    await runningMove(cluster, "e0");
    await cluster.clock.advance(5000);
    expect([await cluster.view("e0"), await cluster.end(cluster.app.ensemble("e0").put("k", 1))]).toEqual([
      "n1,n2,n3",
      "ok",
    ]);
    cluster.crash("n4");
    await cluster.eventually(async () => (await cluster.status()).moves === undefined);
    expect([await cluster.view("e0"), cluster.moves("was abandoned") > 0]).toEqual(["n1,n2,n3", true]);
  });

  it.each([2, 3, 4].flatMap((replicas) => [false, true].map((hasElection) => ({ replicas, hasElection }))))(
    "a move that only adds is abandoned if its target fails before it has a copy: %j",
    async ({ replicas, hasElection }) => {
      const names = [...four, "n5"].slice(0, replicas + 1);
      const cluster = await new PlacedCluster(names, { settings: { replaceAfterMs: 600_000 } }).begin(1, { replicas });
      await cluster.settled();
      const before = await cluster.view("e0");
      const target = names.find((name) => !before.includes(name)) ?? "";
      const letThrough = stallCopies(cluster, target);
      await cluster.result(cluster.app.admin.place("e0", { replicas: replicas + 1 }));
      await runningMove(cluster, "e0");
      await cluster.clock.advance(2 * gossipMs);
      if (hasElection) await cluster.result(cluster.app.admin.stepDown("e0"));
      await cluster.result(cluster.member(target).node.stop());
      await cluster.clock.advance(10_000);
      expect(await cluster.view("e0")).toBe(before);

      letThrough();
      cluster.start([target]);
      await cluster.eventually(async () => (await cluster.view("e0")) === names.join());
    },
  );

  it.each([2, 3, 4])(
    "a move to a node that never answers adds nobody, also if it is given up: %i replicas",
    async (replicas) => {
      const names = [...four, "n5"].slice(0, replicas + 1);
      const cluster = await new PlacedCluster(names, { settings: { replaceAfterMs: 600_000 } }).begin(1, { replicas });
      await cluster.settled();
      const before = await cluster.view("e0");
      const target = names.find((name) => !before.includes(name)) ?? "";
      await cluster.result(cluster.member(target).node.stop());
      // The request of a move reaches the leader although the move has left the cluster state.
      const codes = before
        .split(",")
        .map(
          (name) =>
            new Promise((resolve) =>
              cluster.member(name).node.changeMembers("e0", [{ op: "add", peer: target }], ({ code }) => resolve(code)),
            ),
        );
      expect(await cluster.result(Promise.all(codes))).toContain("UNAVAILABLE");
      expect(await cluster.view("e0")).toBe(before);
    },
  );

  it("but an operator can add a node that is down, which pins the ensemble", async () => {
    const cluster = await new PlacedCluster(four, { settings: { replaceAfterMs: 600_000 } }).begin(1);
    await cluster.settled();
    const before = await cluster.view("e0");
    const add = four.find((name) => !before.includes(name)) ?? "";
    await cluster.result(cluster.member(add).node.stop());
    await cluster.result(cluster.app.admin.updateMembers("e0", [{ add }]));
    expect(await cluster.view("e0")).toBe(four.join());
  });

  it("the next leader of root continues a move", async () => {
    const cluster = await new PlacedCluster().begin(3);
    const letThrough = stallCopies(cluster, "n4");
    cluster.start(["n4"]);
    await runningMove(cluster, "e0");
    const first = await cluster.serving("root");
    const to = three.find((name) => name !== first.name) ?? "";
    await cluster.eventually(async () => (await cluster.end(cluster.app.admin.stepDown("root", { to }))) === "ok");
    await cluster.clock.advance(1000);
    letThrough();
    await cluster.settled();
    expect(cluster.member(to).logs.filter((line) => /a move is done.*"e0"/.test(line))).toHaveLength(1);
    expect(spread(await cluster.loads())).toBeLessThanOrEqual(1);
  });
});

describe("M3", () => {
  async function withDeadFollower(): Promise<readonly [PlacedCluster, string]> {
    const cluster = await new PlacedCluster(four).begin(8);
    await cluster.settled();
    const dead = four.findLast((name) => name !== cluster.leader("root")?.name) ?? "";
    cluster.crash(dead);
    return [cluster, dead];
  }

  it("a node is replaced after replaceAfterMs, deletes its copies when it returns, and takes replicas again", async () => {
    const [cluster, dead] = await withDeadFollower();
    await cluster.clock.advance(replaceAfterMs - 1000);
    expect([cluster.moves(), (await cluster.result(cluster.commands.plan())).down]).toEqual([
      0,
      [{ node: dead, replaceInMs: expect.toSatisfy((ms: number) => ms > 0 && ms <= 1000) }],
    ]);
    await cluster.eventually(async () => (await cluster.loads())[four.indexOf(dead)] === 0);
    await cluster.result(cluster.commands.setPaused(true));
    const [returned] = cluster.start([dead]);
    await cluster.until(() => returned?.logs.filter((line) => line.includes("deleted this node's copy")).length === 7);
    await cluster.result(cluster.commands.setPaused(false));
    await cluster.eventually(async () => (await cluster.loads()).join() === "7,7,7,7");
  });

  it("a new leader of root starts the time again", async () => {
    const [cluster] = await withDeadFollower();
    await cluster.clock.advance(replaceAfterMs - 1500);
    await cluster.result(cluster.app.admin.stepDown("root"));
    await cluster.clock.advance(replaceAfterMs - 500);
    expect(cluster.moves()).toBe(0);
    await cluster.until(() => cluster.moves() > 0);
  });

  it("M6: a node that comes and goes moves no replica", async () => {
    const [cluster, dead] = await withDeadFollower();
    for (let round = 0; round < 6; round += 1) {
      await cluster.clock.advance(2000);
      cluster.start([dead]);
      await cluster.clock.advance(1500);
      cluster.crash(dead);
    }
    expect(cluster.moves() + cluster.moves("was abandoned")).toBe(0);
  });
});

it("M7: nothing moves during a pause, which outlasts a change of leader and is a warning", async () => {
  const cluster = await new PlacedCluster().begin(4);
  await cluster.result(cluster.commands.setPaused(true));
  await cluster.result(cluster.app.admin.stepDown("root"));
  cluster.start(["n4"]);
  await cluster.clock.advance(5000);
  expect(await cluster.loads()).toEqual([5, 5, 5, 0]);
  expect((await cluster.result(cluster.app.health())).warnings.map(({ kind }) => kind)).toEqual(["moves-paused"]);
  expect((await cluster.result(cluster.commands.plan())).moves).toHaveLength(4);
  expect([await cluster.end(cluster.app.admin.remove("n3")), (await cluster.status()).leaving]).toEqual([
    "CONFIG",
    undefined,
  ]);
  await cluster.result(cluster.commands.setPaused(false));
  await cluster.eventually(async () => (await cluster.loads()).join() === "4,4,4,4");
});

it("M8: a placed ensemble that a removal has shrunk is a problem until a new node has its replica", async () => {
  const cluster = await new PlacedCluster().begin(1);
  cluster.crash("n3");
  await cluster.result(cluster.app.admin.remove("n3"));
  await cluster.eventually(async () => (await cluster.problems()).length === 1);
  expect(await cluster.problems()).toEqual([
    "ensemble e0 has 2 of 3 replicas: start another node, or call quorate cluster place e0 --replicas 2",
  ]);
  cluster.start(["n4"]);
  await cluster.eventually(async () => (await cluster.problems()).length === 0);
  expect([await cluster.view("e0"), await cluster.view("root")]).toEqual(["n1,n2,n4", "n1,n2,n4"]);
});

it("a removal moves pinned replicas only to nodes that run", async () => {
  const cluster = await new PlacedCluster([...four, "n5"], { settings: { replaceAfterMs: 600_000 } }).begin(4, {
    members: three,
  });
  cluster.crash("n4");
  await cluster.result(cluster.app.admin.remove("n3"), 120_000);
  for (const name of ["e0", "e1", "e2", "e3"]) expect(await cluster.view(name)).toBe("n1,n2,n5");
});

it("M9: after a recovery new directories get replicas, and a copy that was left out is kept", async () => {
  const cluster = await new PlacedCluster().begin(2);
  const old = cluster.member("n2");
  const resume = cluster.pause(old);
  cluster.loses = (channel, { sender }) => sender === "n2" || (channel.kind === "peer" && channel.node === "n2");
  cluster.crash("n1");
  await cluster.clock.advance(2 * replaceAfterMs);
  const { recoveries } = planRecoveries(await cluster.status());
  expect(recoveries).toEqual(["e0", "e1", "root"].map((ensemble) => ({ ensemble, node: "n3" })));
  for (const { ensemble, node } of recoveries) await cluster.result(cluster.app.admin.recover(ensemble, node));
  cluster.disks.delete("n1");
  cluster.start(["n1"]);
  await cluster.eventually(async () => (await cluster.view("e1")) === "n1#2,n3");
  // At first the node does not hear of the recovery, and takes its old peers for members.
  cluster.loses = (channel, { messages }) =>
    channel.kind === "peer" && channel.node === "n2" && messages.some(({ type }) => type === "gossip");
  resume();
  await cluster.clock.advance(5000);
  cluster.loses = () => false;
  await cluster.clock.advance(5000);
  expect([await cluster.view("e0"), old.storage.read("e0", "k").kind]).toEqual(["n1#2,n3", "found"]);
  expect((await cluster.problems())[0]).toMatch(/left out the copy on n2: .* quorate cluster discard n2$/);
  expect(await cluster.result(cluster.commands.discard("n2"))).toBe(2);
  await cluster.eventually(async () => (await cluster.problems()).length === 0);
});

it("replicas move under access rules and during a backup, and a restore keeps an ensemble placed", async () => {
  const cluster = await new PlacedCluster().begin(4);
  const { app } = cluster;
  await cluster.result(app.admin.setAccess(anyUser, { write: ["e0/*", "copy/*"] }));
  cluster.start(["n4"]);
  await cluster.until(() => cluster.moves() > 0);
  const file = new PassThrough();
  const [, bytes] = await inRealAndVirtualTime(
    cluster,
    Promise.all([app.backup(file, { ensembles: ["e0"] }), buffer(file)]),
  );
  await cluster.result(app.admin.ensureEnsemble("copy", { replicas: 3 }));
  await inRealAndVirtualTime(cluster, app.restore(Readable.from([bytes]), { as: { e0: "copy" } }));
  await cluster.settled();
  expect((await cluster.status()).ensembles["copy"]).toMatchObject({ placed: true, replicas: 3 });
  expect(spread(await cluster.loads())).toBeLessThanOrEqual(1);
  expect((await cluster.result(app.ensemble("copy").get("k")))?.value).toBe("e0");
  expect(await cluster.end(app.ensemble("e1").get("k"))).toBe("FORBIDDEN");
});

it("the leader of root hears from every node of a cluster that is larger than a sample of gossip", async () => {
  const names = Array.from({ length: 24 }, (_, at) => `n${at + 10}`);
  const cluster = await new PlacedCluster(names, { settings: { replaceAfterMs: 0 } }).begin(0);
  await cluster.settled();
  cluster.counts.clear();
  await cluster.clock.advance(30 * gossipMs);
  expect([cluster.moves(), cluster.counts.get("locate")]).toEqual([0, undefined]);
});
