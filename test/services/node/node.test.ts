/** Whole nodes: supervision, sizes, repeated frames, starting and stopping. Source: PROTOCOL P17, P20. */
import { describe, expect, it } from "vitest";
import { peerOf, TestCluster, textOf } from "./cluster.ts";

const three = ["n1", "n2", "n3"];

describe("a cluster", () => {
  it("elects a leader, stores a value and reads it; others redirect (P17)", async () => {
    const cluster = new TestCluster(three);
    cluster.start();
    const leader = await cluster.serving();
    expect((await cluster.put()).code).toBe("ok");
    expect(textOf(await cluster.request({ op: "get" }))).toBe("v");
    const other = [...cluster.members.values()].find((member) => member !== leader);
    const redirect = await cluster.request({ op: "get" }, other);
    expect(redirect).toMatchObject({ code: "redirect", leader: leader.name });
    expect(Object.values(cluster.states()).sort()).toEqual(["following", "following", "leading"]);
  });

  it("of one serves alone", async () => {
    const cluster = new TestCluster(["n1"]);
    cluster.start();
    await cluster.put();
    expect(textOf(await cluster.request({ op: "get" }))).toBe("v");
  });

  it("writes to members with the names of what every object has", async () => {
    // Of two, both have to acknowledge.
    const cluster = new TestCluster(["constructor", "valueOf"]);
    cluster.start();
    expect((await cluster.put()).code).toBe("ok");
  });

  it("elects another when the leader is gone, and keeps what was acknowledged", async () => {
    const cluster = new TestCluster(three);
    cluster.start();
    const leader = await cluster.serving();
    await cluster.put();
    cluster.kill(leader.name);
    expect(textOf(await cluster.request({ op: "get" }))).toBe("v");
    const [again] = cluster.start([leader.name]);
    await cluster.until(() => cluster.states()[leader.name] === "following");
    expect(again?.node.isTrusted("demo")).toBe(true);
  });

  it("hands over when its leader stops: another serves sooner than a lease takes", async () => {
    const cluster = new TestCluster(three);
    cluster.start();
    const leader = await cluster.serving();
    await cluster.clock.advance(1000);
    const stopped = leader.node.stop();
    cluster.members.delete(leader.name);
    const before = cluster.clock.now();
    await cluster.serving();
    expect(cluster.clock.now() - before).toBeLessThan(300);
    await cluster.clock.advance(100);
    await stopped;
  });
});

