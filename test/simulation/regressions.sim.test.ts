/** Faults that were found in production code, each told in the fewest steps: it must not come back. */
import { loseKey, storedObject } from "#test/support/stored";
import { describe, expect, it } from "vitest";
import type { Message } from "#protocol/messages";
import { ensembleName } from "#simulation/cluster";
import { copyOf, isOf, isReply, Script } from "../verification/planted/script.ts";
import { beginStory, type Story, type SerialClient } from "../verification/scenarios/story.ts";

const unanswered = expect.stringMatching(/^(UNAVAILABLE|TIMEOUT)$/) as string;

describe("R21: a member that a new leader reads loses its trust meanwhile", () => {
  /**
   * It restarts with an older copy of its disk. What it shows then must not count: the new leader would end its sync without a write that
   * had been acknowledged.
   */
  it.each(["tree", "fetch"] as const)(
    "after the question for %s was sent: nothing acknowledged is lost",
    async (type) => {
      const s = beginStory(`trust lost in a sync: ${type}`);
      const script = new Script(s.cluster);
      const [alice, bob] = [s.client(20_000), s.client(1000)];
      const first = await s.leader();
      const [behind = "", partner = ""] = s.cluster.nodeNames.filter((name) => name !== first);
      await alice.put("k", "one");
      await s.until("everybody holds it", () => s.holders("k").length === 3);
      await s.wait(200);
      const old = copyOf(s.cluster, partner);
      script.isolate(behind);
      await alice.put("k", "two");
      await s.wait(200);

      // The second value is at two, and the leader goes.
      s.cluster.crash(first);
      script.heal();
      script.lose({ from: [partner], holding: isOf("prepare") });
      let isAsked = false;
      const release = script.hold({
        from: [behind],
        to: [partner],
        holding: (message) => (isAsked ||= isOf(type)(message)),
      });
      await s.until("the one that was behind asks", () => isAsked);
      s.cluster.crash(partner, 10_000);
      old.restore("all");
      s.cluster.start(partner);
      await s.until("the partner is back", () => s.stateOf(partner) !== "down");
      await s.wait(300);
      release();
      await s.wait(2000);
      await expect(bob.get("k")).rejects.toMatchObject({ code: unanswered });

      s.cluster.start(first);
      await s.leader();
      expect(await alice.get("k")).toBe("two");
    },
  );
});

describe("a damaged object of a new leader", () => {
  /** It was replaced by the older one of the member that the leader read. */
  it("is not replaced by an older one", async () => {
    const s = beginStory("damage in a sync");
    const script = new Script(s.cluster);
    const [alice, bob] = [s.client(), s.client(1000)];
    const first = await s.leader();
    const [hurt = "", behind = ""] = s.cluster.nodeNames.filter((name) => name !== first);
    await alice.put("k", "one");
    await s.until("everybody holds it", () => s.holders("k").length === 3);
    script.isolate(behind);
    await alice.put("k", "two");
    await s.wait(200);

    // It finds the damage when the leader compares all copies, and cannot copy the leader before that is gone.
    s.cluster.host(hurt).disk.rot(ensembleName, "k");
    script.lose({ from: [first], to: [hurt], holding: isReply("exchanging") });
    await s.settle(alice.ensemble.get("k", { readRepair: true }));
    s.cluster.crash(first);
    script.heal();
    script.lose({ from: [behind], holding: isOf("prepare") });
    expect(await s.leader(first)).toBe(hurt);
    await expect(bob.get("k")).rejects.toMatchObject({ code: "CORRUPT" });

    s.cluster.start(first);
    await s.wait(1000);
    expect(await alice.get("k")).toBe("two");
  });
});

describe("an object that is damaged again while it is copied", () => {
  /** Found by the data model (test/verification/models/data): the member acknowledged a write, and then replaced it by the older one that it had fetched. */
  it("is not replaced by an older one", async () => {
    const s = beginStory("damaged twice");
    const script = new Script(s.cluster);
    const alice = s.client(20_000);
    const first = await s.leader();
    const [hurt = "", behind = ""] = s.cluster.nodeNames.filter((name) => name !== first);
    await alice.put("k", "one");
    await s.until("everybody holds it", () => s.holders("k").length === 3);
    script.isolate(behind);

    // The read compares all copies. So the member finds the damage, and fetches the object from its leader.
    const { disk } = s.cluster.host(hurt);
    disk.rot(ensembleName, "k");
    const deliver = script.hold({ from: [first], to: [hurt], holding: isReply("objects") });
    await s.settle(alice.ensemble.get("k", { readRepair: true }));
    await s.wait(100);
    await alice.put("k", "two");
    disk.rot(ensembleName, "k");
    script.lose({ from: [first], to: [hurt], holding: isReply("segments") });
    deliver();
    await s.wait(5);

    s.cluster.crash(first);
    script.heal();
    const read = await s.settle(s.client(3000).ensemble.get("k")).catch((error: unknown) => error);
    expect(read).not.toMatchObject({ value: "one" });
    s.cluster.start(first);
    expect(await alice.get("k")).toBe("two");
  });
});

