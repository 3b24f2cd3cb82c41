/** The leader's data plane. Source: PROTOCOL R1, R2, R6, R8, R17, R18, R19, P4, P6, P11, P14, P15, P16. */
import { beforeEach, describe, expect, it, vi } from "vitest";
import { objectOf } from "../../runtime/fakes.ts";
import { LeaderHarness, leaderEpoch } from "../leader-harness.ts";
import { decodeReapFloor, reapFloorKey } from "#protocol/consensus/reap-floor";
import { maxReadMs, ReadBudget } from "#services/storage/log/read-budget";

let x: LeaderHarness;
beforeEach(() => {
  x = new LeaderHarness();
});

const seqs = (kind: "put") => x.sent.filter((one) => one.kind === kind).map(({ object }) => object?.ballot.seq);

describe("a write", () => {
  it("is answered once a quorum, its own disk or not, has it; versions name its ballot", async () => {
    x.submit("put");
    await x.clock.settle();
    expect(x.said()).toEqual([]);
    await x.ack("b");
    expect(x.ended).toMatchObject([{ op: "put", code: "ok", version: "6.1" }]);
  });

  it("does not count the leader's vote before its disk has the write (R15)", async () => {
    x.storage.instant = false;
    x.submit("put");
    await x.clock.settle();
    await x.ack("b");
    // Not by a frame in its own name either.
    await x.ack("a");
    expect(x.said()).toEqual([]);
    x.storage.land();
    await x.clock.settle();
    expect(x.said()).toEqual(["put:ok"]);
  });

  it("is met by two followers before the leader's own disk", async () => {
    x.storage.instant = false;
    x.submit("put");
    await x.clock.settle();
    await x.ack("b");
    await x.ack("c");
    expect(x.said()).toEqual(["put:ok"]);
  });

  it("counts one vote a sender, none of strangers, and only acks of its ballot and epoch (P14, P15)", async () => {
    x = new LeaderHarness({}, ["a", "b", "c", "d", "e"]);
    x.submit("put");
    await x.clock.settle();
    const { req } = x.last("put");
    const stored = (seq: number) => ({ kind: "stored", seq }) as const;
    for (const from of ["b", "b", "a", "z"]) x.reply(from, req, stored(1));
    x.reply("c", req, stored(2));
    x.reply("c", req, { kind: "ok" });
    x.reply("d", req, stored(1), leaderEpoch - 1);
    x.reply("e", req, { kind: "nack", reason: "storage" });
    x.reply("c", req + 1, stored(1));
    expect(x.said()).toEqual([]);
    x.reply("c", req, stored(1));
    expect(x.said()).toEqual(["put:ok"]);
  });

  it("is sent again with the same ballot to those that have not acknowledged it, acks of all tries counting", async () => {
    x = new LeaderHarness({}, ["a", "b", "c", "d", "e"]);
    x.submit("put");
    await x.clock.settle();
    await x.ack("b");
    const first = x.sent.length;
    for (const from of ["c", "d", "e"]) x.reply(from, x.last("put").req, { kind: "nack", reason: "state" });
    await x.clock.advance(x.settings.tickMs);
    expect(x.sent.slice(first).map(({ to, object }) => `${to}:${object?.ballot.seq}`)).toEqual(["c:1", "d:1", "e:1"]);
    await x.ack("c");
    expect(x.said()).toEqual(["put:ok"]);
  });

  it("ends UNKNOWN_OUTCOME when its time is up: it has its ballot (R8)", async () => {
    x.submit("put", "k", { timeoutMs: 1000 });
    await x.clock.advance(1100);
    expect(x.said()).toEqual(["put:UNKNOWN_OUTCOME"]);
  });

  it("ends UNAVAILABLE when it never got a ballot (R8)", async () => {
    x.submit("put", "k", { timeoutMs: 1000 });
    x.submit("delete", "k", { timeoutMs: 1000 });
    await x.clock.advance(1100);
    expect(x.said()).toEqual(["delete:UNAVAILABLE", "put:UNKNOWN_OUTCOME"]);
    expect(new Set(seqs("put"))).toEqual(new Set([1]));
  });
});

