// @module-tag slow
/** Disks that lose records, members that change and leaders that fail, together. Source: docs/internals/decisions/0015; PROTOCOL R12, R21, P21. */
import { loseKey, storedObject } from "#test/support/stored";
import { describe, expect, test } from "vitest";
import { ensembleName } from "#simulation/cluster";
import { Script, copyOf, isOf } from "../planted/script.ts";
import { beginStory, type Story } from "./story.ts";

const four = { nodes: 4, members: ["n1", "n2", "n3"] };

/** A key is deleted, and its tombstone removed everywhere. */
async function deleteForGood(s: Story, key: string): Promise<void> {
  const operator = s.client(20_000);
  await s.settle(operator.ensemble.delete(key));
  // Tombstones are removed in a later epoch.
  await s.settle(operator.client.api.admin.stepDown(ensembleName));
  await s.until("its tombstone is gone everywhere", () => s.holders(key).length === 0);
  await s.wait(300);
}

/** For a while a leader can read no member but `hurt`, whose data must not count. */
function letOnlyBeRead(s: Story, hurt: string, members: readonly string[]): void {
  const others = members.filter((name) => name !== hurt);
  const goOn = new Script(s.cluster).lose({ from: others, to: others, holding: isOf("exchange") });
  s.cluster.time.after(1_500_000, goOn);
}

describe("a deleted key stays deleted", () => {
  test.each(["always", "whenDamaged"] as const)(
    "when one disk returns to an older state before a power cut of all (treeValidation %s)",
    async (treeValidation) => {
      const s = beginStory(`older disk ${treeValidation}`, { settings: { treeValidation } });
      const alice = s.client(20_000);
      const leader = await s.leader();
      await alice.put("k", "long gone");
      await alice.put("other", "here");
      await s.until("all hold it", () => s.holders("k").length === 3);
      const [victim = ""] = s.cluster.nodeNames.filter((name) => name !== leader);
      const old = copyOf(s.cluster, victim);
      await deleteForGood(s, "k");
      for (const name of s.cluster.nodeNames) s.cluster.crash(name);
      // The store notices: its high-water mark is ahead of its log.
      old.restore("all");
      letOnlyBeRead(s, victim, s.cluster.nodeNames);
      for (const name of s.cluster.nodeNames) s.cluster.start(name);
      expect(await alice.get("k")).toBeUndefined();
      expect(await alice.get("other")).toBe("here");
      await s.until("the old entry is gone too", () => s.holders("k").length === 0);
    },
  );

  test.each(["has copied the data", "is still copying"])(
    "when one disk loses its newest records, and a new member %s",
    async (how) => {
      const s = beginStory(`new member ${how}`, four);
      const script = new Script(s.cluster);
      const alice = s.client(20_000);
      await s.leader();
      await alice.put("k", "long gone");
      await s.until("all hold it", () => s.holders("k").length === 3);
      const copies = new Map(["n1", "n2", "n3"].map((name) => [name, copyOf(s.cluster, name)]));
      await deleteForGood(s, "k");
      const whole = await s.leader();
      const [hurt = "", out = ""] = ["n1", "n2", "n3"].filter((name) => name !== whole);
      const isCopying = how === "is still copying";
      // As a leader, n4 could never finish its sync, so it must not win an election either.
      const goOn = isCopying ? script.lose({ from: ["n4"], holding: isOf("tree", "prepare") }) : () => undefined;
      if (isCopying) await s.addUnheard("n4");
      expect(await s.change(...(isCopying ? [] : ["+n4"]), `-${out}`)).toBe("ok");
      s.cluster.crash(hurt);
      copies.get(hurt)?.restore("all");
      s.cluster.crash(whole);
      letOnlyBeRead(s, hurt, [whole, hurt, "n4"]);
      s.cluster.start(hurt);
      s.cluster.start(whole);
      expect(await alice.get("k")).toBeUndefined();
      goOn();
      await s.until("nobody holds it", () => s.holders("k").length === 0 || s.holders("k").join() === out);
    },
  );
});

