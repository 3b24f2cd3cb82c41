/**
 * Scripted cases of dropped writes, damaged indexes and PROTOCOL P6, P8, P9, P10, P11, P18, P21, in virtual time. The
 * tests in test/services/storage do the same damage to the bytes of real files. Source: riak_ensemble's own tests
 * (`drop_write_test`, `corrupt_segment_test`, ...), their assertions strengthened.
 */
import { describe, expect, test } from "vitest";
import { ensembleName } from "#simulation/cluster";
import type { Entry } from "#services/types/public-types";
import { loseRow } from "#test/support/stored";
import { copyOf, isReply, Script } from "../planted/script.ts";
import {
  asWritten,
  heldAt,
  isRepairedEverywhere,
  Reader,
  restart,
  restorations,
  rotLeafAsWritten,
  rotObjectAsWritten,
} from "./damage.ts";
import { beginStory, type Story, type SerialClient } from "./story.ts";

/** Nothing was promised: neither "absent" nor a value. */
const noAnswer = { code: expect.stringMatching(/^(UNAVAILABLE|TIMEOUT|CORRUPT)$/) as string };
/** From one flipped bit to an ensemble that answers for the key again: an election and an exchange. */
const repairedWithinMs = 2000;

const others = (s: Story, ...not: string[]): string[] => s.cluster.nodeNames.filter((name) => !not.includes(name));
const repairs = (s: Story): number => s.log.filter(({ message }) => message === "checked the data of a peer").length;

async function write(s: Story, serialClient: SerialClient, count: number): Promise<Map<string, string>> {
  const values = new Map(Array.from({ length: count }, (_, n) => [`k${n}`, `value ${n}`]));
  for (const [key, value] of values) await serialClient.put(key, value);
  return values;
}

async function entriesOf(s: Story, serialClient: SerialClient, values: ReadonlyMap<string, string>) {
  const entries = new Map<string, Entry<string>>();
  for (const [key, value] of values) {
    const entry = await s.settle(serialClient.ensemble.get(key));
    expect([key, entry?.value]).toEqual([key, value]);
    if (entry !== undefined) entries.set(key, entry);
  }
  return entries;
}

describe("dropped writes", () => {
  test.each(["follower", "leader"])(
    "all but one disk pretend; while the holder, a %s, is away every get is an error",
    async (role) => {
      const s = beginStory(`S4 ${role}`);
      const [alice, bob] = [s.client(), s.client(200)];
      const leader = await s.leader();
      const holder = role === "leader" ? leader : (others(s, leader)[0] ?? "");
      const droppers = others(s, holder);
      const setDrops = (drops: ((key: string) => boolean) | null): void => {
        for (const name of droppers) {
          const { disk } = s.cluster.host(name);
          disk.conditions = { ...disk.conditions, drops };
        }
      };
      setDrops((key) => key.startsWith("drop"));
      await alice.put("drop 1", "kept by one");
      await alice.put("other", "kept by all");
      await s.wait(50);
      const [first = ""] = droppers;
      expect(heldAt(s, first, "drop 1")).toBe("damaged");

      s.cluster.pause(holder, "pause");
      for (let n = 0; n < 100; n += 1) await expect(bob.get("drop 1")).rejects.toMatchObject(noAnswer);

      // Back, and the value with it, although the others go on forgetting it.
      s.cluster.resume(holder);
      expect(await alice.get("drop 1")).toBe("kept by one");
      setDrops(null);
      const entries = await entriesOf(
        s,
        alice,
        new Map([
          ["drop 1", "kept by one"],
          ["other", "kept by all"],
        ]),
      );
      await isRepairedEverywhere(s, entries);
    },
  );
});