describe("R22: a leader is about to leave the members to another node alone", () => {
  /** It counted as a quorum of the new view, which it was no member of, and so granted itself a lease without end. Found by seed 7100540. */
  it("has no lease when the others lead without it", async () => {
    const s = beginStory("a lease of its own", { settings: { quorumTimeoutMs: 1300 } });
    const script = new Script(s.cluster);
    const [alice, bob] = [s.client(), s.client()];
    const first = await s.leader();
    const [other = "", last = ""] = s.cluster.nodeNames.filter((name) => name !== first);
    await alice.put("k", "one");

    // The only member to be cannot copy it, so both views count.
    script.lose({ from: [first], to: [last], holding: isReply("exchanging") });
    const changes = [first, other].map((peer) => ({ op: "remove", peer }) as const);
    s.cluster.updateMembers(first, changes, () => undefined);
    await s.until("both views count", () => s.peerOn(first)?.views.length === 2);
    await s.wait(200);
    for (const name of [other, last, bob.client.name]) script.cut(first, name);
    for (const name of [other, last]) script.cut(alice.client.name, name);
    await s.leader(first);
    await bob.put("k", "two");
    const read = alice.ensemble.get("k");
    script.after(1000, () => script.heal());
    expect((await s.settle(read))?.value).toBe("two");
  });
});

describe("R21: a member of five loses what only the leader has besides", () => {
  /**
   * It had acknowledged a write that nobody else had stored yet but the leader, lost it, and got back its trust from three others
   * without it. One of these stored it afterwards: acknowledged by three, it was found at none of the other three, which
   * went on without the leader. Now only the leader can give it back.
   */
  it("a write that was on its way meanwhile is not lost", async () => {
    const s = beginStory("in flight during an exchange", { nodes: 5 });
    const script = new Script(s.cluster);
    const [alice, bob] = [s.client(20_000), s.client()];
    const leader = await s.leader();
    const [hurt = "", late = "", ...others] = s.cluster.nodeNames.filter((name) => name !== leader);
    await alice.put("k", "one");

    script.lose({ from: [leader], to: others, holding: isOf("put") });
    const deliver = script.hold({ from: [leader], to: [late], holding: isOf("put") });
    const acknowledged = alice.ensemble.put("k", "two");
    const { disk } = s.cluster.host(hurt);
    await s.until("one has stored it", () => storedObject(disk, ensembleName, "k")?.ballot.seq === 2);
    await s.wait(5);

    // It is lost where it was stored, which a restart notices; the leader's answers are slow.
    loseKey(disk, ensembleName, "k");
    const answer = script.hold({ from: [leader], to: [hurt], holding: isReply("exchanging") });
    script.restart(hurt, 5);
    await s.until("it is back", () => s.stateOf(hurt) !== "down");
    await s.wait(300);
    deliver();
    await s.settle(acknowledged);
    answer();
    s.cluster.crash(leader);
    s.cluster.crash(late);
    await s.wait(3000);
    const read = await s.settle(bob.ensemble.get("k")).catch((error: unknown) => error);
    expect(read).toMatchObject({ code: unanswered });

    s.cluster.start(late);
    s.cluster.start(leader);
    expect(await alice.get("k")).toBe("two");
  });
});

