/** Members change by message, and nodes start and stop their peers. Source: PROTOCOL P12, P13; riak_ensemble "Manager". */
import { describe, expect, it } from "vitest";
import { textOf, TestCluster } from "./cluster.ts";

const names = ["n1", "n2", "n3", "n4"];
const begin = (): TestCluster => new TestCluster(names, { members: ["n1", "n2", "n3"] });
const add = (peer: string) => ({ op: "add" as const, peer });
const remove = (peer: string) => ({ op: "remove" as const, peer });

describe("an operator's message", () => {
  it("adds and removes members; a node starts a peer that a commit names, and stops one that was removed", async () => {
    const cluster = begin();
    cluster.start();
    const leader = await cluster.serving();
    await cluster.put("k", "one");
    expect(cluster.states()["n4"]).toBe("none");
    expect(await cluster.changeMembers(leader, [add("n4")])).toMatchObject({ code: "ok", leader: leader.name });
    await cluster.until(() => cluster.states()["n4"] === "following");
    const other = names.find((name) => name !== leader.name && name !== "n4") ?? "";
    expect((await cluster.changeMembers(leader, [remove(other)])).code).toBe("ok");
    await cluster.until(() => cluster.states()[other] === "none");
    expect(textOf(await cluster.request({ op: "get", key: "k" }))).toBe("one");
  });

  it("is answered with who leads, or why it cannot be, in codes", async () => {
    const cluster = begin();
    cluster.start();
    const leader = await cluster.serving();
    const follower = cluster.member(["n1", "n2", "n3"].find((name) => name !== leader.name) ?? "");
    await cluster.until(() => cluster.states()[follower.name] === "following");
    expect(await cluster.changeMembers(follower, [add("n4")])).toMatchObject({ code: "redirect", leader: leader.name });
    expect((await cluster.changeMembers(cluster.member("n4"), [add("n4")])).code).toBe("NO_SUCH_ENSEMBLE");
    expect((await cluster.changeMembers(leader, [add("n4")], "other")).code).toBe("NO_SUCH_ENSEMBLE");
    expect((await cluster.changeMembers(leader, [add("n9")])).code).toBe("NOT_IN_CLUSTER");
    expect((await cluster.changeMembers(leader, [])).code).toBe("INVALID_ARGUMENT");
    expect((await cluster.changeMembers(leader, [add("n1")])).code).toBe("ALREADY_MEMBER");
    expect((await cluster.changeMembers(leader, [remove("n4")])).code).toBe("NOT_A_MEMBER");
  });
});

it("is answered when the new member has its data: a leader that is lost right then takes nothing along", async () => {
  const cluster = begin();
  cluster.start();
  const keys = Array.from({ length: 30 }, (_, n) => `k${n}`);
  for (const key of keys) await cluster.put(key);
  const leader = await cluster.serving();
  const gone = ["n1", "n2", "n3"].find((name) => name !== leader.name) ?? "";
  // The new member hears that it is one, but gets no data for a while. The others are a quorum without it.
  let isSlow = true;
  cluster.loses = (channel, { messages }) =>
    isSlow &&
    channel.kind === "peer" &&
    channel.node === "n4" &&
    messages.some((message) => message.type === "reply" && message.body.kind !== "probed");
  cluster.clock.setTimer(() => (isSlow = false), 5000);
  expect(await cluster.changeMembers(leader, [add("n4"), remove(gone)])).toMatchObject({ code: "ok" });
  expect(isSlow).toBe(false);
  const { storage } = cluster.member("n4");
  expect(keys.filter((key) => storage.read("demo", key).kind !== "found")).toEqual([]);
  cluster.kill(leader.name);
  for (const key of keys) expect(textOf(await cluster.request({ op: "get", key }))).toBe("v");
});

describe("a node", () => {
  it("runs after a restart what its store says, not what its configuration said at first", async () => {
    const cluster = begin();
    cluster.start();
    const leader = await cluster.serving();
    const gone = names.find((name) => name !== leader.name && name !== "n4") ?? "";
    expect((await cluster.changeMembers(leader, [add("n4"), remove(gone)])).code).toBe("ok");
    await cluster.until(() => cluster.states()[gone] === "none" && cluster.states()["n4"] === "following");
    for (const name of names) cluster.kill(name);
    cluster.start();
    await cluster.serving();
    await cluster.clock.advance(1000);
    expect(cluster.states()[gone]).toBe("none");
    expect(cluster.states()["n4"]).toMatch(/following|leading/);
  });
});
