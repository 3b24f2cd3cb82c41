/** An object that is damaged on every reachable member costs its own key, and nothing else. Source: PROTOCOL R26, P11; decision 0028. */
import { describe, expect, test } from "vitest";
import { commitRecordKey } from "#protocol/operations/commit";
import type { Message } from "#protocol/messages";
import { ensembleName } from "#simulation/cluster";
import { isOf, Script } from "#test/verification/planted/script";
import { heldAt } from "./damage.ts";
import { beginStory, type Story } from "./story.ts";

const three = ["n1", "n2", "n3"];
const corrupt = { code: "CORRUPT" };
const isPutOf = (key: string) => (message: Message) => message.type === "put" && message.object.key === key;

function rot(s: Story, key: string, names: readonly string[]): void {
  for (const name of names) expect(s.cluster.host(name).disk.rot(ensembleName, key)).toBe(true);
}

/** Crashes all nodes, damages a key on `survivors`, and starts only these. */
async function restartDamaged(s: Story, key: string, survivors: readonly string[]): Promise<void> {
  await s.wait(200);
  for (const name of s.cluster.nodeNames) s.cluster.crash(name);
  rot(s, key, survivors);
  for (const name of survivors) s.cluster.start(name);
}

describe.each([
  ["two of three members", three, ["n1", "n2"]],
  ["the only member", ["n1"], ["n1"]],
])("damage on %s after a commit", (name, members, survivors) => {
  async function begin() {
    const s = beginStory(`commit ${name}`, { nodes: members.length });
    const alice = s.client();
    await alice.put("a", "old");
    await s.wait(500);
    const commit = () => s.settle(alice.ensemble.atomic().put("a", "new").put("b", "new").commit());
    return { s, alice, commit };
  }

  test("the commit record restores a key that it names", async () => {
    const { s, alice, commit } = await begin();
    await commit();
    const before = await s.settle(alice.ensemble.get("a"));
    await restartDamaged(s, "a", survivors);
    expect(await alice.get("b")).toBe("new");
    expect(await s.settle(alice.ensemble.get("a"))).toEqual(before);
  });

  test("a key that was written again since fails alone, and never has the commit's value", async () => {
    const { s, alice, commit } = await begin();
    await commit();
    await alice.put("a", "later");
    await restartDamaged(s, "a", survivors);
    expect(await alice.get("b")).toBe("new");
    await expect(alice.get("a")).rejects.toMatchObject(corrupt);
    await alice.put("a", "fresh");
    expect(await alice.get("a")).toBe("fresh");
  });

  test("a record that lists no commit is written anew", async () => {
    const { s, alice, commit } = await begin();
    await commit();
    // The first new leader empties the record, and the second one restamps it.
    for (let time = 0; time < 2; time += 1) {
      await s.settle(alice.client.api.admin.stepDown(ensembleName));
      await alice.get("b");
    }
    await restartDamaged(s, commitRecordKey, survivors);
    expect([await alice.get("a"), await alice.get("b")]).toEqual(["new", "new"]);
  });

  test("a serving leader overwrites its damaged record", async () => {
    const { s, alice, commit } = await begin();
    await commit();
    await s.wait(200);
    rot(s, commitRecordKey, members);
    await s.settle(alice.ensemble.atomic().put("a", "next").put("b", "next").commit());
    expect(await alice.get("b")).toBe("next");
  });

  test("a lost record that may list a commit stops the ensemble, and the error names the way out", async () => {
    const { s, commit } = await begin();
    await commit();
    await restartDamaged(s, commitRecordKey, survivors);
    await expect(s.client(10_000).get("b")).rejects.toThrow(/quorate dump.*quorate restore/);
  });
});

test("the commit record replaces a damaged key that its write had not reached", async () => {
  const s = beginStory("commit before its keys");
  const alice = s.client();
  await alice.put("a", "old");
  await s.wait(500);
  const leader = await s.leader();
  const deliver = new Script(s.cluster).lose({ from: [leader], holding: isPutOf("a") });
  await s.settle(alice.ensemble.atomic().put("a", "new").put("b", "new").commit());
  await restartDamaged(
    s,
    "a",
    three.filter((name) => name !== leader),
  );
  deliver();
  expect([await alice.get("a"), await alice.get("b")]).toEqual(["new", "new"]);
});

describe("R26: a value that is damaged on every reachable member", () => {
  const keys = Array.from({ length: 20 }, (_, n) => `k${n}`);

  async function begin(seed: string, members: readonly string[]) {
    const s = beginStory(seed, { nodes: 6, members });
    const alice = s.client();
    for (const key of keys) await alice.put(key, key);
    await s.wait(500);
    return { s, alice, leader: await s.leader() };
  }

  test.each([[three], [["n1"]]])(
    "stays CORRUPT on the members that replace %j, which copy all other keys",
    async (members) => {
      const { s, alice } = await begin(`lost on ${members.length}`, members);
      for (const key of ["k3", "k4"]) rot(s, key, members);
      expect(await s.change("+n4", "+n5", "+n6", ...members.map((name) => `-${name}`))).toBe("ok");
      for (const isRestarted of [false, true]) {
        for (const name of isRestarted ? ["n4", "n5", "n6"] : []) new Script(s.cluster).restart(name, 5);
        for (const key of keys)
          if (key === "k3" || key === "k4") await expect(alice.get(key)).rejects.toMatchObject(corrupt);
          else expect(await alice.get(key)).toBe(key);
      }
      await alice.put("k3", "fresh");
      await s.settle(alice.ensemble.delete("k4"));
      expect([await alice.get("k3"), await alice.get("k4")]).toEqual(["fresh", undefined]);
      const isWhole = (name: string): boolean => s.peerOn(name)?.trusted === true;
      await s.until("no member reports damage", () => ["n4", "n5", "n6"].every(isWhole));
    },
  );

  test("is repaired everywhere by a member that returns, although the others have restamped it", async () => {
    const { s, alice, leader } = await begin("lost until it returns", three);
    const { version } = await alice.put("k3", "kept");
    await s.wait(100);
    s.cluster.crash(leader);
    expect(await alice.get("k3")).toBe("kept");
    await s.wait(100);
    rot(
      s,
      "k3",
      three.filter((name) => name !== leader),
    );
    expect(await s.change("+n4")).toBe("ok");
    s.cluster.start(leader);
    await s.until("all hold it", () => [...three, "n4"].every((name) => heldAt(s, name, "k3") === version), 40_000);
    expect(await alice.get("k3")).toBe("kept");
  });

  test("is never replaced by the older value of a member that was away, which copies all other keys", async () => {
    const { s, alice, leader } = await begin("lost while away", three);
    const [away = "", other = ""] = three.filter((name) => name !== leader);
    s.cluster.crash(away);
    await alice.put("k3", "newer");
    for (const key of keys) await alice.put(`${key} too`, key);
    await s.wait(100);
    rot(s, "k3", [leader, other]);
    s.cluster.start(away);
    await s.until("it has the other keys", () => keys.every((key) => s.holders(`${key} too`).includes(away)));
    // The member that lacks the newest object wins the election. It cannot fetch that object, and so hands over.
    const vote = new Script(s.cluster).lose({ from: [other], holding: isOf("prepare") });
    s.cluster.crash(leader);
    await s.until("it leads", () => s.stateOf(away) === "leading");
    vote();
    expect(await s.leader()).toBe(other);
    const bob = s.client();
    expect(await bob.get("k4")).toBe("k4");
    await expect(bob.get("k3")).rejects.toMatchObject(corrupt);
  });
});
