/** Data directories that are copied, put back, or used twice. Source: docs/internals/decisions/0016-identity.md. */
import { describe, expect, it } from "vitest";
import { MemoryDisk } from "#services/storage/disk/memory-disk";
import { MemoryNetwork } from "#transport/memory-bus";
import { copyDisk } from "#test/support/copy-disk";
import { VirtualClock } from "#test/support/virtual-clock";
import { endOf } from "../manager/formed.ts";
import { type Member, TestCluster, textOf } from "../../node/cluster.ts";

const three = ["n1", "n2", "n3"];

async function serving(): Promise<TestCluster> {
  const cluster = new TestCluster(three);
  cluster.start();
  await cluster.serving();
  expect((await cluster.put("k", "one")).code).toBe("ok");
  return cluster;
}

const diskOf = (cluster: TestCluster, name: string): MemoryDisk => cluster.disks.get(name) as MemoryDisk;

/** A node of that name on another disk; the one that runs under the name keeps running. */
function startTwin(cluster: TestCluster, name: string, disk: MemoryDisk): { twin: Member; first: Member } {
  const [first, own] = [cluster.member(name), diskOf(cluster, name)];
  cluster.disks.set(name, disk);
  const twin = cluster.make(name);
  cluster.members.set(name, first);
  cluster.disks.set(name, own);
  return { twin, first };
}

describe("a copy of a directory", () => {
  it("is refused while the first node runs, which works on", async () => {
    const cluster = await serving();
    const { twin, first } = startTwin(cluster, "n1", copyDisk(diskOf(cluster, "n1")));
    expect(await endOf(cluster, () => twin.node.start())).toBe("DUPLICATE_NODE");
    await cluster.clock.advance(2000);
    expect(first.node.status().peers[0]?.state).toMatch(/leading|following/);
    expect((await cluster.put("k", "two")).code).toBe("ok");
  });

  it.each([50, 150, 250])("never ends the first node, although all messages stall for %i ms", async (stallMs) => {
    const clock = new VirtualClock();
    const held = [];
    let isStalled = false;
    const defer = (deliver) => (isStalled ? void held.push(deliver) : clock.defer(deliver));
    const cluster = new TestCluster(three, { clock, network: new MemoryNetwork({ cluster: "test", defer }) });
    cluster.start();
    await cluster.serving();
    // The boot ids of these copies sort both before and after that of the first node.
    for (let time = 0; time < 10; time += 1) {
      const { twin, first } = startTwin(cluster, "n2", copyDisk(diskOf(cluster, "n2")));
      isStalled = true;
      const starting = twin.node.start();
      starting.catch(() => undefined);
      await clock.advance(stallMs);
      // Requests and replies arrive in one turn, as at a process that reads its socket late.
      for (let hop = 0; hop < 4; hop += 1) for (const deliver of held.splice(0)) deliver();
      isStalled = false;
      for (const deliver of held.splice(0)) defer(deliver);
      expect(await endOf(cluster, () => starting)).toBe("DUPLICATE_NODE");
      await clock.advance(2000);
      expect(first.node.status().peers[0]?.state).toMatch(/leading|following/);
    }
  });

  it("is refused as often as it is started, also when the first node is down by then", async () => {
    const cluster = await serving();
    const copy = copyDisk(diskOf(cluster, "n1"));
    cluster.kill("n1");
    void cluster.make("n1").node.start();
    await cluster.until(() => /leading|following/.test(cluster.states()["n1"] ?? ""));
    expect((await cluster.put("k", "two")).code).toBe("ok");
    cluster.kill("n1");
    cluster.disks.set("n1", copy);
    for (let time = 0; time < 5; time += 1) {
      const { node } = cluster.make("n1");
      expect(await endOf(cluster, () => node.start())).toBe("STALE_DATA");
    }
    expect(textOf(await cluster.request({ op: "get" }))).toBe("two");
  });

  it("that was made while the node ran is refused, too, when it is older than a minute", async () => {
    const cluster = await serving();
    const copy = copyDisk(diskOf(cluster, "n1"));
    await cluster.put("k", "two");
    await cluster.clock.advance(61_000);
    cluster.kill("n1");
    cluster.disks.set("n1", copy);
    expect(await endOf(cluster, () => cluster.make("n1").node.start())).toBe("STALE_DATA");
  });

  it("that was made a moment before a clean stop is refused", async () => {
    const cluster = await serving();
    const copy = copyDisk(diskOf(cluster, "n1"));
    await cluster.put("k", "two");
    await endOf(cluster, () => cluster.member("n1").node.stop());
    await cluster.clock.advance(100);
    cluster.disks.set("n1", copy);
    expect(await endOf(cluster, () => cluster.make("n1").node.start())).toBe("STALE_DATA");
  });

  it("that was started while nobody else was up stops when others come", async () => {
    const cluster = await serving();
    const copy = copyDisk(diskOf(cluster, "n1"));
    cluster.kill("n1");
    void cluster.make("n1").node.start();
    await cluster.until(() => /leading|following/.test(cluster.states()["n1"] ?? ""));
    for (const name of three) cluster.kill(name);
    cluster.disks.set("n1", copy);
    for (let time = 0; time < 5; time += 1) {
      void cluster.make("n1").node.start();
      await cluster.clock.advance(500);
      if (time < 4) cluster.kill("n1");
    }
    const { node, logs } = cluster.member("n1");
    const reason = node.whenRemoved();
    cluster.start(["n2", "n3"]);
    expect(await endOf(cluster, () => reason)).toBe("ok");
    expect(await reason).toMatchObject({ code: "STALE_DATA" });
    expect(logs.some((line) => line.startsWith("error") && line.includes("STALE_DATA"))).toBe(true);
    expect(node.status().peers).toEqual([]);
    expect(textOf(await cluster.request({ op: "get" }))).toBe("one");
  });
});

