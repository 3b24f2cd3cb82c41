// @module-tag slow
/** PROTOCOL R34: a recovery also keeps the writes of a former member that still has its copy. */
import { expect, it } from "vitest";
import { TestCluster } from "./cluster.ts";

const names = ["n1", "n2", "n3", "n4", "n5"];

it.each(["n1", "n2"])("a recovery on %s has the write that a member lacks and a former member has", async (node) => {
  const cluster = new TestCluster(names, { ensembles: [], first: names });
  const joined = cluster.start().map((member) => member.node.whenJoined({ timeoutMs: 20_000 }));
  await cluster.result(Promise.all(joined));
  const client = cluster.client();
  const store = client.ensemble("demo");
  await cluster.result(client.admin.ensureEnsemble("demo", { members: ["n1", "n2", "n3"] }));
  await cluster.result(store.put("early", 1));
  await cluster.clock.advance(500);
  cluster.kill("n2");
  await cluster.clock.advance(3000);
  await cluster.result(store.put("late", 2));
  // The former member asks the leader before it deletes its copy, and gets no answer.
  cluster.loses = (channel, { sender }) => channel.kind === "discover" && sender === "n1";
  await cluster.result(client.admin.updateMembers("demo", [{ add: "n4" }]));
  await cluster.result(client.admin.updateMembers("demo", [{ remove: "n1" }]));
  await cluster.clock.advance(3000);
  for (const name of ["n3", "n4"]) cluster.kill(name);
  cluster.start(["n2"]);
  await cluster.clock.advance(3000);
  expect(cluster.states()["n1"]).toBe("none");
  await cluster.result(client.admin.recover("demo", node));
  const entries = await cluster.result(store.list().toArray());
  expect(entries.map(({ key }) => key)).toEqual(["early", "late"]);
});
