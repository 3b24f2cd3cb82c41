/** The host of exchange charts. Source: PROTOCOL R16, R18, R21; riak_ensemble "Exchange state". */
import { beforeEach, describe, expect, it, vi } from "vitest";
import type { ExchangeAsk } from "#machines/exchange/types";
import type { ExchangeParams } from "#machines/peer/types";
import type { ReplyBody } from "#protocol/messages";
import { treeHeight } from "#protocol/consensus/tree";
import { ExchangeRunner, type ExchangeRunnerPorts, firstReqOf } from "#services/consensus/exchange-runner";
import { PeerObjects } from "#services/consensus/objects";
import { Tracer } from "#services/runtime/tracer";
import { VirtualClock } from "#test/support/virtual-clock";
import { FakeStorage, indexOf, objectOf, quietOutbox } from "../runtime/fakes.ts";
import { placeholderOf } from "#services/consensus/placeholder";

let clock: VirtualClock;
let storage: FakeStorage;
let objects: PeerObjects;
let asks: ExchangeAsk[];
let ends: string[];
let runner: ExchangeRunner;
let ports: ExchangeRunnerPorts;

beforeEach(() => {
  clock = new VirtualClock();
  storage = new FakeStorage();
  storage.instant = true;
  asks = [];
  ends = [];
  const outbox = quietOutbox(storage, clock);
  objects = new PeerObjects("demo", storage, outbox);
  ports = {
    self: "a",
    ensemble: "demo",
    label: "demo/a",
    clock,
    objects,
    tracer: new Tracer({ node: "a", boot: "1", clock, publish: () => undefined }),
    copiedEpoch: () => 0,
    timeoutMs: () => 3000,
    maxReplyBytes: () => 500_000,
    ask: (ask) => void asks.push(ask),
    whenDurable: (callback) => outbox.whenDurable(callback),
    complete: ({ job }) => void ends.push(`complete:${job}`),
    failed: (job, reason) => void ends.push(`failed:${job}:${reason}`),
    damagedKeys: new Set(),
    damaged: (reason) => void ends.push(`damaged:${reason}`),
    crashed: (error) => void ends.push(`crashed:${String(error)}`),
  };
  runner = new ExchangeRunner(ports, 1000);
});

const params = (job = 1): ExchangeParams => ({
  job,
  epoch: 6,
  sync: true,
  trusted: true,
  views: [["a", "b", "c"]],
  joined: [],
});
const reply = async (body: ReplyBody, from = "b", req = asks.at(-1)?.req ?? 0) => {
  runner.reply(from, req, 6, body);
  await clock.settle();
};
const begin = async () => {
  runner.start(params());
  await reply({ kind: "exchanging" });
};
/** Answers what is asked about the tree as a peer that holds `objects`, until something else is asked. */
const page = async (...theirs: readonly ReturnType<typeof objectOf>[]) => {
  const index = indexOf(theirs);
  for (let last = asks.at(-1); last?.ask.type === "tree"; last = asks.at(-1)) {
    const { level, indices } = last.ask;
    const body: ReplyBody =
      level === treeHeight
        ? { kind: "segments", pages: indices.map((segment) => index.segment(segment)) }
        : { kind: "pages", pages: indices.map((at) => index.pages.read(level, at)) };
    await reply(body, last.to[0]);
    if (asks.at(-1) === last) break;
  }
};
/** The pages of a peer that holds nothing. */
const empty: ReplyBody = { kind: "pages", pages: [new Uint8Array(0)] };

