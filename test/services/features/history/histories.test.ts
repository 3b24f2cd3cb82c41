/** The setting, the limits and the end of histories (docs/guides/HISTORY.md). */
import { expect, it } from "vitest";
import { baseFeatures, ownVersions } from "#protocol/cluster/features";
import { goneHistoryMs, headKeyOf, historiesEnd, historiesStart } from "#protocol/operations/history";
import { readPage } from "#services/features/lists/client/list";
import { internalsOf } from "#services/cluster/client-internals";
import { startTestCluster } from "#api/testing";
import { ensembleName } from "#simulation/cluster";
import { settings } from "#test/support/test-cluster";
import { beginStory } from "#test/verification/scenarios/story";
import { TestCluster } from "../../node/cluster.ts";
import { puts } from "../transactions/bank.ts";
import { brief, keeping } from "./keeping.ts";

it("an existing value begins its history, without a time or a user", async () => {
  const { client, store, end, codeOf } = await keeping(0);
  const { version } = await end(store.put("k", "old"));
  expect(await codeOf(store.history("k"))).toBe("INVALID_ARGUMENT");
  await end(client.admin.ensureEnsemble("demo", { history: 5 }));
  expect(await end(store.history("k"))).toEqual([{ type: "put", value: "old", version }]);
  await end(store.delete("k"));
  expect(await end(store.history("k"))).toEqual([
    { type: "put", value: "old", version },
    { type: "delete", atMs: expect.any(Number), user: "any" },
  ]);
});

it("an existing value that expires keeps its revision, whenever it has got its lifetime", async () => {
  const { cluster, client, store, end, told } = await keeping(0);
  const session = await end(store.session());
  await end(store.put("ttl", 1, { ttlMs: 20_000 }));
  await end(store.put("session", 2, { session }));
  await end(store.put("touched", 3));
  await end(client.admin.ensureEnsemble("demo", { history: 5 }));
  await cluster.clock.advance(2000);
  await end(store.touch("touched", 500));
  await end(session.end());
  await cluster.clock.advance(30_000);
  for (const [at, key] of ["ttl", "session", "touched"].entries()) expect(await told(key)).toEqual([at + 1, "expire"]);
});

it("an existing value that expires keeps its revision if the leader crashes right after the option is set", async () => {
  const { cluster, client, store, end, told } = await keeping(0);
  await end(store.put("k", 1, { ttlMs: 25_000 }));
  await end(client.admin.ensureEnsemble("demo", { history: 2 }));
  cluster.kill((await cluster.serving()).name);
  await cluster.clock.advance(50_000);
  expect(await told("k")).toEqual([1, "expire"]);
});

it.each([false, true])("a lower number erases the surplus of keys that nobody writes: crash %s", async (crashes) => {
  const { cluster, client, store, end, told } = await keeping(9);
  const counts = [1, 3, 4, 9, 14];
  for (const count of counts) for (let n = 1; n <= count; n += 1) await end(store.put(`k${count}`, n));
  await cluster.clock.advance(5000);
  await end(client.admin.ensureEnsemble("demo", { history: 3 }));
  if (crashes) cluster.kill((await cluster.serving()).name);
  await cluster.clock.advance(20_000);
  await end(client.admin.ensureEnsemble("demo", { history: 9 }));
  for (const count of counts)
    expect(await told(`k${count}`)).toEqual([count - 2, count - 1, count].filter((n) => n > 0));
});

it("the number can change, also through a node, and stays without the option", async () => {
  const { cluster, client, store, end, told } = await keeping(4);
  for (let n = 1; n <= 6; n += 1) await end(store.put("k", n));
  await end(cluster.members.get("n2")!.node.ensureEnsemble("demo", { history: 2 }));
  expect(await told("k")).toEqual([5, 6]);
  await end(store.put("k", 7));
  await end(client.admin.ensureEnsemble("demo", { history: 3 }));
  await end(client.admin.ensureEnsemble("demo", { members: ["n1"] }));
  for (const n of [8, 9]) await end(store.put("k", n));
  expect(await told("k")).toEqual([7, 8, 9]);
});

