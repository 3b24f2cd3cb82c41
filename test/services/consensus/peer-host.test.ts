/** The peer host. Source: PROTOCOL R3, R6, R7, R11, R15, R19, P4, P5, P11. */
import { beforeEach, describe, expect, it } from "vitest";
import { initialFact } from "#protocol/consensus/fact";
import type { PeerMessage } from "#protocol/messages";
import { restartWaitMs } from "#protocol/settings";
import { objectOf } from "../runtime/fakes.ts";
import { HostHarness, members } from "./host-harness.ts";

let x: HostHarness;
beforeEach(() => {
  x = new HostHarness();
});

describe("R11: the promise to a lease", () => {
  const prepare = (from: string, epoch: number) => x.receive({ type: "prepare", from, epoch });

  it("holds from the last grant for its whole time, then not any more", async () => {
    await x.following();
    await x.clock.advance(400);
    await x.receive(x.commit(5));
    await x.clock.advance(x.settings.leaseMs - 1);
    expect(x.bodies(await prepare("c", 9))).toEqual([{ kind: "nack", reason: "lease" }]);
    await x.clock.advance(1);
    expect(x.bodies(await prepare("c", 9))).toMatchObject([{ kind: "promise" }]);
  });

  it("holds after a restart for a lease and the drift of two clocks (P5)", async () => {
    await x.clock.settle();
    const ms = restartWaitMs(x.settings);
    await x.clock.advance(Math.floor(ms));
    expect(x.bodies(await prepare("c", 9))).toEqual([{ kind: "nack", reason: "lease" }]);
    await x.clock.advance(1);
    expect(x.bodies(await prepare("c", 9))).toMatchObject([{ kind: "promise" }]);
  });

  it("is not shortened by a smaller setting that comes after the grant", async () => {
    await x.following();
    await x.clock.advance(400);
    await x.receive(x.commit(5));
    x.settings = { ...x.settings, leaseMs: 200, tickMs: 50 };
    x.host.settingsChanged(x.settings);
    await x.receive(x.commit(5));
    await x.clock.advance(250);
    expect(x.bodies(await prepare("c", 9))).toEqual([{ kind: "nack", reason: "lease" }]);
  });
});

describe("R15, R7: durable before it is answered", () => {
  it("a promise", async () => {
    await x.clock.advance(400);
    x.sent();
    x.storage.instant = false;
    expect(await x.receive({ type: "prepare", epoch: 9 })).toEqual([]);
    expect(x.storage.commits[0]?.batch.records.get("demo/a")?.promised).toEqual({ epoch: 9, candidate: "b" });
    x.storage.land();
    await x.clock.settle();
    expect(x.bodies(x.sent())).toMatchObject([{ kind: "promise" }]);
  });

  it("an object, and its ack waits for that very write", async () => {
    await x.following();
    x.sent();
    x.storage.instant = false;
    expect(await x.receive({ type: "put", epoch: 5, object: objectOf("k", 5, 1) })).toEqual([]);
    // The same again while it is being written: known, but not durable.
    expect(await x.receive({ type: "put", epoch: 5, object: objectOf("k", 5, 1) })).toEqual([]);
    x.storage.land();
    await x.clock.settle();
    expect(x.bodies(x.sent())).toEqual([
      { kind: "stored", seq: 1 },
      { kind: "stored", seq: 1 },
    ]);
  });

  it("nothing is written when nothing has changed: heartbeats cost no disk", async () => {
    await x.following();
    await x.receive(x.commit(5));
    x.storage.instant = false;
    for (let beat = 0; beat < 5; beat += 1) expect(x.bodies(await x.receive(x.commit(5)))).toHaveLength(1);
    expect(x.storage.commits).toEqual([]);
  });
});