describe("an exchange", () => {
  it("pulls only what is newer there, and completes once it is durable (R16)", async () => {
    for (const [key, seq] of [
      ["same", 5],
      ["newer here", 7],
      ["older here", 2],
    ] as const)
      objects.write(objectOf(key, 5, seq));
    await clock.settle();
    storage.instant = false;
    await begin();
    const theirs = [
      objectOf("same", 5, 5),
      objectOf("newer here", 5, 6),
      objectOf("older here", 5, 4),
      objectOf("absent here", 5, 1),
    ];
    await page(...theirs);
    expect(asks.at(-1)?.ask.type).toBe("fetch");
    for (let last = asks.at(-1); last?.ask.type === "fetch" && ends.length === 0; last = asks.at(-1)) {
      const { keys } = last.ask;
      await reply({
        kind: "objects",
        trusted: true,
        objects: theirs.filter(({ key }) => keys.includes(key)),
        missing: [],
      });
      expect(ends).toEqual([]);
      storage.land();
      await clock.settle();
      await page(...theirs);
    }
    expect(ends).toEqual(["complete:1"]);
    expect([...storage.durable.keys()].sort()).toEqual(["absent here", "older here"]);
  });

  it("never stores over something newer, which a leader sent meanwhile (R18)", async () => {
    await begin();
    await page(objectOf("k", 5, 4));
    objects.write(objectOf("k", 6, 1, "newer"));
    await reply({ kind: "objects", trusted: true, objects: [objectOf("k", 5, 4)], missing: [] });
    await clock.settle();
    expect(ends).toEqual(["complete:1"]);
    expect(storage.objects.get("k")?.ballot).toEqual({ epoch: 6, seq: 1 });
  });

  it("fails on an object whose content does not match its hash, and stores nothing of it", async () => {
    await begin();
    await page(objectOf("k", 5, 4));
    await reply({
      kind: "objects",
      trusted: true,
      objects: [{ ...objectOf("k", 5, 4), value: new Uint8Array([9]) }],
      missing: [],
    });
    expect(ends).toEqual(["failed:1:object k fails its hash"]);
    expect(storage.objects.size).toBe(0);
  });

  it("stops for a repair when its own tree cannot be read, and replaces a damaged object", async () => {
    vi.spyOn(storage, "segments").mockImplementationOnce(() => {
      throw new Error("planted");
    });
    await begin();
    await page(objectOf("k", 5, 4));
    expect(ends).toEqual(["damaged:Error: planted"]);
    storage.damaged.add("k");
    ends.length = 0;
    await begin();
    await page(objectOf("k", 5, 4));
    await reply({ kind: "objects", trusted: true, objects: [objectOf("k", 5, 4)], missing: [] });
    expect(ends).toEqual(["complete:1"]);
    expect(objects.read("k").kind).toBe("found");
  });

  it("hashes its own inner pages before it compares", async () => {
    vi.spyOn(storage, "hashPages").mockRejectedValue(new Error("planted"));
    await begin();
    expect(ends).toEqual(["damaged:Error: planted"]);
    expect(asks).toHaveLength(1);
  });

  it("asks again what is not answered, those who have not answered, with the same id", async () => {
    runner.start({ ...params(), views: [["b", "c", "d"]] });
    await reply({ kind: "exchanging" }, "b");
    expect(asks).toHaveLength(1);
    await clock.advance(800);
    expect(asks.at(-1)).toEqual({ ...asks[0], to: ["c", "d"] });
    await reply({ kind: "exchanging" }, "c");
    expect(asks.at(-1)?.ask.type).toBe("tree");
    const { length } = asks;
    await clock.advance(800);
    expect(asks.slice(length)).toEqual([asks[length - 1]]);
    await reply(empty, "b");
    await reply(empty, "b");
    expect(ends).toEqual([]);
    await reply(empty, "c");
    expect(ends).toEqual(["complete:1"]);
    expect(clock.armed).toBe(0);
    expect(asks.length).toBeLessThan(7);
  });

  it("once cancelled says nothing, writes nothing, and leaves no timer that asks", async () => {
    await begin();
    await page(objectOf("k", 5, 4));
    const { length } = asks;
    runner.cancel();
    expect(clock.armed).toBe(0);
    await reply({ kind: "objects", trusted: true, objects: [objectOf("k", 5, 4)], missing: [] });
    await clock.advance(10_000);
    expect([ends, storage.objects.size, asks.length]).toEqual([[], 0, length]);
  });

  it("gives way to the next, whose requests have other ids", async () => {
    await begin();
    const old = asks.at(-1)?.req ?? 0;
    runner.start(params(2));
    await reply({ kind: "exchanging" });
    await reply(empty, "b", old);
    expect(ends).toEqual([]);
    await page();
    expect(ends).toEqual(["complete:2"]);
  });

  it("never runs out of request ids: those of the data plane begin 2^42 further on", () => {
    // Failing every 100 ms, as with a member down for a night, would take 2^18 of them in 7 hours.
    for (const count of [1, 2 ** 17, 2 ** 18, 2 ** 18 + 1, 10 ** 9])
      expect(firstReqOf(1000, count)).toBeLessThanOrEqual(1000 + 2 ** 42 - 2 ** 24);
    expect(firstReqOf(1000, 1)).not.toBe(firstReqOf(1000, 2));
  });
});

