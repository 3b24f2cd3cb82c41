/** PROTOCOL R33: a fixed member that returns with an empty directory, or with one that another has replaced. */
import fc from "fast-check";
import { expect, it } from "vitest";
import type { Message } from "#protocol/messages";
import { MemoryVnodeStore } from "#services/ring/store/vnode-memory";
import { Cluster, type ClusterOptions, type SimulatedClient } from "#simulation/cluster";
import type { DirectoryCopy } from "#simulation/disk";
import { sized } from "#test/support/short-run";

function fixed(options: Partial<ClusterOptions> = {}) {
  const warnings: string[] = [];
  const onLog: ClusterOptions["onLog"] = ({ level, message }) => void (level === "warn" && warnings.push(message));
  const cluster = new Cluster({ seed: 1, nodes: 3, onLog, ...options });
  const pass = (ms: number, isDone?: () => boolean) => cluster.runUntil(cluster.nowMs + ms, isDone);
  let clients = 0;
  const errors: string[] = [];
  const call = async (run: (store: SimulatedClient["ensemble"], api: SimulatedClient["api"]) => Promise<string>) => {
    const { ensemble, api, clock } = cluster.client(`c${(clients += 1)}`, 3000);
    let outcome = "";
    const end = (text: string) => void (outcome = text);
    clock.enter(() => void run(ensemble, api).then(end, ({ code, message }) => (errors.push(message), end(code))));
    await pass(4000, () => outcome !== "");
    clock.kill();
    return outcome;
  };
  return {
    cluster,
    warnings,
    errors,
    pass,
    call,
    start: (...names: string[]) => names.forEach((name) => cluster.start(name)),
    wipe(...names: string[]) {
      for (const name of names) {
        cluster.crash(name);
        cluster.replaceDisk(name);
      }
    },
    /** Restarts a node on a directory, by default an empty one, and returns the one that it had. */
    mount(name: string, directory?: DirectoryCopy) {
      cluster.crash(name);
      const earlier = cluster.host(name).disk.copy();
      cluster.replaceDisk(name, directory);
      cluster.start(name);
      return earlier;
    },
    put: async (value: string) => expect(await call((store) => store.put("k", value).then(() => "ok"))).toBe("ok"),
    get: () => call(async (store) => (await store.get("k"))?.value ?? "absent"),
  };
}

it("R33: an empty member and one that has missed a write wait for the third, also across a restart", async () => {
  const { cluster, pass, start, wipe, put, get } = fixed();
  start("n1", "n2", "n3");
  await put("old");
  cluster.crash("n3");
  await put("new");
  wipe("n2");
  cluster.crash("n1");
  start("n2", "n3");
  await pass(1000);
  cluster.crash("n2");
  start("n2");
  expect(await get()).toBe("UNAVAILABLE");
  expect(cluster.node("n2")?.status().problems).toEqual([expect.stringContaining("demo waits for n1")]);
  start("n1");
  expect(await get()).toBe("new");
  await pass(2000);
  expect(cluster.node("n2")?.status().problems).toEqual([]);
  expect(cluster.violations).toEqual([]);
});

it("R33: an empty member does not follow a leader that its lost directory has helped to depose", async () => {
  const { cluster, pass, start, wipe, put, get } = fixed();
  start("n1", "n2", "n3");
  await put("old");
  await pass(1000);
  const deposed = cluster.leader() ?? "";
  const [holder = "", victim = ""] = cluster.nodeNames.filter((name) => name !== deposed);
  cluster.pause(deposed, "standstill");
  for (const name of [holder, victim]) cluster.network.cut(name, deposed);
  await pass(2000);
  await put("new");
  wipe(victim);
  cluster.crash(holder);
  for (const name of [holder, victim]) cluster.network.healLink(name, deposed);
  start(victim);
  cluster.resume(deposed);
  await pass(1500);
  expect(await get()).toBe("UNAVAILABLE");
  start(holder);
  expect(await get()).toBe("new");
});

it("R33: a node that has only heard of the lost directory reports it", async () => {
  const { cluster, pass, start, wipe, put, get } = fixed();
  start("n1", "n2");
  await put("new");
  wipe("n2");
  await pass(2000);
  start("n3");
  await pass(100, () => cluster.node("n3")?.status().versions["n1"] !== undefined);
  cluster.crash("n1");
  start("n2");
  expect(await get()).toBe("UNAVAILABLE");
});

it("R33: a member that starts late for the first time counts at once", async () => {
  const { cluster, warnings, start, put, get } = fixed();
  start("n1", "n2");
  await put("new");
  cluster.crash("n1");
  start("n3");
  expect(await get()).toBe("new");
  expect(warnings).toEqual([]);
});