describe("P21: a peer that was outside comes back", () => {
  /**
   * Its old record said that it was trusted, so its exchange kept what the members no longer had. Found by seed 7051 with changing
   * members, as seeds were drawn then.
   */
  it("what was deleted and reaped meanwhile stays away", async () => {
    const s = beginStory("back from outside", { nodes: 4, members: ["n1", "n2", "n3"] });
    const alice = s.client();
    // It never hears that it is no member.
    const [away, first, second] = await leaveWithout(s, alice);
    s.cluster.start(away);
    expect(await s.change(`+${away}`, "-n4")).toBe("ok");
    await s.until("it follows", () => s.isTrusted(away));
    for (const name of [first, second]) {
      // Whoever leads next has synced with it, or is it.
      s.cluster.crash(name);
      await s.leader(name);
      expect(await alice.get("k")).toBeUndefined();
      s.cluster.start(name);
      await s.until("it follows", () => s.stateOf(name) === "following" && s.isTrusted(name));
    }
    expect(await alice.get("other")).toBe("here");
  });

  /** A member that had been outside, and was taken in again without having copied its leader yet, still held what the others had reaped. */
  it("nor does a new leader read it there", async () => {
    const s = beginStory("back by way of a sync", { nodes: 4, members: ["n1", "n2", "n3"] });
    const script = new Script(s.cluster);
    const alice = s.client(20_000);
    const [away, first, second] = await leaveWithout(s, alice);

    const answerIt = script.lose({ from: [away], holding: isOf("tree") });
    s.cluster.start(away);
    await s.addUnheard(away);
    await s.wait(500);
    expect([s.isTrusted(away), s.holders("k")]).toEqual([false, [away]]);

    // Without one of the others only this one is left for a quorum of four.
    const leader = await s.leader();
    s.cluster.crash(leader);
    await s.wait(2000);
    expect(s.cluster.leader()).toBeUndefined();
    s.cluster.start(leader);
    expect(await alice.get("k")).toBeUndefined();
    answerIt();
    await s.until("all are trusted", () => [first, second, "n4", away].every((name) => s.isTrusted(name)));
    expect(s.holders("k")).toEqual([]);
    expect(await alice.get("other")).toBe("here");
  });

  /**
   * It had been down while it was removed and taken in again, and followed the next leader as one that is trusted. That leader's first
   * commit showed that it had been outside, in the middle of its copy, which went on and gave the trust back.
   */
  it("nor by one that hears in the middle of its copy that it has been outside", async () => {
    const s = beginStory("outside without a word", { nodes: 4, members: ["n1", "n2", "n3"] });
    const script = new Script(s.cluster);
    const alice = s.client(20_000);
    const [away] = await leaveWithout(s, alice);
    expect(await s.change(`+${away}`)).toBe("ok");

    const others = s.cluster.nodeNames.filter((name) => name !== away);
    // It hears nothing of facts: neither by commits nor by the answers to its probes.
    script.lose({ from: others, to: [away], holding: isOf("commit") });
    script.lose({ from: others, to: [away], holding: isReply("probed") });
    const readIt = script.hold({ from: others, to: [away], holding: isReply("pages") });
    s.cluster.start(away);
    // For the length of a lease it promises nobody.
    await s.wait(500);
    const before = await s.leader();
    await s.settle(alice.client.api.admin.stepDown(ensembleName));
    await s.leader(before);
    await s.until("it copies as one that is trusted", () => s.stateOf(away) === "following" && s.isTrusted(away));
    await s.wait(50);
    script.heal();
    await s.until("it has heard", () => !s.isTrusted(away));
    readIt();
    await s.until("it is trusted again", () => s.isTrusted(away));
    expect(s.holders("k")).toEqual([]);
    expect(await alice.get("k")).toBeUndefined();
  });

  /** It follows by the promise alone, so its own fact does not say that it has ever been a member. */
  it("nor by one that follows before its first commit: it copies nothing", async () => {
    const s = beginStory("copied before its first commit", { nodes: 4, members: ["n1", "n2", "n3"] });
    const script = new Script(s.cluster);
    const alice = s.client();
    script.lose({ to: ["n3"], holding: isOf("commit") });
    script.lose({ from: ["n3"], holding: isOf("prepare") });
    await alice.put("k", "long gone");
    await s.wait(2000);
    // Such a copy counts for nothing, so it is not made.
    expect(s.holders("k")).not.toContain("n3");
    script.heal();
    await s.until("it has copied", () => s.holders("k").includes("n3"));
  });

  /**
   * A member that had missed every commit of the new view followed its leader by the epoch alone, said that it held the tombstone, and
   * reaped it. By the views that it knew it compared next with one that was removed: a trusted peer with what was reaped.
   */
  it("nor by a member that reaps before it has heard of a change", async () => {
    const s = beginStory("reaped by one that is behind", { nodes: 4, members: ["n1", "n2", "n3"] });
    const script = new Script(s.cluster);
    const alice = s.client();
    const first = await s.leader();
    const [away = "", behind = ""] = ["n1", "n2", "n3"].filter((name) => name !== first);
    await alice.put("k", "long gone");
    await s.until("everybody holds it", () => s.holders("k").length === 3);
    s.cluster.crash(away);
    await s.settle(alice.ensemble.delete("k"));

    const isAlone = (message: Message): boolean =>
      message.type === "commit" && message.fact.views.length === 1 && message.fact.viewVsn.epoch > 0;
    script.lose({ to: [behind], holding: isAlone });
    expect(await s.change("+n4", `-${away}`)).toBe("ok");
    // All three begin the next epoch; the tombstone is of an earlier one.
    await s.settle(alice.client.api.admin.stepDown(ensembleName));
    const second = await s.leader(first);
    await s.wait(150);

    // The one outside is back, and reaches nobody who could tell it.
    for (const name of [first, "n4"]) script.cut(away, name);
    s.cluster.start(away);
    await s.until("it is back", () => !["down", "setup"].includes(s.stateOf(away)));
    script.hold({ from: [first], to: [behind], holding: isReply("exchanging") });
    await s.settle(alice.client.api.admin.stepDown(ensembleName));
    await s.leader(second);
    await s.wait(100);
    script.heal();
    await s.until("it has heard", () => s.isTrusted(behind) && s.stateOf(away) === "down");
    s.cluster.crash(first);
    await s.leader(first);
    expect(await alice.get("k")).toBeUndefined();
  });
});

