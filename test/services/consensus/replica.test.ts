/** The follower's data plane. Source: PROTOCOL R3, R7, R18, P9, P10, P15. */
import { beforeEach, describe, expect, it, vi } from "vitest";
import type { ReplyBody } from "#protocol/messages";
import type { StoredObject } from "#protocol/consensus/object";
import { reapFloorKey } from "#protocol/consensus/reap-floor";
import { treeHeight } from "#protocol/consensus/tree";
import type { Gate } from "#services/consensus/gate";
import {
  checkEpoch,
  checkReap,
  type FollowerPorts,
  reap,
  reapLate,
  replicate,
  showTree,
} from "#services/consensus/follower";
import { answerFetch } from "#services/consensus/transfer/fetch-reply";
import { PeerObjects } from "#services/consensus/objects";
import { placeholderOf } from "#services/consensus/placeholder";
import { segmentOf } from "#services/storage/tree/shape";
import { VirtualClock } from "#test/support/virtual-clock";
import { FakeStorage, objectOf, quietOutbox } from "../runtime/fakes.ts";

const header = { ensemble: "demo", from: "b", to: "a", req: 7 };
const following: Gate = {
  at: null,
  state: "following",
  serving: false,
  replicating: true,
  readable: true,
  exchanging: false,
  epoch: 6,
  leader: "b",
  trusted: true,
};

let clock: VirtualClock;
let storage: FakeStorage;
let gate: Gate;
let replies: ReplyBody[];
let damage: string[];
let ports: FollowerPorts;
let maxReplyBytes: number;

beforeEach(() => {
  clock = new VirtualClock();
  storage = new FakeStorage();
  storage.instant = true;
  gate = following;
  replies = [];
  damage = [];
  maxReplyBytes = 100_000;
  const outbox = quietOutbox(storage, clock);
  ports = {
    clock,
    exchangeTimeoutMs: () => 3000,
    objects: new PeerObjects("demo", storage, outbox),
    gate: () => gate,
    reply: (_to, _req, body) => void replies.push(body),
    damaged: (reason) => void damage.push(reason),
    damagedKey: (key) => void damage.push(key),
    maxReplyBytes: () => maxReplyBytes,
  };
});

const put = (object: StoredObject, parts: { from?: string; epoch?: number } = {}) => {
  replicate(ports, { ...header, type: "put", epoch: 6, object, ...parts });
  return replies.at(-1);
};
const nack = (reason: string) => ({ kind: "nack", reason });

describe("replication", () => {
  it("stores and names the ballot in its ack (P15)", async () => {
    expect(put(objectOf("k", 6, 4))).toEqual({ kind: "stored", seq: 4 });
    await clock.settle();
    expect(storage.objects.get("k")?.ballot).toEqual({ epoch: 6, seq: 4 });
  });

  it.each<[string, Partial<Gate>, { from?: string; epoch?: number }, string]>([
    ["a lower epoch, whatever its state (R3)", { epoch: 7 }, {}, "epoch"],
    ["an epoch that it has not promised", { epoch: 5 }, {}, "epoch"],
    ["a peer that is not its leader", {}, { from: "c" }, "leader"],
    ["anybody while it follows nobody", { replicating: false, state: "probe" }, {}, "state"],
  ])("refuses %s, and stores nothing", async (_, change, parts, reason) => {
    gate = { ...following, ...change };
    expect(put(objectOf("k", 6, 4), parts)).toEqual(nack(reason));
    expect(replies).toHaveLength(1);
    await clock.settle();
    expect(storage.objects.size).toBe(0);
  });

  it("never replaces a higher ballot by a lower one (R18), and acknowledges the same again without a write", async () => {
    put(objectOf("k", 6, 4));
    expect(put(objectOf("k", 6, 3))).toEqual(nack("state"));
    expect(put(objectOf("k", 6, 4))).toEqual({ kind: "stored", seq: 4 });
    await clock.settle();
    expect(put(objectOf("k", 6, 3))).toEqual(nack("state"));
    expect(put(objectOf("k", 6, 5))).toEqual({ kind: "stored", seq: 5 });
    await clock.settle();
    expect(storage.objects.get("k")?.ballot.seq).toBe(5);
  });

  it("refuses another content under a ballot that it holds", () => {
    put(objectOf("k", 6, 4, "one"));
    expect(put(objectOf("k", 6, 4, "two"))).toEqual(nack("foreign"));
  });

  it("refuses a ballot of another epoch than the message's, and content that fails its hash (P10)", () => {
    expect(put(objectOf("k", 5, 4))).toEqual(nack("foreign"));
    expect(put({ ...objectOf("k", 6, 4), value: new Uint8Array([1]) })).toEqual(nack("foreign"));
    expect(put({ ...objectOf("k", 6, 4), version: "other" })).toEqual(nack("foreign"));
    expect(put({ ...objectOf("k", 6, 4), key: "other" })).toEqual(nack("foreign"));
  });

  it("nacks an object that it holds but cannot read, and says so", () => {
    storage.objects.set("k", objectOf("k", 6, 4));
    storage.damaged.add("k");
    expect(put(objectOf("k", 6, 4))).toEqual(nack("storage"));
    expect(damage).toEqual(["k"]);
  });

  it("takes a newer object in place of a damaged copy, which mends it", async () => {
    storage.objects.set("k", objectOf("k", 6, 4));
    storage.damaged.add("k");
    expect(put(objectOf("k", 6, 5))).toEqual({ kind: "stored", seq: 5 });
    await clock.settle();
    expect([damage, storage.read("demo", "k")]).toMatchObject([[], { kind: "found", object: { ballot: { seq: 5 } } }]);
  });

  it("confirms its epoch to its leader alone", () => {
    const check = (from: string, epoch: number) => {
      checkEpoch(ports, { ...header, type: "checkEpoch", from, epoch });
      return replies.at(-1);
    };
    expect(check("b", 6)).toEqual({ kind: "ok" });
    expect(check("c", 6)).toEqual(nack("leader"));
    expect(check("b", 5)).toEqual(nack("epoch"));
    gate = { ...following, replicating: false, state: "prefollow" };
    expect(check("b", 6)).toEqual(nack("state"));
  });
});

