/** Damage that nobody can mend, in an ensemble of one above all: what is lost is said, never answered as absent. */
import { describe, expect, test } from "vitest";
import { ensembleName } from "#simulation/cluster";
import { loseRow } from "#test/support/stored";
import { heldAt, isRepairedEverywhere, restart, restorations } from "./damage.ts";
import { beginStory } from "./story.ts";

async function begin(seed: string) {
  const s = beginStory(seed, { nodes: 3, members: ["n1"] });
  const alice = s.client();
  for (let n = 0; n < 10; n += 1) await alice.put(`k${n}`, `value ${n}`);
  await s.wait(50);
  return { s, alice, disk: s.cluster.host("n1").disk };
}

const corrupt = { code: "CORRUPT", message: expect.stringContaining("the only copy is damaged") as string };
/** One round trip, and no waiting. */
const atOnceMs = 20;

describe("an ensemble of one", () => {
  test("a damaged object is CORRUPT at once; other keys are served, and a write makes it whole", async () => {
    const { s, alice, disk } = await begin("alone: object");
    disk.rot(ensembleName, "k3");
    for (let n = 0; n < 20; n += 1) {
      const askedAt = s.nowMs;
      await expect(alice.get("k3")).rejects.toMatchObject(corrupt);
      expect(s.nowMs - askedAt).toBeLessThan(atOnceMs);
      expect(await alice.get("k4")).toBe("value 4");
    }
    await expect(s.settle(alice.ensemble.create("k3", "anew"))).rejects.toMatchObject(corrupt);
    expect(s.epochOf("n1")).toBe(1);
    await alice.put("k3", "anew");
    expect(await alice.get("k3")).toBe("anew");
  });

  test.each(["parity", "log"] as const)("a damaged row of the stored index is restored from the %s", async (from) => {
    const { s, alice, disk } = await begin(`alone: ${from}`);
    if (from === "parity") expect(disk.rotLeaf(ensembleName, "k3")).toBe(true);
    else loseRow(disk, ensembleName, "k3");
    expect(await alice.get("k3")).toBe("value 3");
    await restart(s, "n1");
    expect([restorations(s, from), s.isTrusted("n1")]).toEqual([1, true]);
    for (let n = 0; n < 10; n += 1) expect(await alice.get(`k${n}`)).toBe(`value ${n}`);
  });

  test("a rebuild of its index does not make a damaged object absent", async () => {
    const { s, alice, disk } = await begin("alone: repair");
    s.cluster.stop("n1");
    // Nothing else goes on here that would let its promises settle.
    for (let n = 0; n < 5000 && s.cluster.isUp("n1"); n += 1) await s.wait(1);
    expect(s.cluster.isUp("n1")).toBe(false);
    disk.rot(ensembleName, "k3");
    loseRow(disk, ensembleName, "k3");
    s.cluster.start("n1");
    await s.leader();
    expect(restorations(s, "log")).toBe(1);
    await expect(alice.get("k3")).rejects.toMatchObject(corrupt);
    expect(await alice.get("k4")).toBe("value 4");
  });

  test("names the damaged keys that a verification at the start finds", async () => {
    const s = beginStory("alone: names", { nodes: 3, members: ["n1"], settings: { treeValidation: "always" } });
    await s.client().put("k", "value");
    await s.wait(50);
    s.cluster.host("n1").disk.rot(ensembleName, "k");
    await restart(s, "n1");
    await s.wait(5000);
    expect(s.log.flatMap(({ fields }) => (Array.isArray(fields["keys"]) ? fields["keys"] : []))).toEqual(["k"]);
  });

  test("grows once the damaged key has been written anew or deleted", async () => {
    const { s, alice, disk } = await begin("alone: grows");
    disk.rot(ensembleName, "k3");
    await expect(alice.get("k3")).rejects.toMatchObject(corrupt);
    await s.settle(alice.ensemble.delete("k3"));
    expect(await s.change("+n2", "+n3")).toBe("ok");
    expect(await alice.get("k3")).toBeUndefined();
    const four = await s.settle(alice.ensemble.get("k4"));
    if (four === undefined) throw new Error("k4 is gone");
    await isRepairedEverywhere(s, new Map([["k4", four]]));
  });
});

describe("an ensemble of three", () => {
  test("all copies of one object damaged: its reads say so, other keys do not notice, and a write makes it whole", async () => {
    const s = beginStory("all copies");
    const [alice, bob] = [s.client(), s.client(1500)];
    await alice.put("bad", "lost");
    await alice.put("good", "here");
    await s.wait(50);
    const epoch = s.epochOf(await s.leader());
    for (const name of s.cluster.nodeNames) s.cluster.host(name).disk.rot(ensembleName, "bad");
    for (let n = 0; n < 3; n += 1) {
      const bad = bob.ensemble.get("bad").catch((error: unknown) => error);
      for (let time = 0; time < 20; time += 1) expect(await alice.get("good")).toBe("here");
      expect(await s.settle(bad)).toMatchObject({ code: "CORRUPT" });
    }
    const { version } = await alice.put("bad", "whole");
    expect(await bob.get("bad")).toBe("whole");
    for (const name of s.cluster.nodeNames) await s.until(name, () => heldAt(s, name, "bad") === version);
    expect(s.epochOf(await s.leader())).toBe(epoch);
  });
});