describe("R2: operations on one key", () => {
  it("end in order, reads too, and a delete begins only after them; keys run side by side", async () => {
    x.submit("put");
    x.submit("get");
    x.submit("put", "other");
    x.submit("delete");
    await x.clock.settle();
    expect(x.said()).toEqual([]);
    expect(seqs("put")).toEqual([1, 1, 2, 2]);
    const other = x.last("put");
    x.reply("b", other.req, { kind: "stored", seq: 2 });
    expect(x.said()).toEqual(["put:ok"]);
    x.reply("b", x.sent[0]?.req ?? 0, { kind: "stored", seq: 1 });
    await x.clock.settle();
    expect(x.ended.map(({ op, code, text }) => `${op}:${code}:${text}`)).toEqual(["put:ok:", "get:ok:v1"]);
    await x.clock.settle();
    await x.ack();
    expect(x.said().at(-1)).toBe("delete:ok");
  });

  it("wait no more than a limit allows", async () => {
    x.settings = { ...x.settings, maxQueuedPerKey: 2 };
    for (let time = 0; time < 5; time += 1) x.submit("get", "k");
    x.submit("put");
    await x.clock.settle();
    x.said();
    for (let time = 0; time < 5; time += 1) x.submit("put");
    expect(x.said()).toEqual(["put:UNAVAILABLE", "put:UNAVAILABLE", "put:UNAVAILABLE"]);
  });

  it("that end at once do not pile up on the stack", async () => {
    x.settings = { ...x.settings, maxQueuedPerKey: 1_000_000 };
    for (let time = 0; time < 50_000; time += 1) x.submit("get");
    await x.clock.settle();
    expect(x.ended).toHaveLength(50_000);
  });

  it("a slow or bad key holds up no other, and unseats nobody (P11)", async () => {
    x.submit("put", "slow");
    x.storage.damaged.add("bad");
    x.submit("get", "bad", { timeoutMs: 1000 });
    await x.clock.settle();
    for (let time = 0; time < 10; time += 1) await x.put(`k${time}`);
    expect(x.said().filter((end) => end !== "put:ok")).toEqual([]);
    await x.clock.advance(1100);
    expect(x.said()).toEqual(["get:CORRUPT"]);
    expect([x.leaseLost, x.higher]).toEqual([0, []]);
  });
});

describe("R1: an object is answered from only when it is settled", () => {
  it("a write without its quorum is sent again, same ballot, before a read shows it", async () => {
    x.submit("put", "k", { timeoutMs: 400 });
    await x.clock.advance(500);
    expect(x.said()).toEqual(["put:UNKNOWN_OUTCOME"]);
    x.submit("get");
    await x.clock.settle();
    expect(x.said()).toEqual([]);
    expect(new Set(seqs("put"))).toEqual(new Set([1]));
    await x.ack();
    expect(x.ended).toMatchObject([{ op: "get", code: "ok", text: "v1" }]);
    // Settled now: nothing is sent for the next one.
    const { length } = x.sent;
    x.submit("get");
    expect([x.said().at(-1), x.sent.length]).toEqual(["get:ok", length]);
  });

  it.each(["get", "create", "update", "safeDelete"] as const)(
    "%s waits for it, and is not answered without it",
    async (op) => {
      x.submit("put", "k", { timeoutMs: 400 });
      await x.clock.advance(500);
      x.said();
      x.submit(op, "k", { timeoutMs: 1000, version: "wrong" });
      await x.clock.advance(1100);
      expect(x.said()).toEqual([`${op}:UNAVAILABLE`]);
      expect(new Set(seqs("put"))).toEqual(new Set([1]));
    },
  );

  it("a blind put goes ahead with a higher ballot, and settles the key", async () => {
    x.submit("put", "k", { timeoutMs: 400 });
    await x.clock.advance(500);
    x.said();
    await x.put();
    expect(x.last("put").object?.ballot).toEqual({ epoch: leaderEpoch, seq: 2 });
    x.submit("get");
    await x.clock.settle();
    expect(x.said()).toEqual(["put:ok", "get:ok"]);
  });

  it("a late ack of an ended round settles nothing", async () => {
    x.submit("put", "k", { timeoutMs: 400 });
    await x.clock.advance(500);
    await x.ack("b");
    x.submit("get");
    await x.clock.settle();
    expect(x.said()).toEqual(["put:UNKNOWN_OUTCOME"]);
  });
});

