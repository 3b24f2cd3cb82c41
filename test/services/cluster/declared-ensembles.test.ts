/** PROTOCOL R33: the option `ensembles` makes pinned ensembles of a cluster, which adopts the data of fixed members. */
import { describe, expect, it } from "vitest";
import type { QuorateError } from "#common/errors";
import { baseFeatures, ownVersions } from "#protocol/cluster/features";
import { loadLocks } from "#services/features/locks/client/calls";
import { sized } from "#test/support/short-run";
import { type ClusterOptions, seededRandom, TestCluster, textOf } from "../node/cluster.ts";
import { demo, fixedCopies, recordWith, store, three } from "./fixed-directories.ts";
import { endOf, membership } from "./manager/formed.ts";

function declaring(declared = demo, options: ClusterOptions = {}, names = three): TestCluster {
  const cluster = new TestCluster(names, options);
  cluster.declared = declared;
  return cluster;
}

const problemsOf = (cluster: TestCluster): string[] =>
  [...cluster.members.values()].flatMap(({ node }) => node.status().problems);
const ready = (cluster: TestCluster): Promise<void> => cluster.until(() => problemsOf(cluster).length === 0, 60_000);
const says = (cluster: TestCluster, text: string): Promise<void> =>
  cluster.until(() => problemsOf(cluster).some((problem) => problem.includes(text)));
const read = async (cluster: TestCluster): Promise<string> => textOf(await cluster.request({ op: "get" }));

function failureOf(cluster: TestCluster, call: Promise<unknown>): Promise<string> {
  const ended = call.then(
    () => "ok",
    ({ code, message }: QuorateError) => `${code} ${message}`,
  );
  return cluster.result(ended, 90_000);
}

function wipe(cluster: TestCluster, name: string): void {
  cluster.kill(name);
  cluster.disks.delete(name);
}

/** Returns nodes that are down. Those of `holders` have a fixed member's data, and `n3` has missed the last write. */
async function upgraded(holders = three): Promise<TestCluster> {
  const [copies, cluster] = [await fixedCopies("n3"), declaring()];
  for (const name of holders) await store(cluster, name, copies.get(name));
  return cluster;
}

/** Returns the nodes of a cluster without `demo`, which are down, and have the option from their next start on. */
async function formedBefore(seed = 7, replaced: readonly string[] = []): Promise<TestCluster> {
  const cluster = new TestCluster(three, { ensembles: [], first: three, seed });
  cluster.start();
  await ready(cluster);
  for (const name of replaced) {
    wipe(cluster, name);
    cluster.start([name]);
    await ready(cluster);
  }
  await cluster.clock.advance(2000);
  for (const name of three) cluster.kill(name);
  cluster.declared = demo;
  return cluster;
}

describe("a first start", () => {
  it("waits for all members, and then has a cluster with administration", async () => {
    const cluster = declaring();
    cluster.start(["n1", "n2"]);
    await says(cluster, "n3 did not answer");
    expect(cluster.states()).toEqual({ n1: "none", n2: "none" });
    cluster.start(["n3"]);
    const client = cluster.client();
    await cluster.result(client.admin.ensureEnsemble("more", { replicas: 3 }));
    await ready(cluster);
    expect(await cluster.result(client.status())).toMatchObject({
      heldBack: [],
      ensembles: { demo: { views: [three] }, root: { views: [three] } },
    });
    expect(await endOf(cluster, () => client.admin.deleteEnsemble("demo"))).toBe("INVALID_ARGUMENT");
  });

  it.each([
    ["of the cluster", async () => declaring()],
    ["of an ensemble in a running cluster", () => formedBefore()],
  ])("%s names the missing member to each call that fails for it", async (_, make) => {
    const cluster = await make();
    cluster.start(["n1", "n2"]);
    await says(cluster, "n3 did not answer");
    // Virtual time does not wait for an import.
    await loadLocks();
    const client = cluster.client();
    const ensemble = client.ensemble("demo");
    const calls = [
      () => cluster.member("n1").node.ready("demo"),
      () => ensemble.put("k", 1),
      () => ensemble.acquire("lock"),
    ];
    for (const call of calls)
      expect(await failureOf(cluster, call())).toMatch(/^UNAVAILABLE .*n3 did not answer. The first start of demo/);
    const { problems } = await cluster.result(client.health());
    expect(problems.map(({ message }) => message).join()).toContain("n3 did not answer. The first start of demo");
  });

  it("tells a caller of enable or join to drop the call", async () => {
    const cluster = declaring();
    cluster.start(["n1", "n2"]);
    await says(cluster, "n3 did not answer");
    const { node } = cluster.member("n1");
    for (const call of [() => node.enable(), () => node.join("n2")])
      expect(await failureOf(cluster, call())).toMatch(/^CHANGE_IN_PROGRESS .*drop this call/);
  });

  it("of a single node serves within 200 ms, and logs no warning", async () => {
    const cluster = declaring({ demo: { members: ["n1"] } }, {}, ["n1"]);
    const beganMs = cluster.clock.now();
    cluster.start();
    await cluster.result(cluster.client().ensemble("demo").put("k", 1));
    expect(cluster.clock.now() - beganMs).toBeLessThan(200);
    expect(cluster.logs.filter((line) => !line.startsWith("info"))).toEqual([]);
  });

  it("of a node that is no member joins the members' cluster", async () => {
    const cluster = declaring(demo, {}, [...three, "n4"]);
    cluster.start();
    await ready(cluster);
    expect(membership(cluster, "n4").nodes).toEqual([...three, "n4"]);
  });
});