describe("R19, P4: a leader's lease", () => {
  it("runs from the sending of the commit that is confirmed", async () => {
    x = await new HostHarness({}, { trustLease: true }).leading();
    expect(x.ask("get")).toMatchObject([{ code: "absent" }]);
    // The next commit leaves, and is confirmed late.
    let commit: PeerMessage | undefined;
    while (commit === undefined) {
      await x.clock.advance(10);
      commit = x.sent().find(({ type, to }) => type === "commit" && to === "b");
    }
    await x.clock.advance(250);
    const { req, fact } = commit as Extract<PeerMessage, { type: "commit" }>;
    await x.receive({
      type: "reply",
      req,
      epoch: fact.epoch,
      body: { kind: "granted", leaseMs: 300, seq: 1, copied: 0 },
    });
    expect(x.ask("get")).toMatchObject([{ code: "absent" }]);
    await x.clock.advance(45);
    // 295 ms after the sending; less the drift of two clocks it is over.
    expect(x.ask("get")).toEqual([]);
  });

  it("ends with its leadership: a leader that is elected again soon does not read under the old one", async () => {
    x = new HostHarness({}, { electionJitterMs: 1, trustLease: true });
    await x.leading();
    const before = x.clock.now();
    // A leader that names a successor would stand only after its lease has run out.
    x.host.stepDown("test", 0, "");
    await x.clock.settle();
    for (let time = 0; time < 10 && !x.host.gate.serving; time += 1) {
      await x.clock.advance(2);
      for (let turn = 0; turn < 6; turn += 1) await x.help("commit");
    }
    expect([x.host.gate.serving, x.clock.now() - before < 100]).toEqual([true, true]);
    expect(x.ask("get")).toEqual([]);
  });

  it("is void at once when it promises another (R6), and its requests end", async () => {
    await x.leading();
    x.ask("put");
    await x.receive({ type: "prepare", from: "c", epoch: 99 });
    expect(x.state).toBe("prefollow");
    expect(x.ask("get")).toMatchObject([{ code: "redirect" }]);
    expect(x.host.status().serving).toBe(false);
  });
});

describe("effects of a state that was left", () => {
  it("an exchange is not begun when its state is left in the same turn", async () => {
    await x.clock.advance(400);
    await x.receive({ type: "prepare", epoch: 9 });
    x.host.receive({ type: "newEpoch", ensemble: "demo", from: "b", to: "a", req: 2, epoch: 9 });
    expect(x.state).toBe("following");
    x.host.undelivered({ type: "probe", ensemble: "demo", from: "a", to: "b", req: 1 });
    expect(x.state).toBe("probe");
    await x.clock.settle();
    expect(x.sent().filter(({ type }) => type === "exchange")).toEqual([]);
  });

  it("a stopped peer says nothing, and leaves no timer", async () => {
    await x.leading();
    x.ask("put");
    await x.clock.settle();
    x.host.stop();
    x.sent();
    expect(await x.receive({ type: "prepare", epoch: 99 })).toEqual([]);
    await x.clock.advance(5000);
    expect([x.sent(), x.clock.armed]).toEqual([[], 0]);
  });
});

describe("a damaged object (P9, P11)", () => {
  it("that others ask a follower for is fetched from the leader; the follower stays trusted", async () => {
    await x.following();
    x.storage.objects.set("k", objectOf("k", 4, 1));
    x.storage.damaged.add("k");
    const sent = await x.receive({ type: "fetch", epoch: 5, keys: ["k"] });
    expect(x.bodies(sent)).toMatchObject([{ missing: ["k"] }]);
    expect(sent.filter(({ type }) => type === "exchange").map(({ to }) => to)).toEqual(["b"]);
    expect([x.state, x.host.gate.trusted]).toEqual(["following", true]);
  });

  it.each([
    ["at this start", { trusted: true }, "its log lost its end"],
    ["at an earlier one, which a stop cut short", { trusted: false }, null],
  ])("is found before a leader is copied, when trust was lost %s", async (_, record, distrusted) => {
    const fresh = new HostHarness(record, {}, { distrusted, damaged: ["k"] });
    await fresh.clock.settle();
    expect([fresh.state, fresh.host.status().trusted]).toEqual(["exchange", false]);
  });

  it.each([
    ["leading", "fetch", ["b", "c"]],
    ["following", "exchange", ["b"]],
  ] as const)(
    "that the store reports to a %s peer starts a %s, once; the peer keeps its role",
    async (state, type, to) => {
      await x[state]();
      x.storage.objects.set("k", objectOf("k", 4, 1));
      x.storage.damaged.add("k");
      x.sent();
      for (const expected of [to, []]) {
        x.host.objectsDamaged(["k"]);
        await x.clock.advance(1);
        expect(x.sent().flatMap((message) => (message.type === type ? message.to : []))).toEqual(expected);
      }
      expect([x.state, x.host.gate.trusted, x.host.damagedKeys, x.metrics.damages > 0]).toEqual([state, true, 1, true]);
    },
  );

  it("that others ask a leader for is mended, and the leader goes on", async () => {
    await x.leading();
    const { epoch } = x.host.gate;
    x.storage.damaged.add("k");
    const sent = await x.receive({ type: "fetch", epoch, keys: ["k"] });
    expect(x.state).toBe("leading");
    const fetches = sent.filter(({ type }) => type === "fetch") as Extract<PeerMessage, { type: "fetch" }>[];
    expect(fetches.map(({ to }) => to)).toEqual(["b", "c"]);
    for (const from of ["b", "c"])
      await x.receive({
        type: "reply",
        from,
        req: fetches[0]?.req,
        epoch,
        body: { kind: "objects", trusted: true, objects: [objectOf("k", 1, 1)], missing: [] },
      });
    expect(x.storage.damaged.size).toBe(0);
    expect(x.storage.objects.get("k")?.ballot.epoch).toBe(epoch);
  });
});