describe("R17: an object of an earlier epoch", () => {
  it("is re-stamped before it is answered from: this epoch's ballot, the same version and content (P16)", async () => {
    const old = objectOf("k", 3, 9);
    x.storage.objects.set("k", old);
    x.submit("get");
    await x.clock.settle();
    expect(x.said()).toEqual([]);
    expect(x.last("put").object).toEqual({ ...old, ballot: { epoch: leaderEpoch, seq: 1 } });
    await x.ack();
    expect(x.ended).toMatchObject([{ code: "ok", version: old.version }]);
    x.submit("update", "k", { version: old.version });
    await x.clock.settle();
    await x.ack();
    expect(x.ended.at(-1)).toMatchObject({ op: "update", code: "ok", version: "6.2" });
  });

  it("is re-stamped once: a failed re-stamp is sent again with its ballot", async () => {
    x.storage.objects.set("k", objectOf("k", 3, 9));
    x.submit("get", "k", { timeoutMs: 400 });
    await x.clock.advance(500);
    expect(x.said()).toEqual(["get:UNAVAILABLE"]);
    x.submit("get");
    await x.clock.settle();
    expect(new Set(seqs("put"))).toEqual(new Set([1]));
  });

  it("is not needed by a blind put", async () => {
    x.storage.objects.set("k", objectOf("k", 3, 9));
    x.submit("put");
    await x.clock.settle();
    expect(seqs("put")).toEqual([1, 1]);
    expect(x.last("put").object?.version).toBe("6.1");
  });

  it("a tombstone too", async () => {
    x.storage.objects.set("k", objectOf("k", 3, 9, null));
    x.submit("get");
    await x.clock.settle();
    expect(x.last("put").object?.value).toBeNull();
    await x.ack();
    expect(x.said()).toEqual(["get:absent"]);
  });
});

describe("preconditions", () => {
  it("hold or are refused with what is there, on settled objects", async () => {
    await x.put();
    const version = x.ended[0]?.version ?? "";
    x.said();
    x.submit("create");
    x.submit("update", "k", { version: "other" });
    x.submit("safeDelete", "k", { version: "other" });
    x.submit("update", "absent", { version: "other" });
    await x.clock.settle();
    expect(x.ended.map(({ op, code, version: held }) => `${op}:${code}:${held}`)).toEqual([
      `create:PRECONDITION_FAILED:${version}`,
      `update:PRECONDITION_FAILED:${version}`,
      `safeDelete:PRECONDITION_FAILED:${version}`,
      "update:PRECONDITION_FAILED:",
    ]);
    x.said();
    x.submit("safeDelete", "k", { version });
    await x.clock.settle();
    await x.ack();
    x.submit("get");
    x.submit("create");
    await x.clock.settle();
    await x.ack();
    expect(x.said()).toEqual(["safeDelete:ok", "get:absent", "create:ok"]);
  });

  it("of a read: an absent key writes nothing (P7)", async () => {
    x.submit("get");
    await x.clock.settle();
    expect(x.said()).toEqual(["get:absent"]);
    expect(x.sent).toEqual([]);
    expect(x.storage.objects.size).toBe(0);
  });
});