describe("supervision", () => {
  it("a failed write restarts storage and peers, in that order, and not the router; the node serves again", async () => {
    const cluster = new TestCluster(three, { traces: true });
    cluster.start();
    const leader = await cluster.serving();
    await cluster.put("before");
    leader.storage.failures = 1;
    const from = leader.trace.length;
    cluster.send(leader, cluster.frame(leader, { op: "put", key: "lost", value: new Uint8Array(1) }));
    await cluster.until(() => leader.storage.opened === 2);
    const steps = leader.trace
      .slice(from)
      .filter(({ actor, kind }) => actor === `supervisor:${leader.name}` && kind === "step")
      .map(({ event, data }) => `${event}:${JSON.stringify(data["child"])}`)
      // A step may be several microsteps.
      .filter((step, index, all) => step !== all[index - 1]);
    expect(steps.slice(0, 4)).toEqual([
      'childFailed:"storage"',
      'childStopped:"manager"',
      'childStopped:"peers"',
      'childStopped:"storage"',
    ]);
    await cluster.until(() => ["leading", "following"].includes(cluster.states()[leader.name] ?? ""));
    await cluster.put("after");
    expect(textOf(await cluster.request({ op: "get", key: "before" }))).toBe("v");
  });

  it("a peer whose chart throws is restarted after a pause and takes nobody down", async () => {
    const cluster = new TestCluster(three, { ensembles: ["demo", "other"] });
    cluster.start();
    await cluster.serving("demo");
    await cluster.serving("other");
    await cluster.clock.advance(1000);
    const epochs = () =>
      [...cluster.members.values()].map(
        ({ node }) => node.status().peers.find((peer) => peer.ensemble === "other")?.epoch,
      );
    const before = epochs();
    // Thrown inside the action that sends the next question of a peer: a commit, of one of the two. A follower whose settings have changed
    // needs one, and its node says so when it answers the next beat.
    const member = await cluster.serving("demo");
    const other = [...cluster.members.values()].find((one) => one !== member);
    member.clock.wallError = new Error("planted");
    other?.node.configure({ leaseMs: 290 });
    const planted = () => member.logs.filter((line) => line.includes("planted"));
    await cluster.until(() => planted().length > 0, 1000);
    const crashed = planted();
    expect(crashed).toHaveLength(1);
    const name = /(demo|other|root)\//.exec(crashed[0] ?? "")?.[1] ?? "";
    expect(member.node.status().peers.map(({ ensemble }) => ensemble)).not.toContain(name);
    expect(member.node.status().peers).toHaveLength(2);
    await cluster.until(() => member.node.status().peers.length === 3);
    await cluster.serving(name);
    for (const ensemble of ["demo", "other"]) expect((await cluster.put("k", "v", { ensemble })).code).toBe("ok");
    if (name !== "other") expect(epochs()).toEqual(before);
    expect(member.storage.opened).toBe(1);
  });

  it("a throw in the data plane stops that peer only, never the node", async () => {
    const cluster = new TestCluster(three, { ensembles: ["demo", "other"] });
    cluster.start();
    const leader = await cluster.serving();
    await cluster.put();
    leader.storage.readError = new Error("planted");
    cluster.send(leader, cluster.frame(leader, { op: "get" }));
    await cluster.clock.advance(50);
    expect(leader.logs.some((line) => line.includes("demo/") && line.includes("planted"))).toBe(true);
    expect(leader.node.status().peers.map(({ ensemble }) => ensemble)).toEqual(["other", "root"]);
    expect(textOf(await cluster.request({ op: "get" }))).toBe("v");
    await cluster.until(() => leader.node.status().peers.length === 3);
  });

  it("a peer that starts again knows the promise that the crashed one left in the outbox (R7, R15)", async () => {
    const cluster = new TestCluster(three, { settings: { restartMinMs: 1 } });
    cluster.start();
    await cluster.serving();
    const follower = [...cluster.members.values()].find((member) => member !== cluster.leader());
    if (follower === undefined) throw new Error("no follower");
    await cluster.clock.advance(1000);
    // The leader asks in two epochs; the first promise is being written while the second is collected.
    const from = (await cluster.serving()).name;
    const { bus } = cluster.member(from);
    const ask = (epoch: number) =>
      bus.publish({ kind: "peer", node: follower.name }, [
        { type: "prepare", ensemble: "demo", from, to: follower.name, req: epoch, epoch },
      ]);
    cluster.commitMs = 1000;
    ask(500);
    await cluster.clock.advance(20);
    ask(600);
    await cluster.clock.advance(20);
    const peer = () => peerOf(follower);
    expect(peer()?.epoch).toBe(600);
    follower.clock.wallError = new Error("planted");
    const planted = () => follower.logs.filter((line) => line.includes("planted"));
    await cluster.until(() => planted().length > 0, 1000);
    // Started again at once, but it says nothing of itself before the disk has the promise.
    await cluster.until(() => peer()?.state === "setup", 100);
    await cluster.until(() => peer()?.state !== "setup", 5000);
    expect(peer()?.epoch).toBeGreaterThanOrEqual(600);
  });
});