describe("damaged index on the leader, all the time", () => {
  test("each start notices it, never takes a key for absent, and keeps the trust; the others serve throughout", async () => {
    const s = beginStory("S5");
    const [alice, bob] = [s.client(), s.client(300)];
    const values = await write(s, alice, 8);
    const hurt = await s.leader();
    const stop = rotLeafAsWritten(s, hurt, "k3");
    await alice.put("k3", "value 3");
    const reader = new Reader(s, bob, values);
    for (let round = 0; round < 60; round += 1) {
      await reader.round();
      // Every write of the key spoils a chunk there again.
      if (round % 10 === 5) await s.settle(alice.ensemble.put("k3", "value 3").catch(() => undefined));
      await s.wait(10);
      if (round % 20 === 5) await restart(s, hurt);
      expect([heldAt(s, hurt, "k3"), s.isTrusted(hurt)]).toEqual([expect.stringMatching(/^\d/), true]);
    }
    expect(restorations(s, "parity")).toBeGreaterThan(0);
    expect(reader.longestGapMs).toBeLessThan(repairedWithinMs);
    expect(reader.answers).toBeGreaterThan(400);
    stop();
    await alice.put("k3", "value 3");
    await isRepairedEverywhere(s, await entriesOf(s, alice, values), repairedWithinMs);
  });
});

describe("a chunk of the index lost on all peers", () => {
  test("reads go on while they run; after a power cut their logs restore it", async () => {
    const s = beginStory("S7");
    const [alice, bob] = [s.client(), s.client(300)];
    const values = await write(s, alice, 8);
    await s.wait(50);
    for (const name of s.cluster.nodeNames) loseRow(s.cluster.host(name).disk, ensembleName, "k3");
    const reader = new Reader(s, bob, values);
    await reader.round();
    expect(reader.errors).toEqual([]);
    for (const name of s.cluster.nodeNames) s.cluster.crash(name);
    for (const name of s.cluster.nodeNames) s.cluster.start(name);
    for (let round = 0; round < 30; round += 1) {
      await reader.round();
      await s.wait(10);
    }
    expect(restorations(s, "log")).toBe(3);
    expect(reader.longestGapMs).toBeLessThan(repairedWithinMs);
    await isRepairedEverywhere(s, await entriesOf(s, alice, values));
  });
});

describe("damaged followers", () => {
  test("the second of two values is read, during the leader's absence and after it", async () => {
    const s = beginStory("S8");
    const [alice, bob] = [s.client(), s.client(300)];
    const leader = await s.leader();
    await alice.put("k", "one");
    await s.wait(50);
    // Without the newest chunk, the stored index names the first value.
    const stops = others(s, leader).map((name) =>
      asWritten(s, name, "k", () => loseRow(s.cluster.host(name).disk, ensembleName, "k")),
    );
    await alice.put("k", "two");
    await s.wait(50);
    for (const stop of stops) stop();
    s.cluster.pause(leader, "pause");
    for (const name of others(s, leader)) await restart(s, name);
    const until = s.nowMs + 2000;
    while (s.nowMs < until) {
      const found = await bob.get("k").catch((error: unknown) => error);
      if (found !== "two") expect(found).toMatchObject(noAnswer);
      await s.wait(20);
    }
    s.cluster.resume(leader);
    expect(await alice.get("k")).toBe("two");
    expect(restorations(s, "log")).toBe(2);
  });
});