describe("R19: authority", () => {
  const check = (from: string) => x.reply(from, x.last("check").req, { kind: "ok" });
  beforeEach(() => {
    x = new LeaderHarness({ trustLease: true });
    x.confirmsChecks = false;
    x.renew();
  });

  it.each<[string, "get" | "create", string]>([
    ["a read", "get", "get:ok"],
    ["a failed precondition", "create", "create:PRECONDITION_FAILED"],
  ])("%s is answered under a lease with no message, else after an epoch check", async (_, op, end) => {
    await x.put();
    x.said();
    x.submit(op);
    expect(x.said()).toEqual([end]);
    await x.clock.advance(400);
    x.submit(op);
    await x.clock.settle();
    expect(x.said()).toEqual([]);
    check("b");
    expect(x.said()).toEqual([end]);
  });

  it("a check begun before the read arrived says nothing about it", async () => {
    await x.put();
    await x.put("other");
    x.said();
    await x.clock.advance(400);
    x.submit("get");
    await x.clock.settle();
    const first = x.last("check").req;
    x.submit("get", "other");
    await x.clock.settle();
    expect(x.last("check").req).toBe(first);
    x.reply("b", first, { kind: "ok" });
    expect(x.ended.map(({ key }) => key)).toEqual(["k"]);
    expect(x.last("check").req).not.toBe(first);
    check("c");
    expect(x.ended.map(({ key }) => key)).toEqual(["k", "other"]);
  });

  it("reads of one turn share a check", async () => {
    await x.clock.advance(400);
    for (const key of ["k1", "k2", "k3"]) x.submit("get", key);
    await x.clock.settle();
    expect(x.sent.filter(({ kind }) => kind === "check")).toHaveLength(2);
    check("b");
    expect(x.said()).toEqual(["get:absent", "get:absent", "get:absent"]);
  });

  it("without a quorum the read ends, and the chart hears of it, unless the lease is back", async () => {
    await x.clock.advance(400);
    x.submit("get");
    await x.clock.settle();
    for (const from of ["b", "c"]) x.reply(from, x.last("check").req, { kind: "nack", reason: "leader" });
    expect([x.said(), x.leaseLost]).toEqual([["get:UNAVAILABLE"], 1]);
    x.submit("get");
    await x.clock.settle();
    x.renew();
    for (const from of ["b", "c"]) x.reply(from, x.last("check").req, { kind: "nack", reason: "leader" });
    expect([x.said(), x.leaseLost]).toEqual([["get:UNAVAILABLE"], 1]);
  });

  it("a silent quorum ends the check by its timeout", async () => {
    await x.clock.advance(400);
    x.submit("get");
    await x.clock.advance(x.settings.quorumTimeoutMs + x.settings.tickMs);
    expect(x.said()).toEqual(["get:UNAVAILABLE"]);
  });

  it("no lease is trusted by default", async () => {
    x = new LeaderHarness();
    x.confirmsChecks = false;
    x.renew();
    x.submit("get");
    await x.clock.settle();
    expect(x.said()).toEqual([]);
    check("b");
    expect(x.said()).toEqual(["get:absent"]);
  });

  it.each(["get", "settle", "create", "holders"] as const)(
    "%s leaves its key to a write while it waits",
    async (op) => {
      await x.put();
      await x.clock.advance(400);
      x.said();
      x.submit(op);
      await x.put();
      expect(x.said()).toEqual(["put:ok"]);
      check("b");
      expect(x.said()).toHaveLength(1);
    },
  );

  it("a leader that hands over waits for the check of its last read", async () => {
    await x.clock.advance(400);
    x.submit("get");
    x.leader.drain(() => x.leader.stop());
    await x.clock.settle();
    check("b");
    await x.clock.settle();
    expect([x.said(), x.clock.armed]).toEqual([["get:absent"], 0]);
  });

  it("a quorum is asked for by pingQuorum and checkQuorum in one round trip, whatever the lease", async () => {
    x.submit("pingQuorum", "");
    x.submit("checkQuorum", "");
    await x.clock.settle();
    check("b");
    expect(x.said()).toEqual(["pingQuorum:ok", "checkQuorum:ok"]);
  });

  it("a lone member has authority over itself", async () => {
    x = new LeaderHarness({}, ["a"]);
    x.submit("put");
    await x.clock.settle();
    x.submit("get");
    await x.clock.settle();
    expect(x.said()).toEqual(["put:ok", "get:ok"]);
  });
});

describe("R6, R8: the end of leadership", () => {
  it("ends rounds in doubt, the rest as never begun, and nothing begins afterwards", async () => {
    await x.put("settled");
    x.said();
    x.confirmsChecks = false;
    x.submit("put");
    x.submit("delete");
    x.submit("get");
    x.storage.objects.set("old", objectOf("old", 3, 9));
    x.submit("update", "old", { version: "3.9" });
    await x.clock.advance(350);
    x.submit("get", "settled");
    await x.clock.settle();
    x.leader.stop();
    expect(x.said().sort()).toEqual(
      ["put:UNKNOWN_OUTCOME", "delete:UNAVAILABLE", "get:UNAVAILABLE", "update:UNAVAILABLE", "get:UNAVAILABLE"].sort(),
    );
    const { length } = x.sent;
    await x.ack("b");
    await x.clock.advance(5000);
    expect([x.said(), x.sent.length, x.clock.armed]).toEqual([[], length, 0]);
  });

  it("comes with a reply from a higher epoch, in the middle of anything", async () => {
    x.submit("put");
    await x.clock.settle();
    x.reply("b", x.last("put").req, { kind: "nack", reason: "epoch" }, leaderEpoch + 1);
    expect(x.higher).toEqual([leaderEpoch + 1]);
    expect(x.said()).toEqual(["put:UNKNOWN_OUTCOME"]);
  });

  it("leaves nothing open: no timer, no round", async () => {
    x.isSettled = true;
    for (let time = 0; time < 20; time += 1) await x.put(`k${time}`);
    await x.clock.advance(15_000);
    expect(x.clock.armed).toBe(0);
  });
});