describe("showing the tree", () => {
  const tree = async (level: number, indices: readonly number[], epoch = 6) => {
    showTree(ports, { ...header, type: "tree", epoch, level, indices });
    await clock.settle();
    return replies.at(-1);
  };
  const fetch = (keys: readonly string[], epoch = 6) => {
    answerFetch(ports, { ...header, type: "fetch", epoch, keys });
    return replies.at(-1);
  };
  const keysOf = (body: ReplyBody | undefined) =>
    body?.kind === "segments"
      ? body.pages.flatMap(({ entries }) => entries.map(({ key }) => key))
      : body?.kind === "objects"
        ? body.objects.map(({ key }) => key)
        : [];

  it("is refused below the promise, and while it is repaired (R3)", async () => {
    expect(await tree(0, [0], 5)).toEqual(nack("epoch"));
    expect(fetch(["k"], 5)).toEqual(nack("epoch"));
    gate = { ...following, readable: false, state: "repair" };
    expect(await tree(0, [0])).toEqual(nack("state"));
    expect(fetch(["k"])).toEqual(nack("state"));
  });

  it("is refused without trust, also when that was lost after the question; single objects are shown all the same (R21)", async () => {
    ports.objects.write(objectOf("k", 6, 1));
    expect(await tree(treeHeight, [segmentOf("k")])).toMatchObject({ kind: "segments" });
    showTree(ports, { ...header, type: "tree", epoch: 6, level: 0, indices: [0] });
    gate = { ...following, trusted: false };
    await clock.settle();
    expect(replies.at(-1)).toEqual(nack("untrusted"));
    expect(await tree(0, [0])).toEqual(nack("untrusted"));
    expect(fetch(["k"])).toMatchObject({ kind: "objects", trusted: false });
  });

  describe("on a disk that stays too busy for a second read", () => {
    beforeEach(() => {
      for (const key of ["k1", "k2"]) ports.objects.write(objectOf(key, 6, 1));
      Object.assign(storage, { pacing: { isOverdrawn: true } });
      fetch(["k1", "k2"]);
    });

    it("is answered once, with the first object", async () => {
      expect(replies).toEqual([]);
      await clock.advance(250);
      expect(replies.map(keysOf)).toEqual([["k1"]]);
    });

    it("is refused after a promise to a later epoch (R3)", async () => {
      gate = { ...following, epoch: 7 };
      await clock.advance(250);
      expect(replies).toEqual([nack("epoch")]);
    });

    it("is untrusted if the peer was so in any turn", async () => {
      gate = { ...following, trusted: false };
      await clock.advance(10);
      gate = following;
      await clock.advance(250);
      expect(replies).toMatchObject([{ trusted: false }]);
    });
  });

  it("includes what is still in the outbox (R7), level by level", async () => {
    for (const key of ["k1", "k2", "k3"]) ports.objects.write(objectOf(key, 6, 1));
    expect(fetch(["k2"])).toMatchObject({ kind: "objects", missing: [] });
    expect(await tree(0, [0])).toMatchObject({ kind: "pages" });
    const body = await tree(treeHeight, ["k1", "k2", "k3"].map(segmentOf));
    expect([...keysOf(body)].sort()).toEqual(["k1", "k2", "k3"]);
  });

  it("fits segments of long keys into a small frame, at least one, and takes no number of pages", async () => {
    const keys = Array.from({ length: 60 }, (_, index) => `${String(index).padStart(4, "0")}${"x".repeat(1000)}`);
    for (const key of keys) ports.objects.write(objectOf(key, 6, 1));
    maxReplyBytes = 32_000;
    const some = await tree(treeHeight, keys.map(segmentOf));
    expect(keysOf(some).length).toBeGreaterThan(1);
    expect(keysOf(some).length).toBeLessThan(32);
    maxReplyBytes = 10;
    expect(keysOf(await tree(treeHeight, keys.map(segmentOf)))).toHaveLength(1);
    maxReplyBytes = 10_000_000;
    const pages = await tree(
      treeHeight,
      Array.from({ length: 5000 }, (_, index) => index),
    );
    expect(pages?.kind === "segments" ? pages.pages.length : 0).toBe(4096);
  });

  it.each([0, treeHeight])("is refused at level %i if the store fails, and the peer checks its data", async (level) => {
    vi.spyOn(storage, level === 0 ? "pages" : "segments").mockImplementation(() => {
      throw new Error("planted");
    });
    expect(await tree(level, [0])).toEqual(nack("storage"));
    expect(damage).toEqual([expect.stringContaining("planted")]);
  });

  it("is refused where there is nothing: no index at all, or one beyond the level", async () => {
    expect(await tree(0, [])).toEqual(nack("foreign"));
    expect(await tree(0, [1])).toEqual(nack("foreign"));
    expect(await tree(1, [15, 16])).toEqual(nack("foreign"));
  });

  it("fits objects into a frame, at least one of any size; the rest is neither sent nor missing", () => {
    for (const key of ["k1", "k2", "k3"]) ports.objects.write(objectOf(key, 6, 1, "x".repeat(60_000)));
    expect(keysOf(fetch(["k1", "k2", "k3"]))).toEqual(["k1"]);
    expect(fetch(["k1", "k2", "k3", "absent"])).toMatchObject({ missing: ["absent"] });
    maxReplyBytes = 1000;
    const body = fetch(["k1", "absent"]);
    expect(keysOf(body)).toEqual(["k1"]);
    // Missing keys take room too: with a full frame they wait.
    expect(body).toMatchObject({ missing: [] });
  });

  it("tells of a damaged object, so that whoever compares does not fail on it for ever (P9)", () => {
    ports.objects.write(objectOf("k1", 6, 1));
    storage.damaged.add("k2");
    expect(fetch(["k1", "k2"])).toMatchObject({ missing: ["k2"] });
    expect(damage).toEqual(["k2"]);
  });

  it("turns a tree that cannot be read into a nack and a repair", async () => {
    storage.pages = () => {
      throw new Error("not open");
    };
    expect(await tree(0, [0])).toEqual(nack("storage"));
    expect(damage).toHaveLength(1);
  });
});