it.each([0, 65, 1.5, "3", null])("the number %j is refused", async (history) => {
  const { client, codeOf } = await keeping(0);
  expect(await codeOf(client.admin.ensureEnsemble("demo", { history } as never))).toBe("INVALID_ARGUMENT");
});

it("a history of large values takes several pages, and a commit may delete many of them", async () => {
  const { client, store, end } = await keeping(0);
  const many = Array.from({ length: 30 }, (_, at) => `k${at}`);
  for (const key of many) await end(store.put(key, new Uint8Array(400_000)));
  await end(client.admin.ensureEnsemble("demo", { history: 4 }));
  await end(many.reduce((atomic, key) => atomic.delete(key), store.atomic()).commit());
  for (const n of [1, 2]) await end(store.put("k0", new Uint8Array(400_000 + n)));
  const lengths = (await end(store.history("k0"))).map((one) => (brief(one) as Uint8Array).length);
  expect(lengths).toEqual([400_000, "delete".length, 400_001, 400_002]);
});

it("the next leader completes a write whose revision has reached nobody", async () => {
  const { cluster, store, end, told } = await keeping(3);
  await end(store.put("k", 1));
  cluster.loses = (_, batch) => puts(batch, headKeyOf("k"));
  await end(store.put("k", 2));
  cluster.kill((await cluster.serving()).name);
  cluster.loses = () => false;
  expect(await told("k")).toEqual([1, 2]);
});

it("the end of a session is a revision with a time", async () => {
  const { cluster, store, end } = await keeping(3);
  const session = await end(store.session());
  await end(store.put("k", 1, { session }));
  await end(session.end());
  await cluster.clock.advance(1000);
  cluster.kill((await cluster.serving()).name);
  expect((await end(store.history("k"))).at(-1)).toEqual({ type: "expire", atMs: expect.any(Number) });
});

it("the history of an absent key ends after a week, and its keys go", async () => {
  await using cluster = await startTestCluster({ nodes: 1, ensembles: ["e"], settings });
  const client = await cluster.connect();
  await client.admin.ensureEnsemble("e", { history: 3 });
  const store = client.ensemble("e");
  for (const key of ["deleted", "back", "kept"]) await store.put(key, 1);
  await Promise.all([store.delete("deleted"), store.delete("back"), store.put("expired", 1, { ttlMs: 1000 })]);
  await store.put("back", 2);
  const lengths = () =>
    Promise.all(["deleted", "expired", "back", "kept"].map(async (key) => (await store.history(key)).length));
  const stored = async () => {
    const range = { prefix: "", start: historiesStart, end: historiesEnd };
    const page = { after: "", reverse: false, values: false, limit: 100 };
    return (await readPage(internalsOf(client).ports.requests, "e", range, page, {})).entries.length;
  };
  await cluster.advance(2000);
  await expect.poll(stored).toBe(3 + 3 + 4 + 2);
  await cluster.advance(goneHistoryMs - 3_600_000);
  expect(await lengths()).toEqual([2, 2, 3, 1]);
  await cluster.advance(goneHistoryMs / 10);
  expect(await lengths()).toEqual([0, 0, 3, 1]);
  await expect.poll(stored).toBe(4 + 2);
});

it("a new leader records an expiry that its predecessor has not", async () => {
  const { cluster, store, end } = await keeping(3);
  await end(store.put("k", 1, { ttlMs: 1000 }));
  const { name } = await cluster.serving();
  cluster.loses = (_, batch) => puts(batch, "\u0000commits");
  await cluster.clock.advance(1500);
  cluster.kill(name);
  let records = 0;
  cluster.loses = (_, batch) => ((records += Number(puts(batch, `${headKeyOf("k")}1`))), false);
  await cluster.serving();
  await cluster.clock.advance(3000);
  expect(records).toBeGreaterThan(0);
});