it.each([1, 2, 3, 4, 5, 6])("R33: after the loss of most disks, the last one counts (seed %i)", async (seed) => {
  const { warnings, pass, start, wipe, put, get } = fixed({ seed });
  start("n1", "n2", "n3");
  await put("new");
  await pass(1000);
  wipe("n1", "n3");
  start("n1", "n3");
  await pass(2000);
  expect(await get()).toBe("new");
  expect(warnings).toContainEqual(expect.stringContaining("Acknowledged writes may be lost"));
});

it("R33: the ring does not count the replies of an empty node while another one is down", async () => {
  const { cluster, pass, call, start, wipe } = fixed({
    vnodes: (disk, defer) => new MemoryVnodeStore({ disk, defer }),
  });
  const put = (value: string) =>
    call((_, api) =>
      api
        .ring("b")
        .put("k", value)
        .then(() => "ok"),
    );
  const read = () => call(async (_, api) => String(await api.ring("b").read("k")));
  start("n1", "n2", "n3");
  await pass(2000);
  expect(await put("old")).toBe("ok");
  cluster.crash("n3");
  await pass(2000);
  expect(await put("new")).toBe("ok");
  wipe("n2");
  cluster.crash("n1");
  start("n2", "n3");
  await pass(3000);
  expect(await read()).toBe("UNAVAILABLE");
  start("n1");
  await pass(3000);
  expect(await read()).toBe("new");
});

it("R33: the cluster's fence does not cover the fixed member of a replaced node", async () => {
  const { cluster, pass, start, wipe, put, get } = fixed({ members: ["n1", "n2", "n3"] });
  start("n1", "n2", "n3");
  await put("new");
  await pass(3000);
  wipe("n3");
  start("n3");
  await pass(8000);
  cluster.crash("n1");
  expect(await get()).toBe("new");
});

it("R33: the error, the log and health name the member that is awaited", async () => {
  const { cluster, warnings, errors, call, start, mount, put, get } = fixed();
  start("n1", "n2", "n3");
  await put("new");
  cluster.crash("n1");
  mount("n2");
  expect(await get()).toBe("UNAVAILABLE");
  expect(errors).toEqual([expect.stringContaining("n2 has run on another data directory, and waits for n1")]);
  expect(warnings.filter((line) => line.startsWith("demo waits for n1,"))).toHaveLength(1);
  const health = await call(async (_, api) => JSON.stringify((await api.health()).problems));
  expect(JSON.parse(health)).toContainEqual(
    expect.objectContaining({ kind: "member-awaited", node: "n2", message: expect.stringContaining("waits for n1") }),
  );
  expect(health).not.toContain("recover");
});

it("R33: a directory that returns after another one has taken writes waits, and then counts again", async () => {
  const { cluster, pass, start, mount, put, get } = fixed();
  start("n1", "n2", "n3");
  await put("old");
  await pass(1000);
  const first = mount("n2");
  await pass(3000);
  cluster.crash("n3");
  await put("new");
  cluster.crash("n1");
  mount("n2", first);
  start("n3");
  expect(await get()).toBe("UNAVAILABLE");
  start("n1");
  expect(await get()).toBe("new");
  await pass(3000);
  cluster.crash("n1");
  cluster.crash("n2");
  start("n2");
  expect(await get()).toBe("new");
});

it("R33: a directory is not outdated by an empty one that has only waited", async () => {
  const { cluster, pass, start, mount, put, get } = fixed();
  start("n1", "n2", "n3");
  await put("new");
  await pass(1000);
  cluster.crash("n3");
  const first = mount("n2");
  expect(await get()).toBe("UNAVAILABLE");
  mount("n2", first);
  expect(await get()).toBe("new");
});

it("R33: a successor takes no part until the members have stored its claim", async () => {
  const isClaim = (message: Message) =>
    message.type === "hello" && message.directories?.some(({ generation }) => generation > 1) === true;
  let isLost = true;
  const { cluster, pass, start, mount, put } = fixed({
    recode: (batch) => ({ ...batch, messages: batch.messages.filter((one) => !(isLost && isClaim(one))) }),
  });
  start("n1", "n2", "n3");
  await put("new");
  mount("n2");
  await pass(3000);
  expect(cluster.node("n2")?.status().peers).toMatchObject([{ leader: "", trusted: false }]);
  isLost = false;
  await pass(3000);
  expect(cluster.node("n2")?.status().problems).toEqual([]);
});