describe("the reap floor (R23)", () => {
  const floor = objectOf(reapFloorKey, 6, 9, "6.5");

  it("refuses the writes of absent keys up to it, and no others", () => {
    put(objectOf("present", 6, 1));
    put(floor);
    expect([put(objectOf("k", 6, 5)), put(objectOf("k", 6, 6)), put(objectOf("present", 6, 2))]).toEqual([
      nack("state"),
      { kind: "stored", seq: 6 },
      { kind: "stored", seq: 2 },
    ]);
  });
});

describe("reaping (R10)", () => {
  const dead = (key: string, seq: number) => objectOf(key, 5, seq, null);
  const tombstones = [
    { key: "dead", ballot: { epoch: 5, seq: 1 } },
    { key: "other", ballot: { epoch: 5, seq: 2 } },
    { key: "alive", ballot: { epoch: 5, seq: 3 } },
    { key: "absent", ballot: { epoch: 5, seq: 4 } },
  ];
  const check = (parts: { readonly from?: string; readonly epoch?: number } = {}) => {
    checkReap(ports, { ...header, type: "reapCheck", epoch: 6, tombstones, ...parts });
    return replies.at(-1);
  };
  const order = (parts: { readonly from?: string; readonly epoch?: number } = {}) =>
    reap(ports, { ensemble: "demo", from: "b", to: "a", type: "reap", epoch: 6, tombstones, ...parts });

  beforeEach(async () => {
    ports.objects.write(dead("dead", 1));
    ports.objects.write(dead("other", 9));
    ports.objects.write(objectOf("alive", 5, 3));
    await clock.settle();
  });

  it("says which tombstones it holds exactly so, to its leader, in its epoch, while it runs no exchange", () => {
    expect(check()).toEqual({ kind: "holding", keys: ["dead"], reapFloor: 0 });
    expect(check({ epoch: 5 })).toEqual(nack("epoch"));
    expect(check({ from: "c" })).toEqual(nack("leader"));
    gate = { ...following, exchanging: true };
    expect(check()).toEqual(nack("state"));
    gate = { ...following, trusted: false };
    expect(check()).toEqual(nack("state"));
  });

  it("removes exactly those", async () => {
    order();
    await clock.settle();
    expect([...storage.objects.keys()].sort()).toEqual(["alive", "other"]);
  });

  it.each<[string, () => void]>([
    ["while it runs an exchange", () => ((gate = { ...following, exchanging: true }), order())],
    ["for another epoch", () => order({ epoch: 5 })],
    ["for anybody but its leader", () => order({ from: "c" })],
  ])("removes nothing %s", async (_, run) => {
    run();
    await clock.settle();
    expect(storage.objects.size).toBe(3);
  });
});

