/** Nodes are replaced one at a time by those of a newer version. Source: docs/internals/decisions/0022-features.md. */
import "#services/features/locks/client/locks";
import { expect, it } from "vitest";
import { QuorateError } from "#common/errors";
import { ownVersions } from "#protocol/cluster/features";
import { olderVersions, TestCluster } from "../../node/cluster.ts";

const nodes = ["n1", "n2", "n3"];

it("what a new version adds is used only when all nodes know it, and then for ever", async () => {
  const cluster = new TestCluster(nodes, { ensembles: [], first: nodes });
  const client = cluster.client("operator", { timeoutMs: 3000 });
  const end = async <T>(work: Promise<T>): Promise<T | string> => {
    let result: { readonly value: T | string } | undefined;
    work.then(
      (value) => (result = { value }),
      (error: unknown) => (result = { value: error instanceof QuorateError ? error.message : String(error) }),
    );
    await cluster.until(() => result !== undefined);
    return result?.value ?? "";
  };
  const replace = async (name: string): Promise<void> => {
    cluster.kill(name);
    cluster.start([name]);
    await cluster.until(() => /leading|following/.test(cluster.states("kv")[name] ?? ""));
  };
  const put = () => end(client.ensemble("kv").put("k", 1, { ttlMs: 60_000 }));

  cluster.versions = olderVersions;
  cluster.start();
  await cluster.until(() => nodes.every((name) => cluster.member(name).node.status().membership.id !== null));
  await end(client.admin.createEnsemble("kv", { members: nodes }));
  await cluster.until(() => cluster.leader("kv") !== undefined);
  expect(await end(client.status())).toMatchObject({ heldBack: [] });
  const commit = () => end(client.ensemble("kv").atomic().put("a", 1).put("b", 2).commit());
  expect(await commit()).toMatch(/runs a version without transactions/);

  cluster.versions = ownVersions;
  for (const name of ["n1", "n2"]) await replace(name);
  expect(await end(client.status())).toMatchObject({
    heldBack: ownVersions.features,
    versions: { n3: olderVersions },
  });
  expect(await end(client.admin.finalize())).toMatch(
    /node n3 runs an older version, without copied-epochs, .*expiry, expiry-clock, keyspaces, missed-writes, nul-keys, parts/,
  );
  await replace("n3");
  expect(await put()).toMatch(/entries cannot expire until every node runs this version/);
  expect(await commit()).toMatch(/transactions cannot write until every node runs this version/);
  const kv = client.ensemble("kv");
  expect(await end(kv.put("\u0000a", 1))).toMatch(/keys cannot begin with U\+0000 until every node runs this version/);
  expect(await end(kv.lock("job", (guard) => kv.put("k", 1, { guard, ttlMs: 60_000 })))).toMatch(/cannot expire/);

  // The version before the list of features refuses a directory by this number alone.
  const format = () => /"format":\d+/.exec(new TextDecoder().decode(cluster.member("n2").storage.manager()))?.[0];
  const before = format();
  // An older version cannot read a peer's record that has a copied epoch.
  const { trusted, copiedEpoch } = cluster.member("n2").storage.record("kv/n2") ?? {};
  expect([trusted, copiedEpoch]).toEqual([true, undefined]);
  expect(await end(client.admin.finalize())).toEqual(ownVersions.features);
  await cluster.clock.advance(2000);
  expect(await end(client.status())).toMatchObject({ heldBack: [] });
  expect(await put()).toMatchObject({ value: 1 });
  expect(await commit()).toHaveProperty("versions");
  expect(format()).not.toBe(before);

  cluster.versions = olderVersions;
  cluster.kill("n2");
  expect(await end(cluster.make("n2").node.start())).toMatch(
    /the cluster uses what this version of Quorate does not know/,
  );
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