describe("sizes", () => {
  it("a value that is larger than a frame travels in parts, to clients and to a new member", async () => {
    const cluster = new TestCluster(three);
    cluster.start();
    const leader = await cluster.serving();
    const large = new Uint8Array(300_000).fill(7);
    expect(await cluster.request({ op: "put", value: large })).toMatchObject({ code: "ok" });
    // The server comes back with a smaller limit.
    cluster.network.maxFrameBytes = 8192;
    expect((await cluster.request({ op: "get" })).value).toEqual(large);
    expect(await cluster.request({ op: "put", key: "later", value: large })).toMatchObject({ code: "ok" });
    const fresh = three.find((name) => name !== leader.name) as string;
    cluster.kill(fresh);
    cluster.disks.delete(fresh);
    const [member] = cluster.start([fresh]);
    await cluster.until(() => peerOf(member)?.state === "following", 20_000);
    for (const key of ["k", "later"])
      await cluster.until(() => member?.storage.read("demo", key).kind === "found", 20_000);
    expect(
      [...cluster.members.values()].flatMap(({ logs }) => logs.filter((line) => line.startsWith("error"))),
    ).toEqual([]);
  });

  it("a value that fits no message is refused before it gets a ballot", async () => {
    const cluster = new TestCluster(three, { settings: { maxValueBytes: 2 ** 30 } });
    cluster.start();
    await cluster.serving();
    await cluster.clock.advance(3000);
    cluster.counts.clear();
    const most = 8 * 1024 * 1024 - 64 * 1024;
    const put = (bytes: number) => cluster.request({ op: "put", key: "k".repeat(1000), value: new Uint8Array(bytes) });
    expect(await put(most + 1)).toMatchObject({ code: "INVALID_ARGUMENT" });
    expect(cluster.counts.get("put") ?? 0).toBe(0);
    expect(await put(most)).toMatchObject({ code: "ok" });
  });

  it("an empty key, and a value above the setting, are refused", async () => {
    const cluster = new TestCluster(three, { settings: { maxValueBytes: 10 } });
    cluster.start();
    expect(await cluster.put("")).toMatchObject({ code: "INVALID_ARGUMENT" });
    expect(await cluster.put("k", "x".repeat(11))).toMatchObject({ code: "INVALID_ARGUMENT" });
    expect(await cluster.put("k", "x".repeat(10))).toMatchObject({ code: "ok" });
  });

  it.each([
    ["from the beginning", false],
    ["since the last connection", true],
  ])("an exchange of long keys fits frames that are small %s", async (_, isLater) => {
    const cluster = new TestCluster(three, isLater ? {} : { maxFrameBytes: 16_384 });
    cluster.start();
    await cluster.serving();
    await cluster.until(() => !Object.values(cluster.states()).includes("exchange"));
    const key = (index: number) => `${index}${"y".repeat(990)}`;
    for (let index = 0; index < 60; index += 1) await cluster.put(key(index), "z".repeat(200));
    const follower = Object.entries(cluster.states()).find(([, state]) => state === "following")?.[0] ?? "";
    cluster.kill(follower);
    cluster.disks.delete(follower);
    cluster.network.maxFrameBytes = 16_384;
    const [fresh] = cluster.start([follower]);
    await cluster.until(() => peerOf(fresh)?.state === "following");
    const isThere = (index: number) => fresh?.storage.read("demo", key(index)).kind === "found";
    await cluster.until(() => Array.from({ length: 60 }, (_, index) => index).every(isThere));
    expect(
      [...cluster.members.values()].flatMap(({ logs }) => logs.filter((line) => line.startsWith("error"))),
    ).toEqual([]);
  });
});