it("names cluster recover to a client when most members have lost their data", async () => {
  const cluster = declaring();
  cluster.start();
  await ready(cluster);
  for (const name of ["n2", "n3"]) wipe(cluster, name);
  cluster.start(["n2", "n3"]);
  await says(cluster, "no peer of ensemble root serves");
  const failure = (): Promise<string> => failureOf(cluster, cluster.client().ensemble("demo").get("k"));
  expect(await failure()).toContain("quorate cluster recover");
  // The reason of a waiting node quotes an error of its own call, which must not quote that reason again.
  await cluster.clock.advance(20_000);
  expect((await failure()).split("quorate cluster recover")).toHaveLength(2);
});

describe("options that differ", () => {
  it("from the present members change nothing, and are reported by the log and the health", async () => {
    const cluster = declaring();
    cluster.start();
    await ready(cluster);
    cluster.kill("n1");
    cluster.declared = { demo: { members: ["n1", "n2"] } };
    cluster.start(["n1"]);
    await ready(cluster);
    const message = "demo has the members n1,n2,n3, but the options of n1 name n1,n2";
    await cluster.clock.advance(5000);
    expect(cluster.logs.filter((line) => line.includes(message))).toHaveLength(1);
    expect((await cluster.result(cluster.client().health())).warnings).toContainEqual(
      expect.objectContaining({ kind: "option-differs", node: "n1", message: expect.stringContaining(message) }),
    );
  });

  const second = ["n4", "n5"];
  function startSets(cluster: TestCluster, ...sets: readonly ("demo" | "users")[]): void {
    for (const set of sets) {
      cluster.declared = set === "demo" ? demo : { users: { members: second } };
      cluster.start(set === "demo" ? three : second);
    }
  }

  it("between sets of nodes that start together form no cluster, and are named", async () => {
    const cluster = declaring();
    startSets(cluster, "demo", "users");
    await says(cluster, "n4 was started with the members n4, n5");
    expect([...cluster.members.keys()].map((name) => membership(cluster, name).id)).toEqual(Array(5).fill(null));
  });

  it("let a second set join the running one", async () => {
    const cluster = declaring();
    startSets(cluster, "demo");
    await ready(cluster);
    startSets(cluster, "users");
    await cluster.serving("users");
    expect(membership(cluster, "n4").id).toBe(membership(cluster, "n1").id);
  });

  it("between sets that have never met are an error of both, and clients are refused", async () => {
    const cluster = declaring();
    startSets(cluster, "demo");
    await ready(cluster);
    for (const name of three) cluster.kill(name);
    startSets(cluster, "users");
    await ready(cluster);
    startSets(cluster, "demo");
    await cluster.serving();
    await cluster.clock.advance(5000);
    for (const name of ["n1", "n4"]) expect(cluster.member(name).logs.join()).toContain("there are two clusters");
    const users = cluster.client().ensemble("users");
    expect(await endOf(cluster, () => users.get("k").then(() => users.get("k")))).toBe("SPLIT_CLUSTER");
  });
});

