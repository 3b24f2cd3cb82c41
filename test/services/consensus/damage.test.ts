/** A leader whose own copy or tree is damaged. Source: PROTOCOL R1, R21, P6, P11. */
import { beforeEach, describe, expect, it, vi } from "vitest";
import { objectOf } from "../runtime/fakes.ts";
import { LeaderHarness, leaderEpoch } from "./leader-harness.ts";
import { PeerDamage } from "#services/consensus/damage";
import type { Operation } from "#services/consensus/leader/operation";
import { leaderParts } from "./leader/rounds.ts";

let x: LeaderHarness;
beforeEach(() => {
  x = new LeaderHarness();
});

describe("a damaged object", () => {
  const answer = (from: string, objects = [objectOf("k", 3, 9)], trusted = true) => {
    const missing = objects.length === 0 ? ["k"] : [];
    x.reply(from, x.last("fetch").req, { kind: "objects", trusted, objects, missing });
  };

  it("is mended from a majority of others: the leader's own copy does not count", async () => {
    x.storage.damaged.add("k");
    x.submit("get");
    await x.clock.settle();
    answer("b", [objectOf("k", 3, 8)]);
    expect(x.sent.filter(({ kind }) => kind === "put")).toEqual([]);
    answer("c", [objectOf("k", 3, 9)]);
    await x.clock.settle();
    expect(x.last("put").object).toMatchObject({ version: "3.9", ballot: { epoch: leaderEpoch, seq: 1 } });
    await x.ack();
    expect(x.ended).toMatchObject([{ code: "ok", version: "3.9" }]);
  });

  it("is mended by one copy, whoever has it, if that is the very object that the tree names", async () => {
    x.objects.write(objectOf("k", 3, 9));
    await x.clock.settle();
    x.storage.damaged.add("k");
    x.submit("get");
    await x.clock.settle();
    answer("b", [objectOf("k", 3, 8)]);
    expect(x.sent.filter(({ kind }) => kind === "put")).toEqual([]);
    answer("c", [objectOf("k", 3, 9)], false);
    await x.clock.settle();
    expect(x.last("put").object).toMatchObject({ version: "3.9", ballot: { epoch: leaderEpoch, seq: 1 } });
    await x.ack();
    expect(x.ended).toMatchObject([{ code: "ok", version: "3.9" }]);
  });

  it("is not given up for older copies of peers that have lost some (R21)", async () => {
    x.objects.write(objectOf("k", 3, 9));
    await x.clock.settle();
    x.storage.damaged.add("k");
    x.submit("get", "k", { timeoutMs: 400 });
    await x.clock.settle();
    answer("b", [objectOf("k", 3, 8)], false);
    answer("c", [objectOf("k", 3, 8)]);
    await x.clock.advance(500);
    expect(x.said()).toEqual(["get:CORRUPT"]);
  });

  it("is not mended by a copy that fails its hash", async () => {
    x.storage.damaged.add("k");
    x.submit("get", "k", { timeoutMs: 400 });
    await x.clock.settle();
    answer("b");
    answer("c", [{ ...objectOf("k", 3, 9), value: new Uint8Array([1]) }]);
    await x.clock.advance(500);
    expect(x.said()).toEqual(["get:CORRUPT"]);
  });

  it("that nobody can mend is told before the client gives up", async () => {
    x.storage.damaged.add("k");
    x.submit("get", "k", { timeoutMs: 1000 });
    await x.clock.settle();
    answer("b", []);
    answer("c", []);
    await x.clock.advance(999);
    expect(x.said()).toEqual(["get:CORRUPT"]);
  });

  it("of the only member is answered at once as damaged: there is nobody to ask", async () => {
    x = new LeaderHarness({}, ["a"]);
    x.storage.damaged.add("k");
    x.submit("get");
    expect(x.said()).toEqual(["get:CORRUPT"]);
    x.submit("update", "k", { version: "3.9" });
    expect(x.said()).toEqual(["update:CORRUPT"]);
    x.submit("put");
    await x.clock.settle();
    expect(x.said()).toEqual(["put:ok"]);
    expect(x.sent).toEqual([]);
  });

  it("is written over by a blind put", async () => {
    x.storage.damaged.add("k");
    await x.put();
    expect(x.said()).toEqual(["put:ok"]);
    x.submit("get");
    await x.clock.settle();
    expect(x.said()).toEqual(["get:ok"]);
  });

  it("that somebody else found is mended without a client, once at a time", async () => {
    x.storage.damaged.add("k");
    for (let time = 0; time < 3; time += 1) x.leader.repairKey("k");
    await x.clock.settle();
    expect(x.sent.filter(({ kind }) => kind === "fetch")).toHaveLength(2);
    answer("b");
    answer("c");
    await x.clock.settle();
    await x.ack();
    expect(x.storage.damaged.size).toBe(0);
    expect(x.ended).toEqual([]);
  });
});