describe("repeated frames (P20)", () => {
  it("a write that is delivered twice, or late, runs once", async () => {
    const cluster = new TestCluster(three);
    cluster.start();
    const leader = await cluster.serving();
    const first = cluster.frame(leader, { op: "put", value: new TextEncoder().encode("first") });
    cluster.send(leader, first);
    cluster.send(leader, first);
    await cluster.until(() => cluster.responses.length >= 1);
    await cluster.put("k", "second");
    cluster.send(leader, first);
    await cluster.clock.advance(200);
    expect(textOf(await cluster.request({ op: "get" }))).toBe("second");
    const versions = cluster.responses.filter(({ id }) => id === first.id).map(({ version }) => version);
    expect(new Set(versions).size).toBe(1);
  });

  it("a write for another boot or epoch is never executed", async () => {
    const cluster = new TestCluster(three);
    cluster.start();
    const leader = await cluster.serving();
    const epoch = peerOf(leader)?.epoch ?? 0;
    expect(await cluster.put("k", "v", { boot: "earlier" })).toMatchObject({ code: "UNKNOWN_OUTCOME" });
    expect(await cluster.put("k", "v", { epoch: epoch - 1 })).toMatchObject({ code: "redirect" });
    expect(await cluster.request({ op: "get" })).toMatchObject({ code: "absent" });
  });
});

describe("starting and stopping", () => {
  it("a stop during the start ends both, and leaves the store closed", async () => {
    const cluster = new TestCluster(["n1"]);
    const { node, storage } = cluster.make("n1");
    let finish = () => {};
    const open = storage.open.bind(storage);
    storage.open = async () => {
      await new Promise<void>((resolve) => (finish = resolve));
      return open();
    };
    const started = node.start().catch((error: unknown) => error);
    await cluster.clock.advance(10);
    const stopped = node.stop();
    await cluster.clock.advance(10);
    finish();
    await cluster.clock.advance(100);
    await stopped;
    expect(await started).toMatchObject({ code: "CLOSED" });
    expect([storage.opened, storage.closed]).toEqual([1, 1]);
    await expect(cluster.disks.get("n1")!.attach().lock()).resolves.toBeTypeOf("function");
    expect(cluster.clock.armed).toBe(0);
  });

  it("a node that has stopped holds no timer and no lock, and stops once", async () => {
    const cluster = new TestCluster(["n1"]);
    const [member] = cluster.start();
    await cluster.put();
    const stopped = Promise.all([member?.node.stop(), member?.node.stop()]);
    await cluster.clock.advance(500);
    await stopped;
    await expect(cluster.disks.get("n1")!.attach().lock()).resolves.toBeTypeOf("function");
    expect(cluster.clock.armed).toBe(0);
    expect(member?.storage.closed).toBe(1);
  });
});

describe("waiting", () => {
  it("an empty member beside a dead one tries again at its pace, not at the network's", async () => {
    const cluster = new TestCluster(three);
    cluster.start();
    await cluster.put();
    for (const name of ["n2", "n3"]) cluster.kill(name);
    cluster.disks.delete("n2");
    cluster.start(["n2"]);
    await cluster.clock.advance(2000);
    cluster.counts.clear();
    await cluster.clock.advance(10_000);
    const sent = [...cluster.counts.values()].reduce((sum, count) => sum + count, 0);
    expect(sent).toBeGreaterThan(50);
    expect(sent).toBeLessThan(5000);
    cluster.start(["n3"]);
    await cluster.serving();
  });
});

describe("the trace stream", () => {
  it("is split to fit small frames; nothing is thrown, nothing left out", async () => {
    const cluster = new TestCluster(["n1"], { maxFrameBytes: 4096 });
    cluster.start();
    await cluster.serving();
    const inspector = cluster.network.bus("inspector", "1");
    const seen: number[] = [];
    let gap = 0;
    inspector.subscribeTraces(({ messages }) => {
      for (const message of messages) {
        if (message.type !== "trace") continue;
        seen.push(...message.records.map(({ n }) => n));
        gap += message.gap;
      }
    });
    inspector.publish({ kind: "watch" }, [{ type: "watch", id: "inspector", ms: 5000 }]);
    await cluster.clock.advance(10);
    for (let time = 0; time < 20; time += 1) cluster.member("n1").node.configure({ tickMs: 100 });
    await cluster.clock.advance(3000);
    expect(seen.length).toBeGreaterThan(20);
    expect(gap).toBe(0);
    expect(seen).toEqual(Array.from({ length: seen.length }, (_, index) => (seen[0] ?? 0) + index));
  });
});