describe("the directories of fixed members", () => {
  it.each(Array.from({ length: sized(2, 200) }, (_, at) => at + 1))(
    "R33: lose no write through kills and a lost disk (seed %i)",
    async (seed) => {
      const random = seededRandom(seed * 7919);
      const lagging = three[random.below(3)] ?? "";
      const lost = three.filter((name) => name !== lagging)[random.below(3)];
      const copies = await fixedCopies(lagging, seed);
      const cluster = seed % 2 === 0 ? declaring(demo, { seed }) : await formedBefore(seed);
      for (const name of three) if (name !== lost) await store(cluster, name, copies.get(name));
      const reads = new Set<unknown>();
      const startSome = (percent: number): unknown =>
        cluster.start(three.filter((name) => !cluster.members.has(name) && random.below(100) < percent));
      for (let step = 0; step < 12; step += 1) {
        startSome(85);
        await cluster.clock.advance(5 + random.below([20, 100, 400, 1200][random.below(4)] ?? 0));
        const leader = cluster.leader();
        if (leader !== undefined) reads.add(textOf(await cluster.request({ op: "get" }, leader)));
        for (const name of three) if (random.below(100) < 40) cluster.kill(name);
      }
      startSome(100);
      await ready(cluster);
      expect([...reads].filter((one) => one === "old" || one === "absent")).toEqual([]);
      expect(await read(cluster)).toBe("new");
    },
  );

  it("R33: an empty member and one that has missed a write elect no leader", async () => {
    const cluster = await upgraded(["n1", "n3"]);
    cluster.loses = (_, { messages }) =>
      messages.some((one) => "from" in one && one.from === "n1" && "ensemble" in one && one.ensemble === "demo");
    cluster.start();
    await cluster.serving("root");
    await cluster.clock.advance(5000);
    expect(cluster.leader()).toBeUndefined();
    cluster.loses = () => false;
    expect(await read(cluster)).toBe("new");
  });

  it("R33: form no cluster while most of them are empty", async () => {
    const cluster = await upgraded(["n3"]);
    cluster.start();
    await says(cluster, "demo has no data on n1, n2");
    expect(membership(cluster, "n3").id).toBeNull();
  });

  it("R33: wait if the options name other members than the stored ones", async () => {
    const cluster = await upgraded();
    cluster.declared = { demo: { members: ["n1", "n2"] } };
    cluster.start(["n1", "n2"]);
    await says(cluster, "has stored demo with the members n1,n2,n3");
  });

  it("R33: wait if one of them has been replaced since", async () => {
    const [copies, cluster] = [await fixedCopies("n3"), declaring()];
    const manager = recordWith("aaaaaaaa", [{ node: "n3", instance: "bbbbbbbb", generation: 2 }]);
    for (const [name, copy] of copies) await store(cluster, name, name === "n1" ? { ...copy, manager } : copy);
    cluster.start();
    await says(cluster, "n3 has run on another data directory");
  });

  it("R33: do not join a cluster that has started without them, and form their own once it is gone", async () => {
    const [copies, cluster] = [await fixedCopies("n3"), declaring()];
    cluster.start();
    await ready(cluster);
    for (const name of three) {
      wipe(cluster, name);
      await store(cluster, name, copies.get(name));
      cluster.start([name]);
      if (name === "n1") await says(cluster, "the running cluster has started demo without it");
    }
    await ready(cluster);
    expect(await read(cluster)).toBe("new");
  });

  it("R33: are renamed if the cluster knows them as later incarnations, and exist for clients while they wait", async () => {
    const [copies, cluster] = [await fixedCopies("n1"), await formedBefore(7, ["n2", "n3"])];
    for (const [name, copy] of copies) await store(cluster, name, copy);
    cluster.start(["n2", "n3"]);
    await says(cluster, "demo does not run yet: n1 did not answer");
    const client = cluster.client();
    expect(await cluster.result(client.ensembles())).toContain("demo");
    expect(await endOf(cluster, () => client.admin.ensureKeyspace("demo"))).toBe("ENSEMBLE_EXISTS");
    cluster.start(["n1"]);
    expect(await read(cluster)).toBe("new");
    expect(cluster.member("n2").storage.labels()).toEqual(expect.arrayContaining(["demo/n2#2"]));
    expect(cluster.member("n2").storage.labels()).not.toContain("demo/n2");
  });

  it("R33: keep their data if the cluster has deleted an ensemble of that name", async () => {
    const [copies, cluster] = [await fixedCopies("n3"), new TestCluster(three, { ensembles: [], first: three })];
    cluster.start();
    const { admin } = cluster.client();
    await cluster.result(admin.ensureEnsemble("demo", { members: ["n1"] }));
    await cluster.result(admin.deleteEnsemble("demo"));
    await cluster.clock.advance(2000);
    for (const name of three) cluster.kill(name);
    for (const [name, copy] of copies) await store(cluster, name, copy);
    cluster.declared = demo;
    cluster.start();
    await says(cluster, "has deleted");
    await cluster.clock.advance(5000);
    expect(three.map((name) => cluster.member(name).storage.read("demo", "k").kind)).toEqual(Array(3).fill("found"));
  });

  // Without the feature `adoption`, 0.9.0 would start on the directory, and run the ensemble outside the cluster again.
  it.each([false, true])("R33: run only under a state that keeps 0.9.0 out; had a cluster: %s", async (hadCluster) => {
    const copies = await fixedCopies("n3");
    const cluster = new TestCluster(three, { ensembles: [], first: three });
    // A node also stores the base features by a command of their own, which may come later than the adoption.
    const isOnlyFeatures = (text: string): boolean => text.includes("finalize") && !text.includes("adoptEnsemble");
    cluster.loses = (_, { messages }) =>
      messages.some((one) => one.type === "request" && isOnlyFeatures(Buffer.from(one.value ?? []).toString()));
    if (hadCluster) {
      cluster.versions = { ...ownVersions, features: baseFeatures.filter((name) => name !== "adoption") };
      cluster.start();
      await ready(cluster);
      for (const name of three) cluster.kill(name);
    }
    for (const [name, copy] of copies) await store(cluster, name, copy);
    [cluster.versions, cluster.declared] = [ownVersions, demo];
    cluster.start();
    const storedBy = (name: string): string => new TextDecoder().decode(cluster.member(name).storage.manager());
    const adopters = (): string[] => three.filter((name) => storedBy(name).includes('"name":"demo"'));
    await cluster.until(() => adopters().length > 0);
    for (const name of adopters()) expect(storedBy(name)).toContain('"features":["adoption"');
  });
});