describe("a peer's list of damaged keys", () => {
  function withDamage(role: "leader" | "follower" | "alone") {
    const { clock, objects, storage } = leaderParts();
    const said: string[] = [];
    const note = (what: string) => said.push(`${what} ${(clock.now() - 1000) / 1000}`);
    const submit = ({ request, respond }: Operation) => (note(request.key), respond({} as never));
    const [metrics, changed, write] = [{ damages: 0, repairs: 0 }, vi.fn(), vi.fn()];
    const damage = new PeerDamage({
      label: "demo/a",
      clock,
      objects,
      metrics,
      changed,
      log: { write },
      send: ({ type }) => note(type),
      fetchTimeoutMs: () => 100,
      leader: () => (role === "follower" ? null : ({ submit } as never)),
      hasOtherMembers: () => role !== "alone",
      isIdleFollower: () => role === "follower",
    });
    storage.damaged.add("x").add("y");
    damage.foundByStore(["x", "y"]);
    return {
      clock,
      storage,
      said,
      metrics,
      changed,
      damage,
      lines: () => write.mock.calls.map(([level, line]) => `${level} ${line}`),
    };
  }

  it("is fetched by a leader in turns, ever more rarely, until all are repaired", async () => {
    const { clock, storage, said, damage } = withDamage("leader");
    await clock.advance(61_000);
    expect(said).toEqual(["x 0", "y 1", "x 3", "y 7", "x 15", "y 31", "x 61"]);
    storage.damaged.clear();
    await clock.advance(30_000);
    expect([damage.isRepairing, clock.armed, said.length]).toEqual([false, 0, 7]);
  });

  it("makes a follower copy at once and twice a minute, however often a key is reported", async () => {
    const { clock, storage, said, damage, metrics, changed, lines } = withDamage("follower");
    damage.foundByStore(["x"]);
    damage.foundByReplica("y", "checksum");
    await clock.advance(60_000);
    expect([said, metrics.damages]).toEqual([["objectsDamaged 0", "objectsDamaged 30", "objectsDamaged 60"], 2]);
    storage.damaged.clear();
    changed.mockClear();
    await clock.advance(1000);
    expect([lines(), changed.mock.calls.length]).toEqual([["warn damage found", "info damage repaired"], 1]);
  });

  it("counts and logs each finding, and has no timer without other members or after its end", () => {
    const [{ damage, metrics, said, lines, changed, clock }, closed] = [withDamage("alone"), withDamage("leader")];
    damage.foundByRead("z", "checksum");
    damage.foundInTree("unreadable");
    for (const keys of [[], ["w"]]) damage.verified(keys);
    closed.damage.close();
    expect([
      metrics.damages,
      damage.keys.size,
      said,
      changed.mock.calls.length,
      clock.armed,
      closed.clock.armed,
    ]).toEqual([5, 4, ["treeCorrupted 0"], 2, 0, 0]);
    expect(lines().map((line) => line.slice(0, 4))).toEqual(["warn", "warn", "warn", "info", "warn"]);
  });
});