const sends = (...sent: ReturnType<typeof objectOf>[]) =>
  reply({ kind: "objects", trusted: true, objects: sent, missing: [] });

describe("a new leader that cannot complete its sync", () => {
  it.each<[ReplyBody, string | undefined]>([
    [{ kind: "objects", trusted: true, objects: [], missing: ["k"] }, "b"],
    [{ kind: "nack", reason: "epoch" }, undefined],
  ])("after %j hands over to %s (R26)", async (body, holder) => {
    const failed = vi.spyOn(ports, "failed");
    await begin();
    await page(objectOf("k", 5, 4));
    await reply(body);
    expect([failed.mock.calls.map((call) => call[2]), runner.isRunning, clock.armed]).toEqual([[holder], false, 0]);
  });
});

describe("a follower's copy", () => {
  const theirs = objectOf("k", 5, 4);
  const copying = async (own?: typeof theirs, isDamaged = false) => {
    if (own !== undefined) objects.write(own);
    await clock.settle();
    if (isDamaged) for (const keys of [storage.damaged, ports.damagedKeys]) keys.add("k");
    runner.start({ ...params(), sync: false, trusted: false, views: [["b"]] });
    await reply({ kind: "exchanging", copiedEpoch: 6, reapFloor: 3, nextReq: 77 });
  };

  it.each([
    [5, 9, false, false],
    [6, 3, false, false],
    [6, 4, false, true],
    [5, 9, true, false],
    [6, 4, true, true],
  ])(
    "of a leader with the floor 6.3 that lacks its object %i.%i (damaged: %s) keeps that: %s (R23, P21)",
    async (epoch, seq, isDamaged, isKept) => {
      const complete = vi.spyOn(ports, "complete");
      await copying(objectOf("k", epoch, seq), isDamaged);
      await page();
      expect([complete.mock.calls, storage.objects.has("k"), ports.damagedKeys.size]).toMatchObject([
        [[{ job: 1 }, 6, 77]],
        isKept,
        0,
      ]);
    },
  );

  it("keeps a surplus key that is written again after the comparison", async () => {
    await copying(objectOf("surplus", 5, 1));
    await page(theirs);
    objects.write(objectOf("surplus", 6, 9));
    await sends(theirs);
    await page(theirs);
    expect([ends, [...storage.objects.keys()]]).toEqual([["complete:1"], ["surplus", "k"]]);
  });

  it.each([
    [5, 4, true],
    [5, 9, true],
    [5, 9, false],
  ])("replaces its object %i.%i (damaged: %s) by the leader's 5.4", async (epoch, seq, isDamaged) => {
    const { repaired, fetched } = Object.assign(ports, { repaired: vi.fn(), fetched: vi.fn() });
    await copying(objectOf("k", epoch, seq), isDamaged);
    await page(theirs);
    await sends(theirs);
    expect([objects.read("k"), ports.damagedKeys.size, repaired.mock.calls.length, fetched.mock.calls]).toEqual([
      { kind: "found", object: theirs },
      0,
      Number(isDamaged),
      [[[theirs]]],
    ]);
  });

  it.each([
    [4, "damaged", "failed:1:object k was damaged again"],
    [5, "found", "complete:1"],
  ])("mends its damaged write 6.5 with no older one: after 6.%i it is %s", async (seq, kind, end) => {
    const sent = objectOf("k", 6, seq);
    await copying(objectOf("k", 6, 5), true);
    await page(sent);
    await sends(sent);
    await page(sent);
    expect([objects.read("k").kind, ends]).toEqual([kind, [end]]);
  });

  it.each([
    ["nothing", undefined, true, "damaged", 4, "complete:1"],
    ["the same content", { ...theirs, ballot: { epoch: 5, seq: 1 } }, true, "found", 4, "complete:1"],
    [
      "an older value that a repair may need",
      objectOf("k", 5, 1),
      true,
      "found",
      1,
      "failed:1:the leader has lost an object",
    ],
    ["an older value as a new member", objectOf("k", 5, 1), false, "damaged", 4, "complete:1"],
  ])("takes the placeholder of a lost object, of which it has %s (R26)", async (_, own, isSource, kind, seq, end) => {
    const { fetched } = Object.assign(ports, { isRepairSource: () => isSource, fetched: vi.fn() });
    await copying(own);
    await page(theirs);
    await sends(placeholderOf(theirs));
    await page(theirs);
    expect([objects.read("k").kind, storage.objects.get("k")?.ballot.seq, ends]).toEqual([kind, seq, [end]]);
    expect([ports.damagedKeys.has("k"), fetched.mock.calls]).toEqual([kind === "damaged", []]);
  });

  it.each([
    ["stays damaged", theirs],
    ["is written meanwhile", objectOf("k", 6, 9)],
  ])("keeps a key that both have lost, and that %s", async (_, kept) => {
    await copying(theirs, true);
    await page(theirs);
    if (kept !== theirs) objects.write(kept);
    await sends(placeholderOf(theirs));
    await page(theirs);
    expect([ends, storage.objects.get("k")]).toEqual([["complete:1"], kept]);
  });

  it.each([true, false])("is not complete without room for its objects (it may begin: %s)", async (mayBegin) => {
    Object.assign(ports, {
      room: { beginExchange: () => mayBegin, admitsFetched: () => false, endExchange: () => false },
    });
    await copying();
    await page(theirs);
    await sends(theirs);
    await page(theirs);
    expect([ends, storage.objects.size, asks.length > 0]).toEqual([[expect.stringContaining("no room")], 0, mayBegin]);
  });
});