describe("while a member is replaced", () => {
  test("one lost disk and one crash lose no acknowledged write, whoever leads", async () => {
    const s = beginStory("replaced one", four);
    const script = new Script(s.cluster);
    const alice = s.client(20_000);
    const a = await s.leader();
    const [b = "", c = ""] = ["n1", "n2", "n3"].filter((name) => name !== a);
    const d = "n4";
    await alice.put("k", "one");
    await s.until("all hold it", () => s.holders("k").length === 3);
    const holdsTwo = (name: string): boolean => {
      const bytes = storedObject(s.cluster.host(name).disk, ensembleName, "k")?.value;
      return Buffer.from(bytes ?? [])
        .toString("latin1")
        .endsWith("two");
    };
    const views = (name: string) => s.peerOn(name)?.views ?? [];

    // The copies under the joint views take long, so that both views stay in force; then the new member comes to lead.
    const slowD = script.lose({ from: [d], holding: (message) => message.type === "tree" && views(d).length === 2 });
    const slowB = script.lose({ from: [b], holding: isOf("tree") });
    s.cluster.updateMembers(
      a,
      [
        { op: "add", peer: d },
        { op: "remove", peer: c },
      ],
      () => undefined,
    );
    await s.until("both views are in force", () => [a, b, c, d].every((name) => views(name).length === 2));
    const slowA = script.lose({ from: [a], holding: isOf("tree") });
    const vote = script.lose({ from: [a, b, c], holding: isOf("prepare") });
    slowD();
    await s.settle(alice.client.api.admin.stepDown(ensembleName));
    await s.until("the new member leads", () => s.cluster.leader() === d);
    vote();
    expect(await alice.get("k")).toBe("one");
    await s.until("all follow", () => [a, b, c].every((name) => s.stateOf(name) === "following"));
    await s.wait(250);

    // Only one follower stores what it writes, and loses it again.
    script.hold({ from: [d], to: [b], holding: isOf("put") });
    const deliver = script.hold({ from: [d], to: [c], holding: isOf("put") });
    const put = alice.ensemble.put("k", "two").then(
      () => "ok",
      (error: { readonly code: string }) => error.code,
    );
    await s.until("one has stored it", () => holdsTwo(a));
    await s.wait(5);
    loseKey(s.cluster.host(a).disk, ensembleName, "k");
    slowA();
    script.restart(a, 5);
    await s.until("it is back", () => !["down", "setup"].includes(s.stateOf(a)));
    await s.until("it follows", () => s.stateOf(a) === "following");
    await s.wait(250);
    deliver();
    const end = await s.settle(put);
    await s.wait(300);
    s.cluster.crash(d);
    slowB();
    const read = await s.settle(s.client(15_000).ensemble.get("k")).then(
      (entry) => entry?.value,
      (error: { readonly code: string }) => error.code,
    );
    s.cluster.start(d);
    await s.wait(3000);
    const last = await alice.get("k");
    if (end === "ok") {
      expect(["two", "UNAVAILABLE", "TIMEOUT"]).toContain(read);
      expect(last).toBe("two");
    }
  });

  test("a member that is gone does not stop the change, nor the writes", async () => {
    const s = beginStory("replaced beside a dead one", four);
    const alice = s.client();
    const leader = await s.leader();
    await alice.put("k", "one");
    const [dead = "", stays = ""] = ["n1", "n2", "n3"].filter((name) => name !== leader);
    s.cluster.crash(dead);
    expect(await s.change("+n4", `-${dead}`)).toBe("ok");
    for (let n = 0; n < 20; n += 1) await alice.put(`k${n}`, "new");
    expect(s.peerOn(leader)?.views).toHaveLength(1);
    // The new member has its data: another one may fail now.
    await s.until("the new member has copied the data", () => s.holders("k").includes("n4"));
    s.cluster.crash(leader);
    expect(await alice.get("k")).toBe("one");
    expect(s.stateOf(stays)).toMatch(/leading|following/);
  });

  test("a disk that is lost right after the change does not stop the ensemble, although one new member is still empty", async () => {
    const s = beginStory("lost after the change", { nodes: 5, members: ["n1", "n2", "n3"] });
    const script = new Script(s.cluster);
    const alice = s.client(20_000);
    const leader = await s.leader();
    await alice.put("k", "one");
    const [stays = "", out = ""] = ["n1", "n2", "n3"].filter((name) => name !== leader);
    script.lose({ from: ["n5"], holding: isOf("tree") });
    await s.addUnheard("n5");
    expect(await s.change("+n4", `-${leader}`, `-${out}`)).toBe("ok");
    // n4 and one old member have everything, n5 has nothing.
    s.cluster.crash(stays);
    s.cluster.host(stays).disk.loseObjects(1);
    s.cluster.start(stays);
    s.cluster.crash(leader);
    script.heal();
    expect(await alice.get("k")).toBe("one");
  });
});

describe("an operator's word", () => {
  test("makes the data of one node the truth when the others are gone for good; others can be added again", async () => {
    const s = beginStory("recover", { nodes: 5, members: ["n1", "n2", "n3"] });
    const alice = s.client(20_000);
    for (let n = 0; n < 10; n += 1) await alice.put(`k${n}`, `value ${n}`);
    await s.wait(100);
    const { admin } = alice.client.api;
    await expect(s.settle(admin.recover(ensembleName, "n1"))).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
    for (const name of ["n1", "n2"]) s.cluster.crash(name);
    await s.wait(2000);
    await expect(s.settle(admin.recover(ensembleName, "n4"))).rejects.toMatchObject({ code: "NO_SUCH_ENSEMBLE" });
    await s.settle(admin.recover(ensembleName, "n3"));
    for (let n = 0; n < 10; n += 1) expect(await alice.get(`k${n}`)).toBe(`value ${n}`);
    expect(await s.change("+n4", "+n5")).toBe("ok");
    await alice.put("k0", "new");
    // What comes back later knows another ensemble, and does not disturb this one.
    s.cluster.start("n1");
    await s.wait(1000);
    expect(await alice.get("k0")).toBe("new");
    expect(s.peerOn("n3")?.views).toEqual([["n3", "n4", "n5"]]);
  });
});