describe("several at once", () => {
  function damage(s: Story, node: string, what: string, key: string): void {
    const { disk } = s.cluster.host(node);
    expect(what === "objects" ? disk.rot(ensembleName, key) : disk.rotLeaf(ensembleName, key)).toBe(true);
  }

  test.each(["objects", "rows"])(
    "leader and a follower damaged in %s of different keys: all values come back",
    async (what) => {
      const s = beginStory(`both damaged: ${what}`);
      const [alice, bob] = [s.client(), s.client(300)];
      const values = await write(s, alice, 20);
      const leader = await s.leader();
      const [follower = ""] = others(s, leader);
      await s.wait(50);
      for (const [n, key] of [...values.keys()].entries()) damage(s, n % 2 === 0 ? leader : follower, what, key);
      if (what === "rows") for (const name of [leader, follower]) await restart(s, name);
      expect(restorations(s, "parity")).toBe(what === "rows" ? 20 : 0);
      const reader = new Reader(s, bob, values);
      for (let round = 0; round < 5; round += 1) await reader.round();
      expect(reader.longestGapMs).toBeLessThan(repairedWithinMs);
      // Nobody reads a follower, so a write replaces a damaged object there.
      const entries = await entriesOf(s, alice, values);
      for (const [key, value] of values) entries.set(key, await alice.put(key, value));
      await isRepairedEverywhere(s, entries);
    },
  );

  test.each(["objects", "rows"])(
    "all three damaged in %s of different keys, while a client writes: all values come back",
    async (what) => {
      const s = beginStory(`all damaged: ${what}`);
      const [alice, bob] = [s.client(), s.client()];
      const values = await write(s, alice, 30);
      let written = 0;
      let isOver = false;
      const writing = (async (): Promise<void> => {
        for (; !isOver; written += 1)
          await bob.ensemble.put(`w${written % 10}`, `${written}`).catch((error: unknown) => {
            // A leader that is killed leaves the write in doubt that it has begun.
            expect([what, error]).toMatchObject(["rows", { code: "UNKNOWN_OUTCOME" }]);
          });
      })();
      writing.catch(() => undefined);
      for (const [n, key] of [...values.keys()].entries()) {
        const node = s.cluster.nodeNames[n % 3] ?? "";
        damage(s, node, what, key);
        if (what === "rows") await restart(s, node);
        await s.wait(2);
      }
      expect(restorations(s, "parity")).toBe(what === "rows" ? 30 : 0);
      // Restarts in such a row leave no leader, so the writer may only now get going.
      await s.until("the client has written", () => written > 50);
      for (const key of values.keys()) await s.settle(alice.ensemble.get(key, { readRepair: true }));
      await isRepairedEverywhere(s, await entriesOf(s, alice, values));
      isOver = true;
      await s.settle(writing);
    },
  );

  test.each(["object", "row"])(
    "one damaged %s of a follower beside a dead member: writes and reads go on",
    async (what) => {
      const s = beginStory(`damaged beside dead: ${what}`);
      const alice = s.client(1000);
      const values = await write(s, alice, 10);
      const leader = await s.leader();
      const [dead = "", hurt = ""] = others(s, leader);
      s.cluster.crash(dead);
      await s.wait(1000);
      const epoch = s.epochOf(leader);
      const { disk } = s.cluster.host(hurt);
      if (what === "object") disk.rot(ensembleName, "k3");
      else {
        loseRow(disk, ensembleName, "k3");
        await restart(s, hurt);
      }
      for (const [key, value] of values) await alice.put(key, value);
      // A damaged object is mended by the write that replaces it, and a lost row by the start.
      expect([s.isTrusted(hurt), repairs(s), s.epochOf(leader)]).toEqual([true, 0, epoch]);
      expect(restorations(s, "log")).toBe(what === "row" ? 1 : 0);
      s.cluster.start(dead);
      await isRepairedEverywhere(s, await entriesOf(s, alice, values));
    },
  );
});

describe("P11 one bad key", () => {
  test("in a loop of reads, its object damaged again each time, does not disturb the others", async () => {
    const s = beginStory("P11");
    const [alice, bob] = [s.client(), s.client()];
    const values = await write(s, alice, 8);
    const leader = await s.leader();
    const epoch = s.epochOf(leader);
    rotObjectAsWritten(s, leader, "bad");
    await alice.put("bad", "never lost");
    await s.wait(20);
    const reader = new Reader(s, bob, values);
    for (let n = 0; n < 200; n += 1) {
      expect(heldAt(s, leader, "bad")).toBe("damaged");
      const bad = alice.ensemble.get("bad");
      await reader.round();
      expect((await s.settle(bad))?.value).toBe("never lost");
      await s.wait(5);
    }
    expect(reader.errors).toEqual([]);
    expect(reader.longestGapMs).toBeLessThan(20);
    expect([await s.leader(), s.epochOf(leader)]).toEqual([leader, epoch]);
  });
});