describe("a new leader", () => {
  it("takes no object from a member that has lost its trust meanwhile (R21)", async () => {
    await begin();
    await page(objectOf("k", 5, 4));
    await reply({ kind: "objects", trusted: false, objects: [objectOf("k", 5, 4)], missing: [] });
    expect(ends).toEqual([expect.stringMatching(/^failed/)]);
    expect(storage.objects.size).toBe(0);
  });

  it("keeps its object against a higher ballot from before the epoch that it has copied (R24)", async () => {
    runner = new ExchangeRunner({ ...ports, copiedEpoch: () => 5 }, 1000);
    objects.write(objectOf("k", 3, 1));
    await begin();
    await page(objectOf("k", 4, 1));
    expect(ends).toEqual(["complete:1"]);
    expect(storage.objects.get("k")?.ballot.epoch).toBe(3);
  });

  it("hands over to a member that is far ahead, and repeats a failed handover twice (R29)", async () => {
    const handovers = new Set<string>();
    const failed: ExchangeRunnerPorts["failed"] = (job, _, successor) => {
      handovers.add(`job ${job} to ${successor}`);
      clock.defer(() => runner.cancel());
    };
    runner = new ExchangeRunner({ ...ports, failed }, 1000);
    const theirs = Array.from({ length: 100 }, (_, n) => objectOf(`k${n}`, 5, n + 1));
    for (const job of [1, 2, 3, 4]) {
      runner.start(params(job));
      await reply({ kind: "exchanging" });
      while (runner.isRunning) {
        await page(...theirs);
        const { ask } = asks.at(-1)!;
        const first = theirs.filter(({ key }) => ask.type === "fetch" && key === ask.keys[0]);
        await clock.advance(100);
        await reply({ kind: "objects", trusted: true, objects: first, missing: [] });
      }
    }
    expect([...handovers]).toEqual(["job 1 to b", "job 2 to b", "job 3 to b"]);
    expect(ends).toEqual(["complete:4"]);
  });
});

describe.each(["offline", "state"] as const)("a source that refuses with %s", (reason) => {
  it("makes a new leader read another quorum (R16)", async () => {
    await begin();
    await reply({ kind: "nack", reason });
    await reply({ kind: "exchanging" }, "c");
    expect(ends).toEqual([]);
    await page();
    expect(ends).toEqual(["complete:1"]);
  });

  it("fails the sync if no quorum is left", async () => {
    await begin();
    for (const from of ["b", "b", "c"]) await reply({ kind: "nack", reason }, from);
    expect(ends).toEqual(["failed:1:no quorum of trusted members answered"]);
  });
});
