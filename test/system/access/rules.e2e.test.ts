/** Rights of users, as data of the cluster: what leaders let through, and what they refuse. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { connect, type QuorateClient, type QuorateNode, startNode } from "#api/quorate";
import { startTestNats, type TestNats } from "#test/support/nats-server";

let nats: TestNats;
let directory: string;
let node: QuorateNode;
const open: { close(): Promise<unknown> }[] = [];

async function as(user: string): Promise<QuorateClient> {
  const client = await connect({ cluster: "demo", servers: nats.url, user });
  open.push(client);
  return client;
}

beforeAll(async () => {
  nats = await startTestNats();
  directory = await mkdtemp(join(tmpdir(), "quorate-rules-"));
  const options = { cluster: "demo", servers: nats.url, backend: "memory" } as const;
  node = await startNode({ ...options, name: "n1", members: ["n1"], dataDir: directory });
  await node.whenJoined();
  await node.ready("root");
  for (const ensemble of ["accounts", "stock"]) await node.createEnsemble(ensemble, { members: ["n1"] });
});
afterAll(async () => {
  await Promise.all(open.map((one) => one.close()));
  await node.stop();
  await nats.stop();
  await rm(directory, { recursive: true, force: true });
});

const forbidden = (what: string) => ({ code: "FORBIDDEN", message: expect.stringContaining(what) as string });

it("are all there while there is no rule; then a user may do what its rule says, and others nothing", async () => {
  const [alice, bob, operator] = [await as("alice"), await as("bob"), await as("ops")];
  await alice.ensemble("accounts").put("orders/1", "a");
  await bob.ensemble("stock").put("k", "b");
  expect(await operator.admin.access()).toEqual({});

  const rights = { read: ["accounts/*"], write: ["accounts/orders/"] };
  expect(await operator.admin.setAccess("alice", rights)).toEqual({ alice: rights });
  const accounts = alice.ensemble("accounts");
  expect((await accounts.put("orders/1", "c")).value).toBe("c");
  expect((await accounts.get("orders/1"))?.value).toBe("c");
  expect(await accounts.get("other")).toBeUndefined();
  await expect(accounts.put("other", 1)).rejects.toMatchObject(
    forbidden('the user alice may not write "accounts/other"'),
  );
  await expect(accounts.settle("other")).rejects.toMatchObject(forbidden("write"));
  await expect(alice.ensemble("stock").get("k")).rejects.toMatchObject(forbidden('may not read "stock/k"'));
  await expect(alice.ring("users").get("k")).rejects.toMatchObject(forbidden('read "ring:users/k"'));
  await expect(bob.ensemble("accounts").get("orders/1")).rejects.toMatchObject(forbidden("bob"));
  // The cluster state names all ensembles.
  await expect(bob.ensemble("root").get("cluster")).rejects.toMatchObject(forbidden("root/cluster"));

  await operator.admin.setAccess("bob", { write: ["*"] });
  expect((await bob.ensemble("stock").put("k", 2)).value).toBe(2);
  await bob.ring("users").put("k", 1);
  await operator.admin.setAccess("alice", { write: ["ring:users/*"] });
  await alice.ring("users").put("k", 2);
  for (const bucket of ["others", "users/k", "users2"])
    await expect(alice.ring(bucket).get("k")).rejects.toMatchObject(forbidden("ring:"));
  await operator.admin.setAccess("alice", null);
  await expect(accounts.get("orders/1")).rejects.toMatchObject(forbidden("alice"));
  expect(await operator.admin.setAccess("bob", null)).toEqual({ nodes: { read: [], write: [] } });
  await expect(bob.ensemble("stock").get("k")).rejects.toMatchObject(forbidden("bob"));
  await operator.admin.openAccess();
  expect((await accounts.get("orders/1"))?.value).toBe("c");
});

it.each(["", "a b/", "/x", "accounts\n/", 5])("refuse the pattern %j", async (pattern) => {
  const operator = await as("ops");
  await expect(operator.admin.setAccess("alice", { read: [pattern as string] })).rejects.toMatchObject({
    code: "INVALID_ARGUMENT",
  });
});