describe("P6: a write whose copy on the leader turns out damaged", () => {
  test("is answered ok or as unknown when it took effect, never as failed", async () => {
    const s = beginStory("H6");
    const script = new Script(s.cluster);
    const alice = s.client();
    const leader = await s.leader();
    const first = await alice.put("k", "one");
    await alice.put("other", "beside it");
    await s.wait(50);

    // Its own copy is spoiled as it is written: the quorum has it all the same.
    const stop = rotObjectAsWritten(s, leader, "k");
    const second = await s.settle(alice.ensemble.update("k", first.version, "two"));
    await s.until("it is spoiled", () => heldAt(s, leader, "k") === "damaged");
    stop();
    // Found out by the next operation, which fetches the object before it compares.
    await s.settle(alice.ensemble.update("k", second.version, "three"));

    // Found out between the quorum's copies and their acknowledgements.
    await isRepairedEverywhere(s, await entriesOf(s, alice, new Map([["k", "three"]])));
    const { version } = (await s.settle(alice.ensemble.get("k"))) as Entry<string>;
    script.lose({ from: others(s, leader), to: [leader], holding: isReply("stored") });
    const ends = alice.ensemble.update("k", version, "four").then(
      () => "ok",
      (error: unknown) => (error as { readonly code: string }).code,
    );
    await s.wait(20);
    expect(s.cluster.host(leader).disk.rot(ensembleName, "k")).toBe(true);
    void s
      .client(100)
      .ensemble.get("k")
      .catch(() => undefined);
    expect(await s.settle(ends)).toBe("UNKNOWN_OUTCOME");
    script.heal();
    expect(await alice.get("k")).toBe("four");
    expect(await alice.get("other")).toBe("beside it");
  });
});

describe("P8: restarts keep their trust", () => {
  test("with one of three dead, each of the others may be stopped or killed, in turn: the ensemble comes back each time", async () => {
    const s = beginStory("H8");
    const [alice, bob] = [s.client(), s.client(300)];
    const values = await write(s, alice, 10);
    const reader = new Reader(s, bob, values);
    const [dead = "", ...alive] = [...s.cluster.nodeNames].reverse();
    s.cluster.crash(dead);
    for (const how of ["stop", "kill"] as const) {
      for (const name of alive) {
        await s.leader();
        if (how === "stop") s.cluster.stop(name);
        else s.cluster.crash(name);
        await s.until("it is down", () => !s.cluster.isUp(name));
        s.cluster.start(name);
        await s.until("it is back", () => ["following", "leading"].includes(s.stateOf(name)), repairedWithinMs);
        expect(s.isTrusted(name)).toBe(true);
        await s.leader();
        await reader.round();
        // Nobody who still takes an earlier boot for the leader.
        await s.client().put("k0", "value 0");
      }
    }
    expect(repairs(s)).toBe(0);
  });

  test("a power cut that one of three does not survive: the other two serve, with every value", async () => {
    const s = beginStory("H8 power cut");
    const alice = s.client();
    const values = await write(s, alice, 10);
    await s.leader();
    for (const name of s.cluster.nodeNames) s.cluster.crash(name);
    await s.wait(1000);
    for (const name of s.cluster.nodeNames.slice(1)) s.cluster.start(name);
    await s.until("somebody serves", () => s.cluster.leader() !== undefined, repairedWithinMs);
    await entriesOf(s, alice, values);
  });
});

describe("P9: damage in the stored index", () => {
  test.each(["follower", "leader"])("of a %s is noticed, repaired once, and is no loop", async (role) => {
    const s = beginStory(`H9 ${role}`);
    const [alice, bob] = [s.client(), s.client(300)];
    const values = await write(s, alice, 40);
    const leader = await s.leader();
    const hurt = role === "leader" ? leader : (others(s, leader)[0] ?? "");
    s.cluster.stop(hurt);
    await s.until("it is down", () => !s.cluster.isUp(hurt));
    const { disk } = s.cluster.host(hurt);
    for (let n = 0; n < 20; n += 1) expect(disk.rotPage()).toBe(true);
    s.cluster.start(hurt);
    const noticed = (): number => s.log.filter(({ fields }) => fields["type"] === "indexRestored").length;
    await s.until("it has noticed", () => noticed() > 0, repairedWithinMs);
    await s.until("it is trusted", () => s.isTrusted(hurt), repairedWithinMs);
    const atStart = noticed();
    const reader = new Reader(s, bob, values);
    for (let round = 0; round < 5; round += 1) await reader.round();
    expect(reader.errors).toEqual([]);
    // Neither the scrub nor the next start finds anything.
    await s.wait(2500);
    await restart(s, hurt);
    await s.wait(2500);
    expect([noticed(), repairs(s)]).toEqual([atStart, 0]);
    expect(s.stateOf(hurt)).toMatch(/following|leading/);
  });
});