describe("an epoch that is over", () => {
  const everything = JSON.stringify({ start: "", end: "", after: "", reverse: false, limit: 10, values: true });

  it("writes nothing for a list that was asked for in it (R6)", async () => {
    x.storage.objects.set("k", objectOf("k", leaderEpoch - 1, 3));
    x.submit("list", "", { value: new TextEncoder().encode(everything) });
    x.leader.stop();
    // By the next leader.
    const newer = objectOf("k", leaderEpoch + 1, 1, "newer");
    x.storage.objects.set("k", newer);
    await x.clock.settle();
    expect(x.said()).toEqual(["list:UNAVAILABLE"]);
    expect([x.storage.objects.get("k"), x.sent]).toEqual([newer, []]);
  });

  it.each(["scan", "sums"] as const)("gives no page if the store fails in %s (S4)", async (call) => {
    x.storage.objects.set("k", objectOf("k", leaderEpoch, 3));
    vi.spyOn(x.storage, call).mockRejectedValue(new Error("planted"));
    const request = { ...JSON.parse(everything), ...(call === "sums" && { spans: [["a", "z", 0, 0, 0]] }) };
    x.submit("list", "", { value: new TextEncoder().encode(JSON.stringify(request)) });
    await x.clock.settle();
    expect(x.said()).toEqual(["list:UNAVAILABLE"]);
  });

  it("compares the sums of only a few watches at a time, and answers those that wait at its end", async () => {
    const value = new TextEncoder().encode(JSON.stringify({ ...JSON.parse(everything), spans: [["a", "z", 0, 0, 0]] }));
    const running: (() => void)[] = [];
    vi.spyOn(x.storage, "sums").mockImplementation(() => new Promise((resolve) => running.push(() => resolve([]))));
    const endRunning = async (): Promise<void> => {
      for (const end of running.splice(0)) end();
      await x.clock.settle();
    };
    for (let n = 0; n < 100; n += 1) x.submit("list", "", { value });
    await x.clock.settle();
    expect(running).toHaveLength(8);
    await endRunning();
    expect([x.said(), running.length]).toEqual([Array(8).fill("list:ok"), 8]);
    x.leader.stop();
    await endRunning();
    expect([x.said(), running.length]).toEqual([Array(92).fill("list:UNAVAILABLE"), 0]);
  });

  it("ends when its numbers are used up: fencing tokens have 32 bits for them", async () => {
    x = new LeaderHarness({}, ["a", "b", "c"], 3);
    for (const key of ["k1", "k2"]) await x.put(key);
    expect(x.leaseLost).toBe(0);
    await x.put("k3");
    expect(x.leaseLost).toBe(1);
  });
});

describe("an operation that needs room in the replication budget", () => {
  const waiting = async (op: "get" | "put") => {
    x.objects.write(objectOf("old", leaderEpoch - 1, 1));
    x.budgetBytes = 1;
    x.submit("put", "first");
    x.submit(op, "old", { timeoutMs: 200 });
    await x.clock.settle();
    expect(seqs("put")).toEqual([1, 1]);
  };

  it.each(["get", "put"] as const)("waits for it, as a %s of an old object does", async (op) => {
    await waiting(op);
    await x.ack();
    await x.ack();
    await x.clock.advance(200);
    expect([x.said(), x.budget.isExhausted]).toEqual([["put:ok", `${op}:ok`], false]);
  });

  it.each(["get", "put"] as const)("is refused before its timeout: %s", async (op) => {
    await waiting(op);
    await x.clock.advance(150);
    expect(x.said()).toEqual([`${op}:UNAVAILABLE`]);
  });

  it.each(["stop", "drain"] as const)("is refused at a %s, and the budget comes back exactly once", async (end) => {
    await waiting("put");
    x.leader[end](() => undefined);
    expect(x.said()[0]).toBe("put:UNAVAILABLE");
    x.leader.stop();
    expect([x.budget.charge(0), x.clock.armed]).toEqual([0, 0]);
  });
});

