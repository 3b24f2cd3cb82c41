// @module-tag slow
/** `settle(key)`: what it returns stays true of every write before it. Source: docs/reference/API.md; next after UNKNOWN_OUTCOME. */
import { describe, expect, test } from "vitest";
import { Script, isOf, isReply } from "../planted/script.ts";
import { beginStory } from "./story.ts";

const unknown = { code: "UNKNOWN_OUTCOME", message: expect.stringContaining("settle") as string };

describe("settle", () => {
  test("returns the entry, undefined without one, and changes neither", async () => {
    const s = beginStory("settle: plain");
    const alice = s.client();
    const entry = await alice.put("k", "one");
    expect(await s.settle(alice.ensemble.settle("k"))).toMatchObject({ value: "one", version: entry.version });
    expect(await s.settle(alice.ensemble.settle("none"))).toBeUndefined();
    expect(await s.settle(alice.ensemble.create("none", "first"))).toMatchObject({ value: "first" });
    await s.settle(alice.ensemble.delete("k"));
    expect(await s.settle(alice.ensemble.settle("k"))).toBeUndefined();
  });

  test.each(["get", "settle"] as const)("a request that is still on its way after %s", async (how) => {
    const s = beginStory(`settle: late request, ${how}`);
    const script = new Script(s.cluster);
    const alice = s.client();
    await alice.put("other", "x");
    const deliver = script.hold({ from: [alice.client.name], holding: isOf("request") });
    // The client also waits for something older, so that the node does not take all that came before for answered.
    const older = alice.ensemble.put("other", "y", { timeoutMs: 20_000 });
    await s.wait(1);
    await expect(s.settle(alice.ensemble.create("k", "late", { timeoutMs: 300 }))).rejects.toMatchObject(unknown);
    script.heal();
    expect(await s.settle(alice.ensemble[how]("k"))).toBeUndefined();
    deliver();
    await s.wait(500);
    // Without settle the old request is applied now.
    expect(await alice.get("k")).toBe(how === "get" ? "late" : undefined);
    expect((await s.settle(older)).value).toBe("y");
  });

  test.each(["get", "settle"] as const)("a write that one member has received, after %s", async (how) => {
    const s = beginStory(`settle: leftover, ${how}`);
    const script = new Script(s.cluster);
    const [alice, bob] = [s.client(), s.client(20_000)];
    await alice.put("other", "x");
    const leader = await s.leader();
    const [holder = "", third = ""] = s.cluster.nodeNames.filter((name) => name !== leader);
    await s.wait(100);
    const before = s.cluster.host(leader).disk.copy();
    script.lose({ from: [leader], to: [third], holding: isOf("put") });
    script.lose({ from: [holder], to: [leader], holding: (message) => message.type === "reply" });
    const write = alice.ensemble.create("k", "leftover", { timeoutMs: 200 }).catch(() => undefined);
    await s.until("one follower has it", () => s.holders("k").includes(holder));
    s.cluster.crash(leader);
    s.cluster.crash(holder);
    await s.settle(write);
    // The leader was killed before its own disk had it.
    script.heal();
    s.cluster.host(leader).disk.replace(before);
    s.cluster.start(leader);
    await s.leader();
    const found = await s.settle(bob.ensemble[how]("k"));
    expect(found).toBeUndefined();
    s.cluster.start(holder);
    await s.wait(2000);
    // Whoever leads next reads the member that has the leftover.
    for (const name of [leader, third]) s.cluster.crash(name);
    s.cluster.start(third);
    expect((await s.settle(bob.ensemble.get("k")))?.value).toBe(how === "get" ? "leftover" : undefined);
  });

  /** The write has reached one follower or none, and the frames that would finish it arrive after the call. */
  test.each([
    ["the request", isOf("request")],
    ["what the leader replicates", isOf("put")],
    ["what a follower acknowledges", isReply("stored")],
  ])("stays true when %s comes late, whoever leads then", async (_, late) => {
    for (const isLeaderLost of [false, true]) {
      const s = beginStory(`settle: late frames, ${isLeaderLost}`);
      const script = new Script(s.cluster);
      const alice = s.client(20_000);
      await alice.put("k", "one");
      const leader = await s.leader();
      await s.wait(100);
      const deliver = script.hold({ holding: late });
      await expect(s.settle(alice.ensemble.put("k", "late", { timeoutMs: 300 }))).rejects.toMatchObject(unknown);
      script.heal();
      if (isLeaderLost) s.cluster.crash(leader);
      const settled = (await s.settle(alice.ensemble.settle("k")))?.value;
      deliver();
      await s.wait(500);
      expect(await alice.get("k")).toBe(settled);
      s.cluster.start(leader);
      await s.until("all follow", () => s.cluster.nodeNames.every((name) => s.isTrusted(name)));
      for (const name of s.cluster.nodeNames) {
        s.cluster.crash(name);
        expect(await alice.get("k")).toBe(settled);
        s.cluster.start(name);
        await s.wait(1000);
      }
    }
  });
});