describe("P10: an old copy of a replica is not taken for the newest", () => {
  test.each<["objects" | "all", boolean]>([
    ["objects", false],
    ["all", false],
    ["objects", true],
    ["all", true],
  ])("%s rolled back, the node killed: %s, when its leader is gone", async (parts, isKilled) => {
    const s = beginStory(`H10 ${parts} ${String(isKilled)}`);
    const script = new Script(s.cluster);
    const [alice, bob] = [s.client(), s.client(300)];
    const leader = await s.leader();
    const [rolled = "", behind = ""] = others(s, leader);
    await alice.put("k", "one");
    await s.wait(100);
    const old = copyOf(s.cluster, rolled);
    script.isolate(behind);
    await alice.put("k", "two");
    await s.wait(100);

    s.cluster.crash(leader);
    if (isKilled) s.cluster.crash(rolled);
    old.restore(parts);
    script.heal();
    s.cluster.start(rolled);
    const until = s.nowMs + 3000;
    while (s.nowMs < until) {
      await expect(bob.get("k")).rejects.toMatchObject(noAnswer);
      await s.wait(50);
    }
    s.cluster.start(leader);
    expect(await alice.get("k")).toBe("two");
    await isRepairedEverywhere(s, await entriesOf(s, alice, new Map([["k", "two"]])));
  });
});

describe("P18: what was lost is not taken for what never was", () => {
  // A damaged record stops the node with a clear error: test/services/storage/metadata/metadata-file.sim.test.ts.
  test("a node comes back without objects and index: it neither leads nor counts, and nothing is absent", async () => {
    const s = beginStory("H18");
    const [alice, bob] = [s.client(), s.client(300)];
    const values = await write(s, alice, 10);
    const leader = await s.leader();
    const [away = "", empty = ""] = others(s, leader);
    s.cluster.crash(away);
    await alice.put("k0", "value 0");
    s.cluster.crash(empty);
    s.cluster.host(empty).disk.loseObjects(1);
    s.cluster.start(away);
    s.cluster.crash(leader);
    s.cluster.start(empty);
    await s.until("it is back", () => s.stateOf(empty) !== "down");
    expect(s.isTrusted(empty)).toBe(false);
    const until = s.nowMs + 3000;
    while (s.nowMs < until) await expect(bob.get("k0")).rejects.toMatchObject(noAnswer);
    s.cluster.start(leader);
    await isRepairedEverywhere(s, await entriesOf(s, alice, values));
  });
});

describe("P21: a reaped key stays away", () => {
  test("an old copy of a disk brings back neither the value nor its tombstone", async () => {
    const s = beginStory("H21");
    const alice = s.client();
    const leader = await s.leader();
    await alice.put("k", "long gone");
    await alice.put("other", "here");
    await s.wait(100);
    const copies = new Map(s.cluster.nodeNames.map((name) => [name, copyOf(s.cluster, name)]));
    await s.settle(alice.ensemble.delete("k"));
    // Of an earlier epoch it may go.
    s.cluster.crash(leader);
    await s.leader(leader);
    await restart(s, leader);
    await s.until("everybody has reaped it", () =>
      s.cluster.nodeNames.every((name) => heldAt(s, name, "k") === "absent"),
    );

    const [rolled = ""] = others(s, await s.leader());
    s.cluster.crash(rolled);
    copies.get(rolled)?.restore("all");
    s.cluster.start(rolled);
    await s.until("it is back, untrusted", () => s.stateOf(rolled) !== "down" && !s.isTrusted(rolled));
    await s.until("it follows, trusted again", () => s.stateOf(rolled) === "following" && s.isTrusted(rolled));
    expect(heldAt(s, rolled, "k")).toBe("absent");
    for (const name of others(s, rolled)) {
      // Whoever leads next has synced with it, or is it.
      s.cluster.crash(name);
      await s.leader(name);
      expect(await alice.get("k")).toBeUndefined();
      s.cluster.start(name);
      await s.until("it follows", () => s.stateOf(name) === "following" && s.isTrusted(name));
    }
    expect(await alice.get("k")).toBeUndefined();
    expect(await alice.get("other")).toBe("here");
    // Made anew it is another version: none is ever given twice.
    const made = await s.settle(alice.ensemble.create("k", "anew"));
    await isRepairedEverywhere(s, new Map([["k", made]]));
  });
});
