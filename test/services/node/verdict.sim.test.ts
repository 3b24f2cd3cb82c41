/** docs/operations/MONITORING.md, "Health": the verdict is made from the nodes' own lists, and what is unknown is never healthy. */
import { expect, it, vi } from "vitest";
import { commitRecordKey } from "#protocol/operations/commit";
import type { Finding } from "#protocol/cluster/health";
import { MemoryVnodeStore } from "#services/ring/store/vnode-memory";
import { form, three } from "../ring/simulated-ring.ts";
import { TestCluster } from "./cluster.ts";

type Formed = Awaited<ReturnType<typeof form>>;

const kinds = (findings: readonly Finding[]) => findings.map(({ kind, node }) => [kind, node].join(" ").trim());
const problemsOf = async ({ run, api }: Formed) => kinds((await run(() => api.health())).problems);
const ownList = ({ cluster }: Formed, name: string) => cluster.node(name)?.status().problems;

async function untilHealthy(formed: Formed) {
  for (let tries = 0; tries < 200 && (await problemsOf(formed)).length > 0; tries += 1) await formed.pass(100);
  expect(await problemsOf(formed)).toEqual([]);
}

async function fill({ run, ring }: Formed, keys: number) {
  await run(() => Promise.all(Array.from({ length: keys }, (_, n) => ring.put(`k${n}`, "v", { w: 3 }))));
}

/** Requests make the handoffs keep to their rate. */
function keepBusy({ cluster, clock, ring }: Formed) {
  clock.enter(() => void ring.get("k0").catch(() => undefined));
  cluster.time.after(200_000, () => keepBusy({ cluster, clock, ring } as Formed));
}

function wipe({ cluster }: Formed, name: string) {
  cluster.crash(name);
  cluster.replaceDisk(name);
  cluster.host(name).vnodeDisk.clear();
  cluster.start(name);
}

it("a node with a new disk has a problem at every moment until the ring's data is there", async () => {
  const formed = await form({ ringHandoffRate: 50 });
  await fill(formed, 300);
  keepBusy(formed);
  wipe(formed, "n3");
  await formed.pass(3000);
  expect(await problemsOf(formed)).toEqual(["ring-not-ready n3"]);
  const { health } = await formed.run(() => formed.api.status());
  expect(health?.problems).toEqual([
    { kind: "ring-not-ready", node: "n3", message: "node n3 still copies the ring's data from n1, n2" },
  ]);
  await untilHealthy(formed);
  wipe(formed, "n2");
  for (let ms = 0; ms < 60_000 && ownList(formed, "n2")?.length !== 0; ms += 1) await formed.pass(1);
  expect(formed.cluster.node("n2")?.status().ring).toMatchObject({ state: "settled", keys: 300 });
});

it("a node that cannot ask the others about the ring's data is not ready", async () => {
  const formed = await form();
  await fill(formed, 10);
  formed.cluster.crash("n3");
  formed.cluster.host("n3").vnodeDisk.clear();
  formed.cutOff("n3", "cut");
  formed.cluster.start("n3");
  await formed.pass(5000);
  expect(ownList(formed, "n3")).toContain("n3 still copies the ring's data from n1, n2");
});

it("a node whose ring has no open store is not ready", async () => {
  const formed = await form();
  formed.cluster.crash("n3");
  const open = vi.spyOn(MemoryVnodeStore.prototype, "open").mockRejectedValue(new Error("EIO"));
  formed.cluster.start("n3");
  await formed.pass(3000);
  expect(await problemsOf(formed)).toEqual(["ring-not-ready n3"]);
  open.mockRestore();
  await untilHealthy(formed);
});

it("the cluster is not healthy while the ring moves, although each node is ready", async () => {
  const formed = await form({ ringHandoffRate: 50, rootPeers: 3 });
  await fill(formed, 300);
  keepBusy(formed);
  formed.cluster.start("n4");
  await formed.pass(3000);
  expect([await problemsOf(formed), ownList(formed, "n4")]).toEqual([["ring-moving"], []]);
  await untilHealthy(formed);
  const { ring = {} } = await formed.run(() => formed.api.status());
  expect(Object.values(ring).reduce((sum, { keys }) => sum + keys, 0)).toBe(900);
});

it("a node that is cut off from the others is a problem, although it answers the client", async () => {
  const formed = await form();
  const cut = three.find((name) => name !== formed.cluster.leader("root")) ?? "";
  for (const other of three) formed.cluster.network.cut(other, cut);
  await formed.pass(3000);
  expect(await problemsOf(formed)).toEqual([`member-not-ready ${cut}`]);
});

it("silent nodes are problems, and so is a cluster of which no node answers", async () => {
  const formed = await form();
  formed.cluster.crash("n3");
  await formed.pass(3000);
  expect(await problemsOf(formed)).toEqual(["node-down n3"]);
  formed.cluster.crash("n2");
  await formed.pass(3000);
  expect(await problemsOf(formed)).toEqual(["node-down n2", "node-down n3", "no-leader"]);
  formed.cluster.crash("n1");
  expect(await formed.run(() => formed.api.health())).toMatchObject({
    healthy: false,
    problems: [{ kind: "no-answer" }],
  });
});

it("a leader that refuses all requests is a problem, and one damaged value of a lone member is a warning", async () => {
  const cluster = new TestCluster(["n1"], { ensembles: [], first: ["n1"] });
  cluster.start();
  const client = cluster.client();
  const store = client.ensemble("e");
  await cluster.result(cluster.member("n1").node.whenJoined());
  await cluster.result(client.admin.ensureEnsemble("e", { members: ["n1"] }));
  await cluster.result(store.atomic().put("a", 1).put("b", 2).commit());
  const damage = (key: string) => {
    const { storage } = cluster.member("n1");
    const read = storage.read.bind(storage);
    return vi.spyOn(storage, "read").mockImplementation((ensemble, asked) => {
      const found = read(ensemble, asked);
      return asked === key && found.kind === "found"
        ? { kind: "damaged", where: "object", what: "a bit has flipped" }
        : found;
    });
  };
  const verdict = async () => {
    const { problems, warnings } = await cluster.result(client.health());
    return [kinds(problems), kinds(warnings)];
  };
  const spy = damage("a");
  await expect(cluster.result(store.get("a"))).rejects.toMatchObject({ code: "CORRUPT" });
  expect(await verdict()).toEqual([[], ["damaged-keys n1"]]);
  spy.mockRestore();
  expect(await verdict()).toEqual([[], []]);

  cluster.kill("n1");
  cluster.start();
  damage(commitRecordKey);
  await cluster.serving("root");
  await expect(cluster.result(store.get("b"))).rejects.toMatchObject({ code: "CORRUPT" });
  expect(await verdict()).toEqual([["ensemble-refuses n1"], []]);
  expect(await cluster.member("n1").node.metrics()).toMatch(/^quorate_ready 0$/m);
});
