/** Protected data is never open, unless an operator has asked for that. Source: docs/operations/ACCESS.md. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { codeOf } from "../../features/locks/clients.ts";
import { startNodes } from "../../ring/ring-cluster.ts";
import { names, secured } from "./secured.ts";

type Secured = Awaited<ReturnType<typeof secured>>;

const all = { write: ["*"] };
const closed = { nodes: { read: [], write: [] } };

/** A read of the ring that one node can answer alone, by a user without a rule. */
function strangerReads({ cluster, clientOf }: Secured): Promise<string> {
  return codeOf(cluster, clientOf("stranger").ring("b", { r: 1, pr: 0 }).get("k", { timeoutMs: 2000 }));
}

async function restartAlone({ cluster }: Secured, node: string): Promise<void> {
  for (const name of names) cluster.kill(name);
  await startNodes(cluster, node);
}

it("after any changes of the rules, also concurrent ones, the cluster is open only if openAccess came last", async () => {
  const change = fc.tuple(fc.constantFrom("ann", "bob", "nodes"), fc.constantFrom(all, {}, null, null));
  const step = fc.oneof(
    { weight: 4, arbitrary: fc.array(change, { minLength: 1, maxLength: 3 }) },
    fc.constant("open"),
  );
  const property = fc.asyncProperty(fc.array(step, { minLength: 1, maxLength: 6 }), async (steps) => {
    const site = await secured(null);
    const { admin } = site.ops;
    let isOpen = true;
    for (const one of steps) {
      if (one === "open") await site.end(admin.openAccess());
      else await site.end(Promise.all(one.map(([user, rights]) => admin.setAccess(user, rights))));
      isOpen = one === "open" || (isOpen && one.every(([, rights]) => rights === null));
      await site.cluster.clock.advance(20);
      expect(await strangerReads(site)).toBe(isOpen ? "ok" : "FORBIDDEN");
      expect(Object.keys(await site.end(admin.access())).length === 0).toBe(isOpen);
    }
  });
  await fc.assert(property, { numRuns: 25, examples: [[[[["ann", all]], [["ann", null]], "open"]]] });
});

it("the rules show the user nodes only while nothing else keeps the cluster closed", async () => {
  const { ops, end } = await secured({});
  expect(await end(ops.admin.setAccess("ops", null))).toEqual(closed);
  expect(await end(ops.admin.setAccess("nodes", null))).toEqual(closed);
  expect(await end(ops.admin.setAccess("ann", all))).toEqual({ ann: { read: [], ...all } });
});

it.each(names)("the first rule is refused while %s is down, and later ones are not", async (down) => {
  const site = await secured(null);
  const { cluster, ops, end } = site;
  cluster.kill(down);
  await cluster.clock.advance(3000);
  const message = expect.stringContaining(`${down} did not confirm`);
  await expect(end(ops.admin.setAccess("ops", all))).rejects.toMatchObject({ code: "UNAVAILABLE", message });
  expect(await end(ops.admin.access())).toEqual({});
  await startNodes(cluster, down);
  await end(ops.admin.setAccess("ops", all));
  cluster.kill(down);
  await cluster.clock.advance(3000);
  expect(await end(ops.admin.setAccess("ops", null))).toEqual(closed);
});

it("whenever a node dies during the first rule, no call succeeds before that node has a rule on its disk", async () => {
  const outcomes = new Set<string>();
  const property = fc.asyncProperty(fc.constantFrom(...names), fc.nat(70), async (victim, afterMs) => {
    const site = await secured(null);
    const { cluster, ops } = site;
    cluster.commitMs = 5;
    cluster.clock.setTimer(() => cluster.kill(victim), afterMs);
    const first = await codeOf(cluster, ops.admin.setAccess("ops", all));
    await cluster.clock.advance(3000);
    const repeated = await codeOf(cluster, ops.admin.setAccess("ops", all));
    outcomes.add(repeated);
    await restartAlone(site, victim);
    if (first === "ok" || repeated === "ok") expect(await strangerReads(site)).toBe("UNAVAILABLE");
    await startNodes(cluster, ...names.filter((name) => name !== victim));
    await cluster.serving("root");
    expect(await codeOf(cluster, ops.admin.setAccess("ops", all))).toBe("ok");
    expect(await strangerReads(site)).toBe("FORBIDDEN");
  });
  const examples = [0, 20, 30, 40, 200].map((ms): [string, number] => ["n3", ms]);
  await fc.assert(property, { numRuns: 30, examples });
  expect([...outcomes].sort()).toEqual(["UNAVAILABLE", "UNKNOWN_OUTCOME", "ok"]);
});

it("a node that replaces a lost disk has the rules from its first moment", async () => {
  const site = await secured({});
  const { cluster } = site;
  cluster.kill("n3");
  cluster.disks.delete("n3");
  await startNodes(cluster, "n3");
  await site.end(cluster.member("n3").node.whenJoined({ timeoutMs: 20_000 }));
  await restartAlone(site, "n3");
  expect(await strangerReads(site)).toBe("UNAVAILABLE");
});

it("a directory from before the first rule serves nobody while a running node has the rules", async () => {
  const site = await secured(null, ["n1"]);
  const { cluster, ops, end } = site;
  await cluster.clock.advance(3000);
  cluster.kill("n3");
  const old = cluster.disks.get("n3");
  cluster.disks.delete("n3");
  await startNodes(cluster, "n3");
  await end(cluster.member("n3").node.whenJoined({ timeoutMs: 20_000 }));
  await end(ops.admin.setAccess("ops", all));
  for (const name of ["n2", "n3"]) cluster.kill(name);
  if (old !== undefined) cluster.disks.set("n3", old);
  // Only surveys reach the old directory, which therefore does not learn that it was replaced.
  cluster.loses = (channel) => channel.kind === "peer";
  await startNodes(cluster, "n3");
  await cluster.clock.advance(1000);
  expect(cluster.member("n3").node.status().problems.join()).toContain("has not read the access rules");
});

it("a node that was removed before the first rule reads nothing from the others for its clients", async () => {
  const site = await secured(null, ["n1"]);
  const { cluster, ops, end } = site;
  // n3 goes on running, and learns neither of its removal nor of the rule.
  cluster.loses = (channel, { sender }) =>
    sender === "n3" || (channel.kind !== "reply" && "node" in channel && channel.node === "n3");
  await cluster.clock.advance(3000);
  await end(ops.admin.remove("n3"), 90_000);
  await end(ops.admin.setAccess("ops", all));
  await end(ops.ring("b").put("k", "secret"));
  const sent = new Set<string>();
  cluster.loses = (channel, { sender, messages }) => {
    if (sender === "n3" || (channel.kind === "peer" && channel.node === "n3"))
      for (const { type } of messages) sent.add(type);
    return messages.some(({ type }) => type === "gossip" || (type === "located" && sender !== "n3"));
  };
  await cluster.clock.advance(50);
  await codeOf(cluster, site.clientOf("stranger").ring("b").get("k", { timeoutMs: 2000 }));
  expect(["vnodeCommand", "vnodeReply"].filter((type) => sent.has(type))).toEqual(["vnodeCommand"]);
});

it("rights under another name than read and write are refused", async () => {
  const { ops, cluster } = await secured(null);
  expect(await codeOf(cluster, ops.admin.setAccess("ann", { writes: ["*"] } as object))).toBe("INVALID_ARGUMENT");
  expect(await codeOf(cluster, ops.admin.setAccess("ann", { ...all, other: undefined } as object))).toBe("ok");
});
