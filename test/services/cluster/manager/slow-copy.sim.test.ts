/** `updateMembers` and `remove` wait for the new members' copies, however long these take. Source: PROTOCOL R25; docs/reference/API.md. */
import { describe, expect, it } from "vitest";
import { moveTimeoutMs } from "#services/cluster/cluster-arguments";
import { codeOf, formed } from "./formed.ts";

const three = ["n1", "n2", "n3"];

/** An ensemble `e` on three of four nodes. n4 can fetch none of its objects until `goOn` is called. */
async function begin() {
  const cluster = await formed([...three, "n4"]);
  const client = cluster.client();
  await cluster.result(client.admin.ensureEnsemble("e", { members: three }));
  await cluster.result(client.ensemble("e").put("k", "one"));
  await cluster.clock.advance(3000);
  cluster.loses = (_, { sender, messages }) =>
    sender === "n4" && messages.some((message) => message.type === "fetch" && message.ensemble === "e");
  const goOn = (): void => void (cluster.loses = () => false);
  const { name: leader } = await cluster.serving("e");
  const swap = (out: string, options = {}) =>
    track(client.admin.updateMembers("e", [{ add: "n4" }, { remove: out }], options));
  const members = async () =>
    (await cluster.serving("e")).node.status().peers.find(({ ensemble }) => ensemble === "e")?.views;
  const hasKey = (): boolean => cluster.member("n4").storage.read("e", "k").kind === "found";
  return { cluster, client, leader, goOn, swap, members, hasKey };
}

function track(call: Promise<unknown>): { code: string } {
  const end = { code: "running" };
  void call.then(() => "ok", codeOf).then((code) => (end.code = code));
  return end;
}

describe("a copy that outlasts the default timeout", () => {
  it.each(["updateMembers", "remove"])("does not end %s", async (call) => {
    const { cluster, client, goOn, swap, members, hasKey } = await begin();
    const end = call === "remove" ? track(client.admin.remove("n3")) : swap("n3");
    await cluster.clock.advance(moveTimeoutMs + 5000);
    expect([end.code, await members()]).toEqual(["running", [three]]);
    goOn();
    await cluster.until(() => end.code !== "running");
    expect([end.code, hasKey(), await members()]).toEqual(["ok", true, [["n1", "n2", "n4"]]]);
  });
});

describe("a swap", () => {
  it("ends in doubt at a timeout that the caller has given, and goes on", async () => {
    const { cluster, goOn, swap, hasKey } = await begin();
    const end = swap("n3", { timeoutMs: 2000 });
    await cluster.until(() => end.code !== "running", 3000);
    expect(end.code).toBe("UNKNOWN_OUTCOME");
    goOn();
    await cluster.until(hasKey);
  });

  it.each(["steps down", "crashes"])("is awaited under the next leader if the leader %s", async (how) => {
    const { cluster, client, leader, goOn, swap, members, hasKey } = await begin();
    const end = swap(leader);
    await cluster.clock.advance(1500);
    if (how === "crashes") cluster.kill(leader);
    else await cluster.result(client.admin.stepDown("e"));
    await cluster.clock.advance(3000);
    expect(end.code).toBe("running");
    goOn();
    await cluster.until(() => end.code !== "running");
    expect([end.code, hasKey(), await members()]).toEqual([
      "ok",
      true,
      [[...three.filter((one) => one !== leader), "n4"]],
    ]);
  });

  it("fails definitely if the next leader abandons it", async () => {
    const { cluster, client, swap, members } = await begin();
    const end = swap("n3");
    await cluster.clock.advance(1500);
    cluster.kill("n4");
    await cluster.result(client.admin.stepDown("e"));
    await cluster.until(() => end.code !== "running");
    expect([end.code, await members()]).toEqual(["UNAVAILABLE", [three]]);
  });
});

it("a removal whose replacement has died keeps the old copy", async () => {
  const { cluster, client, members } = await begin();
  const end = track(client.admin.remove("n3", { timeoutMs: 20_000 }));
  await cluster.clock.advance(1500);
  cluster.kill("n4");
  await cluster.until(() => end.code !== "running", 25_000);
  expect([end.code === "ok", await members()]).toEqual([false, [three]]);
});