describe("a read of a slow disk", () => {
  /** Uses up the read budget. @returns the function that begins the next turn. */
  const exhaust = () => {
    let [nowMs, renew] = [0, (): void => undefined];
    const pacing = new ReadBudget({ now: () => (nowMs += maxReadMs), defer: (turn) => (renew = turn) });
    Object.assign(x.storage, { pacing, delaysRead: () => pacing.isExhausted });
    pacing.spend(() => undefined);
    return renew;
  };

  it("waits for the next turn, in which only a hold goes on past its deadline", async () => {
    const [nextTurn, held] = [exhaust(), vi.fn()];
    x.submit("get", "late", { timeoutMs: 10 });
    x.submit("get");
    x.context.hold("held", 0, held);
    await x.clock.advance(10);
    expect(x.said()).toEqual([]);
    nextTurn();
    await x.clock.settle();
    expect([x.said(), held.mock.calls[0]?.[0]]).toEqual([["get:UNAVAILABLE", "get:absent"], { object: null }]);
  });

  it.each(["stop", "drain"] as const)("is refused at a %s, also if a feature was still preparing it", (end) => {
    exhaust();
    const prepare = vi.spyOn(x.features.operations, "prepare").mockImplementation(() => undefined);
    x.submit("get");
    x.submit("holders", "other");
    x.leader[end](() => undefined);
    for (const [operation, then] of prepare.mock.calls) then(operation);
    expect(x.said()).toEqual(["get:UNAVAILABLE", "holders:UNAVAILABLE"]);
  });
});

describe("a feature", () => {
  it("learns that a key is new, unless it writes that key itself", async () => {
    const began = vi.spyOn(x.features.writes, "began");
    const { hold, writer } = x.context;
    await x.put();
    await x.put();
    hold("held", Infinity, () => writer.replicate(writer.reserve("held", null), () => undefined));
    expect(began.mock.calls.map(([, isNewKey]) => isNewKey)).toEqual([true, false, false]);
  });

  it.each([true, false])("has its write repeated until a quorum (%s) or the end of the epoch", async (hasQuorum) => {
    const { hold, writer, replication } = x.context;
    const done = vi.fn();
    hold("k", Infinity, () => undefined);
    const object = writer.reserve("k", Uint8Array.of(1));
    expect(replication.isSettled(object)).toBe(false);
    writer.replicate(object, done);
    await x.clock.advance(4000);
    await (hasQuorum ? x.ack() : x.leader.stop());
    expect([done.mock.calls, replication.isSettled(object), x.last("put").req]).toEqual([[[hasQuorum]], hasQuorum, 2]);
  });

  it.each(["stop", "drain"] as const)("can neither hold nor read a key after a %s (R6)", (end) => {
    const answers: unknown[] = [];
    x.leader[end](() => undefined);
    x.context.hold("k", Infinity, (held) => answers.push(held));
    x.context.submit({ key: "other" }, (result) => answers.push(result));
    expect(answers).toMatchObject([{ failed: { code: "UNAVAILABLE" } }, { code: "UNAVAILABLE" }]);
  });
});

it("the reap floor stays below a write without a quorum, which is then sent again (R1, R23)", async () => {
  x.submit("delete");
  await x.ack();
  x.submit("put", "doubtful", { timeoutMs: 50 });
  await x.put("later");
  await x.clock.advance(100);
  [x.isSettled, x.sent.length] = [true, 0];
  await x.clock.advance(100);
  expect([decodeReapFloor(x.storage.objects.get(reapFloorKey)?.value ?? null), seqs("put")]).toEqual([
    { epoch: leaderEpoch, seq: 1 },
    [2, 2, 4, 4],
  ]);
});

it("a write whose turn comes just before its timeout is refused, and not left in doubt (R8)", async () => {
  x.submit("put");
  x.submit("delete", "k", { timeoutMs: 40 });
  await x.clock.advance(35);
  await x.ack();
  expect([x.said(), seqs("put")]).toEqual([
    ["put:ok", "delete:UNAVAILABLE"],
    [1, 1],
  ]);
});