/**
 * One member of three is down while n4 takes its place, and key "k" is deleted and reaped; key "other" is there.
 * @returns the one that is down, then the other two.
 */
async function leaveWithout(s: Story, client: SerialClient): Promise<readonly [string, string, string]> {
  const first = await s.leader();
  const [away = "", second = ""] = ["n1", "n2", "n3"].filter((name) => name !== first);
  await client.put("k", "long gone");
  await client.put("other", "here");
  await s.until("everybody holds it", () => s.holders("k").length === 3);
  s.cluster.crash(away);
  expect(await s.change("+n4", `-${away}`)).toBe("ok");
  await s.settle(client.ensemble.delete("k"));
  // Of an earlier epoch it may go.
  s.cluster.crash(first);
  await s.leader(first);
  s.cluster.start(first);
  await s.until("only the one outside holds it", () => s.holders("k").join(" ") === away);
  return [away, first, second];
}

describe("a member that was down during a change of the members and an election", () => {
  /**
   * It followed the leader that its probe had found, in the epoch that it had promised before, and took none of that leader's commits:
   * each began its exchange anew instead. Only one that came while it asked again, once in half a second, got through.
   */
  it("takes the first commits of its leader", async () => {
    const s = beginStory("missed a change and an election", { nodes: 4, members: ["n1", "n2", "n3"] });
    const first = await s.leader();
    const [away = ""] = ["n1", "n2", "n3"].filter((name) => name !== first);
    await s.client().put("k", "v");
    s.cluster.crash(away);
    expect(await s.change("+n4")).toBe("ok");
    s.cluster.crash(first);
    s.cluster.start(first);
    await s.wait(2000);
    const second = await s.leader();
    s.cluster.start(away);
    const knows = (): boolean => s.epochOf(away) === s.epochOf(second) && s.isTrusted(away);
    await s.until("it has taken them", knows, 2000);
  });
});

describe("a node whose disk fails while its directory grows older", () => {
  /** It had told a node that was just starting of an age that its disk then did not store. Found by seed 7100389. */
  it("is not taken for an old copy of itself", async () => {
    const s = beginStory("an age that was not stored", { settings: { directoryAgeMs: 300 } });
    const alice = s.client(20_000);
    await s.leader();
    const { disk } = s.cluster.host("n1");
    for (let time = 0; time < 5; time += 1) {
      const { conditions } = disk;
      await alice.put("k", `${time}`).catch(() => undefined);
      disk.conditions = { ...conditions, minSyncUs: 500_000, failures: 1 };
      await s.wait(310);
      s.cluster.crash("n2");
      s.cluster.start("n2");
      await s.wait(300);
      disk.conditions = conditions;
      await s.until("all are back", () => ["n1", "n2"].every((name) => s.stateOf(name) !== "down"));
      await s.wait(1000);
    }
    expect(s.log.filter(({ fields }) => fields["code"] === "STALE_DATA")).toEqual([]);
  });
});