it("R33: of two members, a directory that returns brings no deleted key back", async () => {
  const { cluster, warnings, pass, call, start, mount, put, get } = fixed({ nodes: 2 });
  start("n1", "n2");
  await put("old");
  const first = mount("n2");
  expect(await get()).toBe("old");
  expect(await call((store) => store.delete("k").then(() => "ok"))).toBe("ok");
  await pass(20_000);
  expect(cluster.node("n1")?.status().peers[0]?.size).toMatchObject({ keys: 0, tombstones: 0 });
  cluster.crash("n1");
  mount("n2", first);
  start("n1");
  expect(await get()).toBe("absent");
  expect(warnings.join()).not.toContain("may be lost");
});

it.each(["n1", "n3"])(
  "R33: if only a returned directory of %s has data, the ensemble goes on with that",
  async (name) => {
    const { cluster, pass, start, wipe, mount, put, get } = fixed();
    start("n1", "n2", "n3");
    await put("old");
    await pass(1000);
    const first = mount(name);
    await pass(3000);
    const [witness = "", other = ""] = cluster.nodeNames.filter((one) => one !== name);
    mount(name, first);
    wipe(other);
    await pass(500);
    mount(witness);
    start(other);
    expect(await get()).toBe("old");
  },
);

it("R33: nodes whose directories were all wiped start anew, without a warning", async () => {
  const { warnings, start, wipe, put, get } = fixed();
  start("n1", "n2", "n3");
  await put("old");
  wipe("n1", "n2", "n3");
  start("n1", "n2");
  expect({ read: await get(), warnings }).toEqual({ read: "absent", warnings: [] });
});

it("R33: a node warns if it learns of its lost directory only after it has counted as a new member", async () => {
  const { cluster, warnings, pass, start, mount, put } = fixed();
  start("n1", "n2");
  await put("old");
  cluster.crash("n1");
  mount("n2");
  start("n3");
  await put("new");
  start("n1");
  await pass(1000);
  expect(warnings).toContainEqual(expect.stringContaining("on both directories, so acknowledged writes may be lost"));
});

it("R33: members of an earlier release cannot name a lost directory, so a leader in their past counts as one", async () => {
  const asEarlier = (one: Message): Message =>
    one.type === "hello" ? { ...one, directories: null, knowsAllNames: false } : one;
  const { cluster, pass, start, mount, put, get } = fixed({
    recode: (batch) => ({ ...batch, messages: batch.messages.map(asEarlier) }),
  });
  start("n1", "n2", "n3");
  await put("old");
  await pass(2000);
  cluster.crash("n3");
  await put("new");
  cluster.crash("n1");
  mount("n2");
  start("n3");
  expect(await get()).toBe("UNAVAILABLE");
  start("n1");
  expect(await get()).toBe("new");
});

it("R33: whichever of its directories one node runs on, and whoever is down, no read is stale", async () => {
  const step = fc.record({
    down: fc.subarray(["n1", "n2", "n3", "n4", "n5"], { maxLength: 2 }),
    directory: fc.nat(3),
    ms: fc.constantFrom(0, 150, 1500),
  });
  const law = fc.asyncProperty(
    fc.nat(),
    fc.constantFrom(3, 5),
    fc.array(step, { minLength: 4, maxLength: 7 }),
    async (seed, nodes, steps) => {
      const { cluster, pass, call, start, mount, put, get } = fixed({ seed, nodes });
      const directories: (DirectoryCopy | undefined)[] = [];
      let mounted = 0;
      start(...cluster.nodeNames);
      await put("0");
      await pass(500);
      let acknowledged = 0;
      for (const [at, { down, directory, ms }] of steps.entries()) {
        for (const name of cluster.nodeNames) cluster.crash(name);
        if (directory !== mounted) directories[mounted] = mount("n2", directories[directory]);
        mounted = directory;
        cluster.crash("n2");
        start(...cluster.nodeNames.filter((name) => !down.includes(name)));
        await pass(ms);
        const read = await get();
        if (read !== "UNAVAILABLE") expect(Number(read)).toBeGreaterThanOrEqual(acknowledged);
        if (read !== "UNAVAILABLE" && (await call((store) => store.put("k", `${at + 1}`).then(() => "ok"))) === "ok")
          acknowledged = at + 1;
      }
      start(...cluster.nodeNames.filter((name) => !cluster.isUp(name)));
      await pass(3000);
      expect(Number(await get())).toBeGreaterThanOrEqual(acknowledged);
    },
  );
  await fc.assert(law, { numRuns: sized(8, 300) });
});
