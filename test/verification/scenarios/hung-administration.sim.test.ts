/** Every call of the administration works while the disk of any one node hangs. Source: RECOVERY.md, "A disk hangs". */
import { expect, test } from "vitest";
import { internalsOf } from "#services/cluster/client-internals";
import { MemoryVnodeStore } from "#services/ring/store/vnode-memory";
import type { AdminClient } from "#services/types/public-types";
import { Cluster } from "#simulation/cluster";

const first = ["n1", "n2", "n3"];

async function begin(seed: string) {
  const cluster = new Cluster({
    seed,
    nodes: 6,
    ensembles: {},
    members: first,
    settings: { ringPartitions: 8 },
    vnodes: (disk, defer) => new MemoryVnodeStore({ disk, defer }),
  });
  for (const name of [...first, "n4", "n5"]) cluster.start(name);
  const { api } = cluster.client("ops");
  const pass = (ms: number) => cluster.runUntil(cluster.nowMs + ms);
  /** Resolves with "ok", or with the call's error. */
  const outcome = async (call: Promise<unknown>): Promise<string> => {
    let end = "";
    call.then(
      () => (end = "ok"),
      (error: { code: string; message: string }) => (end = `${error.code}: ${error.message}`),
    );
    await cluster.runUntil(cluster.nowMs + 120_000, () => end !== "");
    return end;
  };
  await pass(5000);
  for (const name of ["kept", "doomed"])
    expect(await outcome(api.admin.ensureEnsemble(name, { members: first }))).toBe("ok");
  expect(await outcome(api.admin.ensureKeyspace("old", { shards: 2, replicas: 3 }))).toBe("ok");
  await pass(3000);
  return { cluster, api, pass, outcome };
}

type Call = (admin: AdminClient, hung: string, cluster: Cluster) => Promise<unknown>;

const calls: Readonly<Record<string, Call>> = {
  access: (admin) => admin.access(),
  setAccess: (admin) => admin.setAccess("ann", { read: ["*"] }),
  clearAccess: (admin) => admin.setAccess("ann", null),
  openAccess: (admin) => admin.openAccess(),
  createEnsemble: (admin) => admin.createEnsemble("made", { members: first }),
  ensureEnsemble: (admin) => admin.ensureEnsemble("ensured", { replicas: 3 }, { timeoutMs: 5000 }),
  ensureKeyspace: (admin) => admin.ensureKeyspace("new", { shards: 2, replicas: 3 }, { timeoutMs: 5000 }),
  deleteEnsemble: (admin) => admin.deleteEnsemble("doomed"),
  deleteKeyspace: (admin) => admin.deleteKeyspace("old"),
  finalize: (admin) => admin.finalize(),
  pause: (admin) => internalsOf(admin).setPaused(true),
  resume: (admin) => internalsOf(admin).setPaused(false),
  plan: (admin) => internalsOf(admin).plan(),
  accept: (admin) => internalsOf(admin).accept("kept"),
  cancelRemoval: (admin) => internalsOf(admin).cancelRemoval("n2"),
  stepDown: (admin) => admin.stepDown("kept"),
  updateMembers: (admin, hung) =>
    admin.updateMembers("kept", hung === "n4" ? [{ remove: "n1" }] : [{ add: "n4" }, { remove: hung }]),
  place: (admin) => admin.place("kept", { replicas: 3 }),
  join: (_, __, cluster) => (cluster.start("n6"), cluster.node("n6")?.whenJoined({ timeoutMs: 5000 }) as Promise<void>),
};

const cases = [...first, "n4"].flatMap((hung) => [0, 20_000].map((hungMs) => [hung, hungMs] as const));

test.each(cases)("all calls in turn succeed if the disk of %s has hung for %i ms", async (hung, hungMs) => {
  const { cluster, api, pass, outcome } = await begin(`hung ${hung}`);
  expect(await outcome(api.admin.setAccess("any", { write: ["*"] }))).toBe("ok");
  cluster.host(hung).disk.hang();
  await pass(hungMs);
  const outcomes: Record<string, string> = {};
  for (const [name, call] of Object.entries(calls)) outcomes[name] = await outcome(call(api.admin, hung, cluster));
  expect(outcomes).toEqual(Object.fromEntries(Object.keys(calls).map((name) => [name, "ok"])));
  expect(cluster.violations).toEqual([]);
});

test.each(Object.keys(calls))(
  "%s succeeds as the first call after the disk of root's leader has hung",
  async (name) => {
    const { cluster, api, outcome } = await begin(`hung leader ${name}`);
    expect(await outcome(api.admin.setAccess("any", { write: ["*"] }))).toBe("ok");
    const hung = cluster.leader("root") ?? "";
    cluster.host(hung).disk.hang();
    expect(await outcome((calls[name] as Call)(api.admin, hung, cluster))).toBe("ok");
  },
);

test.each(first)("a removal names %s while its disk hangs, and succeeds when that node is stopped", async (hung) => {
  const { cluster, api, outcome } = await begin(`removal of ${hung}`);
  expect(await outcome(api.ring("b").put("k", 1))).toBe("ok");
  cluster.host(hung).disk.hang();
  for (const node of [hung, "n5"]) expect(await outcome(api.admin.remove(node))).toMatch(`or stop ${hung}`);
  cluster.crash(hung);
  expect(await outcome(api.admin.remove(hung))).toBe("ok");
});

test.each([...first, "n4"])("the first access rule is refused while %s cannot store it", async (hung) => {
  const { cluster, api, outcome } = await begin(`first rule ${hung}`);
  cluster.host(hung).disk.hang();
  expect(await outcome(api.admin.setAccess("any", {}))).toMatch(`UNAVAILABLE: no rule was set`);
  const rules = api.admin.access();
  await outcome(rules);
  expect(await rules).toEqual({});
});