const damages = { key: "k", head: headKeyOf("k"), "oldest slot": `${headKeyOf("k")}0`, setting: "\u0000about" };
it.each(Object.entries(damages).flatMap((one) => [1, 3].map((nodes) => [...one, nodes] as const)))(
  "a damaged %s (%j) on each of %i nodes blocks no write",
  async (what, damaged, nodes) => {
    const s = beginStory("damaged history", { nodes });
    const { client, ensemble } = s.client();
    await s.wait(5000);
    await s.settle(client.api.admin.ensureEnsemble(ensembleName, { history: 2 }));
    for (const key of ["k", "k", "other"]) await s.settle(ensemble.put(key, "old"));
    await s.wait(2000);
    for (const name of s.cluster.nodeNames) s.cluster.crash(name);
    for (const name of s.cluster.nodeNames) expect(s.cluster.host(name).disk.rot(ensembleName, damaged)).toBe(true);
    for (const name of s.cluster.nodeNames) s.cluster.start(name);
    await s.wait(5000);
    await s.settle(ensemble.put("k", "new"));
    const expected = what === "setting" ? ["old", "old", "new"] : ["old", "new"];
    expect((await s.settle(ensemble.history("k"))).map(brief)).toEqual(expected);
  },
);

it("a user reads only the histories of its keys, and cannot change the number", async () => {
  const s = beginStory("rights of histories");
  const { client, ensemble } = s.client();
  await s.wait(5000);
  await s.settle(client.api.admin.ensureEnsemble(ensembleName, { history: 2 }));
  await s.settle(ensemble.put("6/safe", "secret"));
  await s.settle(client.api.admin.setAccess("guest", { write: [`${ensembleName}/6/s.`, `${ensembleName}/6/6`] }));
  await s.wait(3000);
  const guest = s.cluster.client("guest", 5000, undefined, "guest");
  const listed = readPage(
    internalsOf(guest.api).ports.requests,
    ensembleName,
    { prefix: headKeyOf("6/safe"), start: "", end: "" },
    { after: "", reverse: false, values: true, limit: 9 },
    {},
  );
  const revision = { number: 0, type: "delete", version: "", value: new Uint8Array(), atMs: 1, user: "ann" } as const;
  const calls = [
    guest.ensemble.history("6/safe"),
    guest.ensemble.purge("6/safe"),
    listed,
    guest.api.admin.ensureEnsemble(ensembleName, { history: 1 }),
    internalsOf(guest.ensemble).adoptHistory("6/s.", [revision], {}),
    guest.ensemble.revoke("6/s.").then(() => guest.ensemble.lock("6/s.", () => guest.ensemble.revoke("6/s."))),
    guest.api.admin.ensureEnsemble(ensembleName, { history: 2 }),
    guest.ensemble.history("6/s."),
  ];
  const codes = await s.settle(
    Promise.all(
      calls.map((call) =>
        call.then(
          () => "ok",
          ({ code }) => code,
        ),
      ),
    ),
  );
  expect(codes).toEqual([...Array.from({ length: 6 }, () => "FORBIDDEN"), "ok", "ok"]);
});

it("a leader of the previous release is not sent the new requests", async () => {
  const cluster = new TestCluster(["n1"]);
  cluster.versions = { ...ownVersions, features: baseFeatures, release: "0.10.0" };
  cluster.start();
  await cluster.serving();
  const client = cluster.client("app");
  const store = client.ensemble("demo");
  for (const call of [store.history("k"), store.purge("k"), client.admin.ensureEnsemble("demo", { history: 2 })].map(
    (one) => one.catch((error) => error),
  ))
    expect(await cluster.result(call)).toMatchObject({
      code: "INVALID_ARGUMENT",
      message: expect.stringContaining("finalize"),
    });
});
