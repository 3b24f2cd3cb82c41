// @module-tag slow
// @module-tag oldest-xstate
/** One message between two nodes stands for the commits of all idle ensembles between them. Source: docs/internals/decisions/0018. */
import { describe, expect, it } from "vitest";
import { internalsOf } from "#services/cluster/client-internals";
import { peerOf, TestCluster, textOf } from "../../node/cluster.ts";

const three = ["n1", "n2", "n3"];
/** `QUORATE_FULL=1`: as many as docs/reference/PERFORMANCE.md names. */
const manyEnsembles = process.env["QUORATE_FULL"] === undefined ? 24 : 1000;
const named = (count: number): string[] => Array.from({ length: count }, (_, n) => `e${n}`);

async function clusterOf(count: number, settings = {}): Promise<TestCluster> {
  const cluster = new TestCluster(three, { ensembles: named(count), traces: true, settings });
  cluster.start();
  await cluster.until(() => named(count).every((ensemble) => cluster.leader(ensemble) !== undefined));
  await cluster.result(internalsOf(cluster.client().admin).setPaused(true));
  await cluster.clock.advance(3000);
  return cluster;
}

/** What the nodes send, and what their charts do, in `ms`. The managers' periodic gossip is left out. */
async function costOf(cluster: TestCluster, ms: number) {
  cluster.counts.clear();
  for (const { trace } of cluster.members.values()) trace.length = 0;
  await cluster.clock.advance(ms);
  const steps: Record<string, number> = {};
  for (const { trace } of cluster.members.values())
    // A supervisor notes once that its node has run for a while.
    for (const { machine } of trace)
      if (machine !== "supervisor" && machine !== "manager") steps[machine] = (steps[machine] ?? 0) + 1;
  cluster.counts.delete("gossip");
  return { messages: Object.fromEntries(cluster.counts), steps };
}

const leadersOf = (cluster: TestCluster): Record<string, string | undefined> =>
  Object.fromEntries(named(8).map((ensemble) => [ensemble, cluster.leader(ensemble)?.name]));
const isFollowed = (cluster: TestCluster, count: number): boolean =>
  named(count).every((one) => Object.values(cluster.states(one)).toSorted().join() === "following,following,leading");

describe("at rest", () => {
  it("messages and chart steps are as many with many ensembles as with eight", { timeout: 600_000 }, async () => {
    const [few, many] = [await clusterOf(8), await clusterOf(manyEnsembles)];
    const cost = await costOf(few, 2000);
    expect(await costOf(many, 2000)).toEqual(cost);
    expect(Object.keys(cost.messages).toSorted()).toEqual(["beat", "beatReply"]);
    expect(cost.steps).toEqual({});
  });

  it("leaders read alone, if they trust the lease that beats have granted", async () => {
    const cluster = await clusterOf(8, { trustLease: true });
    await cluster.put("k", "v", { ensemble: "e0" });
    await cluster.clock.advance(2000);
    cluster.counts.clear();
    expect(textOf(await cluster.request({ op: "get", ensemble: "e0" }))).toBe("v");
    expect([...cluster.counts.keys()].filter((type) => !type.startsWith("beat") && type !== "gossip")).toEqual([
      "response",
    ]);
  });

  it("the lease that a restarted peer waits for is on disk before it is granted", async () => {
    const cluster = await clusterOf(1);
    const record = () => [...cluster.members.values()].map(({ storage, name }) => storage.record(`e0/${name}`));
    const before = Math.max(...record().map((one) => one?.restartWaitMs ?? 0));
    for (const { node } of cluster.members.values()) node.configure({ leaseMs: 440 });
    await cluster.clock.advance(1000);
    const after = record().map((one) => one?.restartWaitMs ?? 0);
    expect(after.filter((ms) => ms > before)).toHaveLength(2);
  });
});

describe("a node that is gone", () => {
  it("its ensembles are led again, and the others cost nothing without it", async () => {
    const cluster = await clusterOf(24);
    const led = named(24).filter((ensemble) => cluster.leader(ensemble)?.name === "n1");
    expect(led.length).toBeGreaterThan(5);
    cluster.kill("n1");
    await cluster.until(() => named(24).every((ensemble) => cluster.leader(ensemble) !== undefined), 3000);
    await cluster.clock.advance(3000);
    const { messages, steps } = await costOf(cluster, 1000);
    expect(Object.keys(messages).toSorted()).toEqual(["beat", "beatReply"]);
    expect(steps).toEqual({});
    cluster.start(["n1"]);
    await cluster.until(() => isFollowed(cluster, 24));
    await cluster.clock.advance(2000);
    expect((await costOf(cluster, 1000)).steps).toEqual({});
  });

  it("a peer that is told of the dead leader again and again pauses between its probes", async () => {
    const cluster = await clusterOf(1);
    for (const { node } of cluster.members.values()) node.configure({ followerTimeoutMs: 2000 });
    await cluster.clock.advance(1000);
    const leader = cluster.leader("e0")?.name ?? "";
    const unaware = three.find((name) => name !== leader);
    cluster.loses = (channel, { sender }) => sender === unaware && channel.kind === "peer" && channel.node === leader;
    cluster.kill(leader);
    await cluster.until(() => cluster.leader("e0") !== undefined);
    const losses = [...cluster.members.values()].flatMap(({ trace }) =>
      trace.filter((step) => step.event === "leaderGone"),
    );
    expect(losses.length).toBeLessThan(12);
  });

  it("leaders that are left without a quorum stop leading", async () => {
    const cluster = await clusterOf(8);
    const leader = cluster.leader("e0")?.name ?? "";
    for (const name of three) if (name !== leader) cluster.kill(name);
    await cluster.until(() => cluster.states("e0")[leader] !== "leading", 1500);
  });
});

it("a leader whose event loop is blocked for 300 ms keeps its office, at any moment between two beats", async () => {
  const cluster = await clusterOf(1);
  const leader = await cluster.serving("e0");
  const before = leader.node.status().peers;
  for (let time = 0; time < 10; time += 1) {
    const resume = cluster.pause(leader);
    await cluster.clock.advance(300);
    resume();
    await cluster.clock.advance(711);
  }
  expect(leader.node.status().peers).toEqual(before);
});

describe("one peer that does not follow", () => {
  it("is found although its node beats, and no other ensemble loses its leader", async () => {
    const cluster = await clusterOf(8);
    const before = leadersOf(cluster);
    const other = three.find((name) => name !== before["e0"]) ?? "";
    cluster.member(other).storage.readError = new Error("planted");
    const leader = cluster.member(before["e0"] ?? "");
    const { epoch = 0 } = peerOf(leader, "e0") ?? {};
    leader.bus.publish({ kind: "peer", node: other }, [
      { type: "fetch", ensemble: "e0", from: leader.name, to: other, req: 1, epoch, keys: ["k"] },
    ]);
    await cluster.until(() => cluster.states("e0")[other] !== "following", 100);
    await cluster.until(() => isFollowed(cluster, 8), 2000);
    await cluster.clock.advance(2000);
    expect(leadersOf(cluster)).toEqual(before);
    expect((await costOf(cluster, 1000)).steps).toEqual({});
  });
});
