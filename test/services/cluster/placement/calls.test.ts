// @module-tag slow
/** The calls that place and pin ensembles, and what health says of them: docs/operations/PLACEMENT.md. */
import { expect, it } from "vitest";
import { PlacedCluster, three } from "./placed-cluster.ts";

async function wanted(cluster: PlacedCluster, name = "e0"): Promise<string> {
  await cluster.clock.advance(50);
  await cluster.serving(name);
  const { replicas, placed } = (await cluster.status()).ensembles[name] ?? {};
  return `${placed === true ? "placed" : "pinned"} ${replicas}`;
}

it("bad input gets a coded error, and changes nothing", async () => {
  const cluster = await new PlacedCluster().begin(1);
  const { admin } = cluster.app;
  for (const caller of [admin, cluster.member("n2").node]) {
    for (const replicas of [0, -1, 1.5, 16, 4, Number.NaN, "3", null] as number[]) {
      expect(await cluster.end(caller.createEnsemble("x", { replicas }))).toBe("INVALID_ARGUMENT");
      expect(await cluster.end(caller.place("e0", { replicas }))).toBe("INVALID_ARGUMENT");
    }
    expect(await cluster.end(caller.createEnsemble("x", { replicas: 3, members: three }))).toBe("INVALID_ARGUMENT");
    expect(await cluster.end(caller.createEnsemble("e0", { replicas: 5 }))).toBe("ENSEMBLE_EXISTS");
    expect(await cluster.end(caller.place("root", { replicas: 1 }))).toBe("INVALID_ARGUMENT");
    expect(await cluster.end(caller.place("x", { replicas: 1 }))).toBe("NO_SUCH_ENSEMBLE");
    expect(await cluster.end(caller.updateMembers("e0", [{ add: "n9" }]))).toBe("NOT_IN_CLUSTER");
  }
  expect(await cluster.end(admin.stepDown("e0", { to: "n9" }))).toBe("NOT_A_MEMBER");
  expect(await cluster.end(cluster.commands.accept("e0"))).toBe("INVALID_ARGUMENT");
  expect([await cluster.result(cluster.app.ensembles()), await wanted(cluster)]).toEqual([["e0"], "placed 3"]);
});

it("ensureEnsemble waits for enough nodes until its timeout", async () => {
  const cluster = await new PlacedCluster(["n1"]).begin(0);
  const ensure = (timeoutMs: number) => cluster.app.admin.ensureEnsemble("e0", { replicas: 2 }, { timeoutMs });
  await expect(cluster.result(ensure(1000))).rejects.toMatchObject({
    code: "TIMEOUT",
    message: expect.stringContaining("2 replicas need as many nodes, and the cluster has 1"),
  });
  const waiting = ensure(20_000);
  await cluster.clock.advance(500);
  cluster.start(["n2"]);
  expect([await cluster.end(waiting), await cluster.view("e0")]).toEqual(["ok", "n1,n2"]);
});

it("new ensembles go to the emptiest nodes that run, also if they are created at once", async () => {
  const cluster = await new PlacedCluster([...three, "n4"], { settings: { replaceAfterMs: 600_000 } }).begin(0);
  cluster.crash("n2");
  const names = ["a", "b", "c", "d", "e", "f"];
  await cluster.result(Promise.all(names.map((name) => cluster.app.admin.ensureEnsemble(name, { replicas: 2 }))));
  expect([await cluster.loads(), cluster.moves()]).toEqual([[5, 1, 5, 5], 0]);
});

it("place changes the number of replicas, and updateMembers pins the ensemble unless it fails", async () => {
  const cluster = await new PlacedCluster([...three, "n4"]).begin(1, { members: ["n1"] });
  const { admin } = cluster.app;
  for (const replicas of [3, 2]) {
    await cluster.result(admin.place("e0", { replicas }));
    await cluster.settled();
    expect([await wanted(cluster), (await cluster.view("e0")).split(",").length]).toEqual([
      `placed ${replicas}`,
      replicas,
    ]);
  }
  const view = (await cluster.view("e0")).split(",");
  const [free = "", dead = ""] = [...three, "n4"].filter((name) => !view.includes(name));
  cluster.crash(dead);
  expect(await cluster.end(admin.updateMembers("e0", [{ add: dead }, { remove: view[0] ?? "" }]))).toBe("UNAVAILABLE");
  expect(await wanted(cluster)).toBe("placed 2");
  await cluster.result(admin.updateMembers("e0", [{ add: free }]));
  expect(await wanted(cluster)).toBe("pinned 3");
  await cluster.result(admin.deleteEnsemble("e0"));
  await cluster.result(admin.ensureEnsemble("e0", { members: [free], reuseName: true }));
  expect(await wanted(cluster)).toBe("pinned 1");
});

it("M8: a pinned ensemble wants its replicas after a removal, until an operator adds or accepts", async () => {
  const cluster = await new PlacedCluster([...three, "n4"]).begin(1, { members: [...three, "n4"] });
  const { admin } = cluster.app;
  for (const node of ["n4", "n3"]) await cluster.result(admin.remove(node));
  cluster.start(["n5"]);
  await cluster.eventually(async () => (await cluster.view("root")) === "n1,n2,n5");
  expect(await cluster.problems()).toContain(
    "ensemble e0 has 2 of 4 replicas: call quorate cluster members e0 --add n5, or keep it so with --accept",
  );
  expect(cluster.member("n1").node.status().problems).toEqual([]);
  await cluster.result(admin.updateMembers("e0", [{ add: "n5" }]));
  expect(await wanted(cluster)).toBe("pinned 4");
  await cluster.result(cluster.commands.accept("e0"));
  expect([await wanted(cluster), await cluster.problems()]).toEqual(["pinned 3", []]);
  await cluster.result(admin.updateMembers("e0", [{ remove: "n5" }]));
  expect(await wanted(cluster)).toBe("pinned 2");
});

it("stepDown hands over to its target, unless that is down", async () => {
  const cluster = await new PlacedCluster().begin(1);
  for (const to of ["n3", "n1", "n1", "n2"]) {
    await cluster.eventually(async () => (await cluster.problems()).length === 0);
    await cluster.result(cluster.app.admin.stepDown("e0", { to }));
    expect((await cluster.serving("e0")).name).toBe(to);
  }
  cluster.crash("n3");
  await cluster.clock.advance(1000);
  expect([await cluster.end(cluster.app.admin.stepDown("e0", { to: "n3" })), cluster.leader("e0")?.name]).toEqual([
    "UNAVAILABLE",
    "n2",
  ]);
});
