/** Nodes are replaced by those of a newer release. Source: docs/internals/decisions/0022-features.md. */
import { describe, expect, it } from "vitest";
import { baseFeatures, ownVersions, type Versions } from "#protocol/cluster/features";
import { TestCluster } from "../../node/cluster.ts";

const nodes = ["n1", "n2", "n3"];
const previous = { ...ownVersions, features: baseFeatures, release: "0.10.0" };
const tooOld = { ...previous, release: "0.9.0" };

async function formedBy(versions: Versions) {
  const cluster = new TestCluster(nodes, { ensembles: [], first: nodes });
  cluster.versions = versions;
  cluster.start();
  await cluster.serving("root");
  const client = cluster.client("operator", { timeoutMs: 10_000 });
  const replace = async (name: string, by: Versions): Promise<void> => {
    cluster.kill(name);
    cluster.versions = by;
    await cluster.result(cluster.make(name).node.start());
    await cluster.clock.advance(3000);
  };
  return { cluster, client, replace, status: () => cluster.result(client.status()) };
}

it("a gated feature is enabled only when all nodes know it, and then for ever", async () => {
  const next = { ...ownVersions, features: [...ownVersions.features, "next"] };
  const { cluster, client, replace, status } = await formedBy(ownVersions);
  for (const name of ["n1", "n2"]) await replace(name, next);
  await expect(cluster.result(client.admin.finalize())).rejects.toThrow("node n3 runs an older version, without next");
  await replace("n3", next);
  expect(await status()).toMatchObject({ heldBack: ["next"] });
  await replace("n3", ownVersions);
  await replace("n3", next);
  expect(await cluster.result(client.admin.finalize())).toContain("next");
  await cluster.clock.advance(2000);
  expect(await status()).toMatchObject({ heldBack: [] });
  await expect(replace("n2", ownVersions)).rejects.toThrow(
    "the cluster uses what this version of Quorate does not know",
  );
});

it("a cluster that lacks base features stores them by itself, and no gated one", async () => {
  const { status, replace } = await formedBy({ ...ownVersions, features: [] });
  for (const name of nodes) await replace(name, ownVersions);
  expect((await status()).heldBack).toEqual(ownVersions.features.filter((one) => !baseFeatures.includes(one)));
});

describe("beside a node from before the previous release", () => {
  const refusal = {
    code: "CONFIG",
    message: expect.stringContaining("n3 runs a release before 0.10.0: stop all nodes"),
  };
  /** Makes the hellos of n3 name that release. */
  function disguise(cluster: TestCluster): void {
    const { bus } = cluster.member("n3");
    const publish = bus.publish.bind(bus);
    bus.publish = (channel, messages) =>
      publish(
        channel,
        messages.map((one) => (one.type === "hello" ? { ...one, versions: tooOld } : one)),
      );
  }

  it("a directory's first start with this release is refused, and so is the next attempt", async () => {
    const { cluster, replace } = await formedBy(previous);
    disguise(cluster);
    for (let attempt = 0; attempt < 2; attempt += 1)
      await expect(replace("n1", ownVersions)).rejects.toMatchObject(refusal);
  });

  it("upgraded nodes restart and serve", async () => {
    const { cluster, client, replace } = await formedBy(ownVersions);
    disguise(cluster);
    for (const name of ["n1", "n2"]) await replace(name, ownVersions);
    await cluster.result(client.admin.createEnsemble("kv", { members: ["n1", "n2"] }));
    expect(await cluster.result(client.ensemble("kv").put("k", 1))).toMatchObject({ value: 1 });
  });
});

it.each([undefined, "0.9.0"])("a client that names the release %s is told to upgrade", async (release) => {
  const { cluster, client } = await formedBy(ownVersions);
  await cluster.result(client.admin.createEnsemble("kv", { members: nodes }));
  const bus = cluster.network.bus("old", "old");
  const publish = bus.publish.bind(bus);
  bus.publish = (channel, messages) =>
    publish(
      channel,
      messages.map((one) => (one.type === "locate" ? { ...one, release } : one)),
    );
  const old = cluster.client("old", { bus, boot: "old" });
  const refusal = { code: "UNAVAILABLE", message: expect.stringContaining("upgrade this client") };
  await expect(cluster.result(old.ensemble("kv").put("k", 1))).rejects.toMatchObject(refusal);
  await expect(cluster.result(old.status())).rejects.toMatchObject(refusal);
});

it("a new cluster uses everything from the beginning", async () => {
  const cluster = new TestCluster(nodes, { ensembles: [], first: nodes });
  cluster.start();
  await cluster.until(() => nodes.every((name) => cluster.member(name).node.status().membership.id !== null));
  const stored = cluster.member("n2").storage.manager() ?? new Uint8Array();
  expect(new TextDecoder().decode(stored)).toContain(`"features":${JSON.stringify(ownVersions.features)}`);
});

it("finalize waits for a node that is slow to say its version", async () => {
  const cluster = new TestCluster(nodes, { ensembles: [], first: nodes });
  cluster.start();
  await cluster.until(() => nodes.every((name) => cluster.member(name).node.status().membership.id !== null));
  const resume = cluster.pause(cluster.member("n3"));
  const finalized = cluster.client().admin.finalize({ timeoutMs: 20_000 }).catch(String);
  await cluster.clock.advance(1000);
  resume();
  expect(await cluster.result(finalized)).toEqual(ownVersions.features);
});