describe("a put that cannot be stored now (R28)", () => {
  it.each([
    [{ isBackedUp: () => true }, undefined],
    [{ room: { admitsPut: () => false } }, { kind: "nack", reason: "storage" }],
  ])("is noted as missed, and not acknowledged (%#)", (obstacle, answer) => {
    const { missed } = Object.assign(ports, obstacle, { missed: vi.fn(() => 3) });
    expect([put(objectOf("k", 6, 1)), ports.objects.leaf("k").kind]).toEqual([answer, "absent"]);
    for (const rest of [{}, { missedReq: 5 }]) checkEpoch(ports, { ...header, type: "checkEpoch", epoch: 6, ...rest });
    expect([missed.mock.calls, replies.slice(-2)]).toEqual([
      [
        [6, 7],
        [6, 5],
      ],
      [{ kind: "ok" }, { kind: "ok", copiedReq: 3 }],
    ]);
  });
});

describe("an order to reap that arrives during an exchange (R10)", () => {
  it.each([
    [{ exchanging: true }, false, "found"],
    [{ exchanging: true }, true, "absent"],
    [{}, false, "absent"],
    [{ epoch: 7 }, false, "found"],
  ])("waits; with %j (out of room: %s) the tombstone is then %s", (later, awaitsRoom, kind) => {
    const tombstone = objectOf("k", 6, 1, null);
    const { lateReaps } = Object.assign(ports, { lateReaps: [] });
    put(tombstone);
    gate = { ...following, exchanging: true };
    for (let n = 0; n < 200; n += 1) reap(ports, { ...header, type: "reap", epoch: 6, tombstones: [tombstone] });
    expect(lateReaps).toHaveLength(128);
    gate = { ...following, ...later };
    reapLate({ ...ports, awaitsRoom: () => awaitsRoom });
    expect(ports.objects.leaf("k").kind).toBe(kind);
  });
});

it("a repeated put is acknowledged even without room, because it writes nothing", () => {
  put(objectOf("k", 6, 1));
  Object.assign(ports, { room: { admitsPut: () => false } });
  expect(put(objectOf("k", 6, 1))).toEqual({ kind: "stored", seq: 1 });
});

it("keeps its object when it refuses a lower ballot (R18)", async () => {
  put(objectOf("k", 6, 4, "newer"));
  put(objectOf("k", 6, 3, "older"));
  await clock.settle();
  expect(storage.objects.get("k")).toEqual(objectOf("k", 6, 4, "newer"));
});

it("answers the fetch of a damaged object with a placeholder only once the object is lost (R26)", () => {
  const object = objectOf("k", 6, 4);
  storage.objects.set("k", object);
  storage.damaged.add("k");
  for (const isLost of [false, true])
    answerFetch({ ...ports, isLost: () => isLost }, { ...header, type: "fetch", epoch: 6, keys: ["k"] });
  expect(replies).toMatchObject([
    { objects: [], missing: ["k"] },
    { objects: [placeholderOf(object)], missing: [] },
  ]);
});