describe("two processes of one name", () => {
  it.each(["first", "second"])(
    "that start at once, the %s with an empty directory: the other one stays",
    async (which) => {
      const cluster = await serving();
      cluster.kill("n1");
      const data = diskOf(cluster, "n1");
      if (which === "first") cluster.disks.delete("n1");
      cluster.make("n1");
      const { twin, first } = startTwin(cluster, "n1", which === "first" ? data : new MemoryDisk());
      const [empty, whole] = which === "first" ? [first, twin] : [twin, first];
      const reason = empty.node.whenRemoved();
      for (const { node } of [first, twin]) node.start().catch(() => undefined);
      expect(await endOf(cluster, () => reason)).toBe("ok");
      expect(await reason).toMatchObject({ code: "DUPLICATE_NODE" });
      await cluster.clock.advance(2000);
      expect(whole.node.status().peers[0]?.state).toMatch(/leading|following/);
    },
  );

  it("that start at once: one of them stays", async () => {
    const cluster = new TestCluster(three);
    cluster.start(["n2", "n3"]);
    cluster.make("n1");
    const { twin, first } = startTwin(cluster, "n1", copyDisk(diskOf(cluster, "n1")));
    const ends = [first, twin].map(({ node }) => node.whenRemoved());
    for (const { node } of [first, twin]) node.start().catch(() => undefined);
    const reason = Promise.race(ends);
    expect(await endOf(cluster, () => reason)).toBe("ok");
    expect(await reason).toMatchObject({ code: "DUPLICATE_NODE" });
    await cluster.clock.advance(5000);
    const running = [first, twin].filter(({ node }) => node.status().peers.length > 0);
    expect(running).toHaveLength(1);
  });

  /** The second one starts `laterMs` after the first one. A message takes `frameMs`, and a write to disk `firstMs` or `twinMs`. */
  const waits = [0, 150].flatMap((laterMs) =>
    [1, 160, 310].flatMap((frameMs) =>
      [1, 200, 700].flatMap((firstMs) => [1, 200, 700].map((twinMs) => ({ laterMs, frameMs, firstMs, twinMs }))),
    ),
  );
  it.each(waits)("one stays, whatever their disks and messages take: %o", async (wait) => {
    const clock = new VirtualClock();
    const network = new MemoryNetwork({
      cluster: "test",
      defer: (deliver) => void clock.setTimer(deliver, wait.frameMs),
    });
    const cluster = new TestCluster(["n1"], { clock, network, settings: { leaseMs: 5000, followerTimeoutMs: 10_000 } });
    cluster.make("n1");
    const { twin, first } = startTwin(cluster, "n1", new MemoryDisk());
    const slowDown = ({ storage }: Member, ms: number): void => {
      const persist = storage.persist.bind(storage);
      storage.persist = async (batch) => {
        await persist(batch);
        await new Promise<void>((resolve) => void clock.setTimer(resolve, ms));
      };
    };
    slowDown(first, wait.firstMs);
    slowDown(twin, wait.twinMs);
    first.node.start().catch(() => undefined);
    await clock.advance(wait.laterMs);
    twin.node.start().catch(() => undefined);
    await clock.advance(10_000);
    const running = [first, twin].filter(({ node }) => node.status().peers.length > 0);
    expect(running).toHaveLength(1);
  });
});