describe("a throw", () => {
  it("in a message, a timer or a durable callback crashes the peer, once, and nobody else", async () => {
    await x.following();
    x.storage.read = () => {
      throw new Error("planted");
    };
    await x.receive({ type: "put", epoch: 5, object: objectOf("k", 5, 1) });
    await x.receive({ type: "put", epoch: 5, object: objectOf("k", 5, 1) });
    expect(x.crashes).toEqual([new Error("planted")]);
    expect(x.clock.armed).toBe(0);
    let durable = false;
    x.outbox.whenDurable(() => (durable = true));
    await x.clock.settle();
    expect(durable).toBe(true);
  });
});

it("counts the damaged objects that it finds at its start", async () => {
  const x = new HostHarness({}, { treeValidation: "always" }, { distrusted: null, damaged: ["k", "l"] });
  await x.clock.settle();
  expect(x.metrics.damages).toBe(2);
});

describe("what it tells its node", () => {
  it.each([
    [["a"], "ready"],
    [members, "repairing"],
  ])("the leader of %j with a damaged object is %s", async (view, readiness) => {
    const { host, storage } = await new HostHarness({ fact: initialFact(view) }).leading();
    storage.damaged.add("k");
    host.objectsDamaged(["k"]);
    expect([host.readiness, host.damagedKeys]).toEqual([readiness, 1]);
    storage.damaged.clear();
    expect(host.damagedKeys).toBe(readiness === "ready" ? 0 : 1);
  });

  it("a peer is setting up from its start, and has lost data only once it has checked it", async () => {
    const { host, clock } = new HostHarness({ trusted: false });
    expect([host.gate.state, host.statusWithSize().hasLostData]).toEqual(["setup", undefined]);
    await clock.settle();
    expect([host.statusWithSize().hasLostData, host.isEstablished, host.stepDown("test")]).toEqual([
      true,
      false,
      false,
    ]);
  });

  it("a leader that drains does not serve, and a change of members ends with the peer", async () => {
    const { host } = await new HostHarness().leading();
    const codes: string[] = [];
    const change = () => host.updateMembers([{ op: "add", peer: "d" }], ({ code }) => codes.push(code));
    change();
    expect([host.isEstablished, host.stepDown("test"), host.status().serving, host.readiness]).toEqual([
      true,
      true,
      false,
      "leaderless",
    ]);
    host.stop();
    change();
    expect(codes).toEqual(["UNKNOWN_OUTCOME", "redirect"]);
  });
});

describe("a full link", () => {
  it.each(["leading", "following"] as const)("extends the timeout that would end the state %s", async (state) => {
    const lasted: number[] = [];
    for (const linkMs of [0, 1000]) {
      const peer = await new HostHarness()[state]();
      peer.linkMs = linkMs;
      while (peer.state === state && peer.clock.now() < 9000) await peer.clock.advance(50);
      lasted.push(peer.clock.now() - linkMs);
    }
    expect(lasted[1]).toBe(lasted[0]);
  });

  it.each([0, 1000, 3000])("does not keep a follower waiting for a leader that is killed after %i ms", async (ms) => {
    const peer = await new HostHarness().following();
    peer.linkMs = 5000;
    await peer.clock.advance(ms);
    peer.sent();
    await peer.clock.advance(peer.settings.followerTimeoutMs + 100);
    expect(peer.state).toBe("following");
    for (const message of peer.sent()) if (message.type === "probe") peer.host.undelivered(message);
    expect(peer.state).toBe("probe");
  });

  it("delays no commit message", async () => {
    const peer = await new HostHarness().leading();
    peer.linkMs = 1000;
    await peer.clock.advance(2 * peer.settings.tickMs);
    expect(peer.sent().map(({ type }) => type)).toContain("commit");
  });
});

it("tells its node of the first damaged object, which changes its readiness", async () => {
  const peer = await new HostHarness().leading();
  peer.changes = 0;
  expect(["x", "y"].map((key) => (peer.host.objectsDamaged([key]), peer.changes))).toEqual([1, 1]);
});

it("logs an exchange that has failed", async () => {
  const peer = await new HostHarness({}, { exchangeTimeoutMs: 100 }).following();
  await peer.clock.advance(100);
  expect(peer.lines).toContain("exchange failed");
});
