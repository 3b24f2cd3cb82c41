/** The rules of PROTOCOL.md that rest on how the peer host connects its chart, data plane, outbox and beats. */
import { beforeEach, describe, expect, it } from "vitest";
import { initialFact } from "#protocol/consensus/fact";
import type { StoredObject } from "#protocol/consensus/object";
import { treeHeight } from "#protocol/consensus/tree";
import { joinViews, proposeViews } from "#protocol/consensus/views";
import type { PeerMessage, ReplyBody, TreeRequest } from "#protocol/messages";
import type { Batch } from "#protocol/ports";
import { restartWaitMs } from "#protocol/settings";
import { bucketOf, Buckets, isEqualIn, textOf } from "#services/consensus/heartbeats/commit-sums";
import { indexOf, objectOf } from "../runtime/fakes.ts";
import { HostHarness, members } from "./host-harness.ts";

let x: HostHarness;
beforeEach(async () => {
  x = new HostHarness();
  await x.clock.settle();
});

const put = (object: StoredObject) => ({ type: "put", epoch: 5, object }) as const;
const replyTo = ({ req }: { req: number }, body: ReplyBody, from = "b") =>
  ({ type: "reply", from, req, epoch: x.host.gate.epoch, body }) as const;

function find<Type extends PeerMessage["type"]>(type: Type, messages: readonly PeerMessage[]) {
  expect(messages.map((message) => message.type)).toContain(type);
  return messages.find((message) => message.type === type) as Extract<PeerMessage, { type: Type }>;
}

/** Returns the reply of a member that holds `objects`. */
function treeReply(request: TreeRequest, objects: readonly StoredObject[] = []) {
  const { level, indices } = request;
  const index = indexOf(objects);
  return level === treeHeight
    ? replyTo(request, { kind: "segments", pages: indices.map((segment) => index.segment(segment)) })
    : replyTo(request, { kind: "pages", pages: indices.map((at) => index.pages.read(level, at)) });
}

/** Accepts the exchange that is among `sent`, and returns its first request for pages. */
async function acceptExchange(sent: readonly PeerMessage[], copiedEpoch = 0): Promise<TreeRequest> {
  return find("tree", await x.receive(replyTo(find("exchange", sent), { kind: "exchanging", copiedEpoch })));
}

/** Lets the peer follow `b` in epoch 5, and copy its empty store. */
async function copyLeader(copiedEpoch = 0): Promise<void> {
  await x.receive(treeReply(await acceptExchange(await x.receive(x.commit(5)), copiedEpoch)));
}

/** Answers the peer as `b` until it has reached `state`. */
async function helpUntil(state: string): Promise<void> {
  for (let ms = 0; ms < 3000 && x.state !== state; ms += 1) {
    await x.clock.advance(1);
    if (x.state !== state) await x.help();
  }
  expect(x.state).toBe(state);
}

/** Ends all writes to the disk, and returns the messages that have waited for them. */
async function finishWrites(): Promise<PeerMessage[]> {
  x.storage.instant = true;
  x.storage.land();
  await x.clock.settle();
  return x.sent();
}

describe("a follower with a slow disk", () => {
  it("acknowledges a fact neither while it waits for its batch, nor while it is being written (R7)", async () => {
    await x.following();
    x.storage.instant = false;
    expect(await x.receive(x.commit(5, 2))).toEqual([]);
    expect(await x.receive(x.commit(5, 2), { type: "checkEpoch", epoch: 5 })).toEqual([]);
    expect(x.bodies(await finishWrites())).toMatchObject([{ seq: 2 }, { seq: 2 }, { kind: "ok" }]);
  });

  it("lets heartbeats and epoch checks overtake a put (R7), but no progress check (R28)", async () => {
    await x.following();
    x.storage.instant = false;
    await x.receive(put(objectOf("k", 5, 1)));
    const check = { type: "checkEpoch", epoch: 5 } as const;
    expect(x.bodies(await x.receive(x.commit(5), check))).toMatchObject([{ kind: "granted" }, { kind: "ok" }]);
    expect(await x.receive({ ...check, missedReq: 0 })).toEqual([]);
    expect(x.bodies(await finishWrites())).toMatchObject([{ kind: "stored" }, { kind: "ok" }]);
  });

  it("lets the questions of its exchange overtake the writes of other ensembles", async () => {
    const missing = objectOf("missing", 5, 1);
    const request = await acceptExchange(await x.receive(x.commit(5)));
    x.storage.instant = false;
    x.outbox.writeObject("other", objectOf("k", 5, 2));
    expect(await x.receive(treeReply(request, [missing]))).toMatchObject([{ type: "tree", level: 1 }]);
  });

  it("grants a longer lease only once its length is durable (R11)", async () => {
    await x.following();
    x.storage.instant = false;
    x.settings = { ...x.settings, leaseMs: 400 };
    x.host.settingsChanged(x.settings);
    expect(await x.receive(x.commit(5))).toEqual([]);
    expect(x.bodies(await finishWrites())).toMatchObject([{ kind: "granted", leaseMs: 400 }]);
    expect(x.storage.record("demo/a")?.restartWaitMs).toBe(restartWaitMs(x.settings));
  });

  it("reports a copy only once the puts on which it rests are durable (R12)", async () => {
    const first = objectOf("first", 5, 1);
    const second = objectOf("second", 5, 2);
    const request = await acceptExchange(await x.receive(x.commit(5)));
    x.storage.instant = false;
    await x.receive(treeReply(request, [first, second]), put(first));
    await x.receive(put(second));
    x.storage.land();
    await x.clock.settle();
    // The trees were equal, because the store shows a batch while it writes it.
    expect(x.storage.durable.has("second")).toBe(false);
    x.sent();
    expect(x.bodies(await x.receive(x.commit(5)))).toMatchObject([{ kind: "granted", copied: 0 }]);
    expect(x.bodies(await finishWrites())).toMatchObject([{ kind: "stored" }]);
    expect(x.bodies(await x.receive(x.commit(5)))).toMatchObject([{ kind: "granted", copied: 1 }]);
  });

  it("acknowledges a fact as soon as its batch is durable, although a later one is being written (R7)", async () => {
    await x.following();
    x.storage.instant = false;
    await x.receive(x.commit(5, 2));
    await x.receive(put(objectOf("k", 5, 1)), x.commit(5, 2));
    x.storage.land();
    await x.clock.settle();
    expect(x.bodies(x.sent())).toMatchObject([{ seq: 2 }, { seq: 2 }]);
  });
});

describe("a candidate with a slow disk", () => {
  it("announces its epoch while another ensemble's write is running", async () => {
    await helpUntil("prepare");
    x.storage.instant = false;
    x.outbox.writeObject("other", objectOf("k", 5, 2));
    await x.help();
    expect(x.sent()).toContainEqual(expect.objectContaining({ type: "newEpoch", to: "b" }));
  });

  it("does not serve before its own promise is durable, although it is the only member (R15)", async () => {
    x = new HostHarness({ fact: initialFact(["a"]) });
    x.storage.instant = false;
    await x.clock.advance(1000);
    expect([x.state, x.host.gate.serving]).toEqual(["leading", false]);
    x.outbox.writeObject("other", objectOf("k", 5, 2));
    x.storage.land();
    await x.clock.settle();
    expect([x.host.gate.serving, x.storage.commits.length]).toEqual([true, 1]);
  });
});

describe("a follower that has copied its leader", () => {
  it("names the copied epoch after a restart (R24)", async () => {
    await copyLeader(5);
    x = new HostHarness(x.storage.record("demo/a"));
    await x.clock.settle();
    expect(x.bodies(await x.receive({ type: "fetch", epoch: 6, keys: [] }))).toMatchObject([{ copiedEpoch: 5 }]);
  });

  it.each([0, 4])("names no copied epoch if its leader has only stored %i (R24)", async (leadersEpoch) => {
    await copyLeader(leadersEpoch);
    expect(x.storage.record("demo/a")?.copiedEpoch ?? 0).toBe(0);
  });

  it("is not ready after a missed put, even while it pauses between two exchanges (R28)", async () => {
    await copyLeader();
    const miss = (missedReq: number) => x.receive({ type: "checkEpoch", epoch: 5, missedReq });
    await x.receive(treeReply(await acceptExchange(await miss(10))));
    expect(x.host.readiness).toBe("ready");
    await miss(20);
    expect([x.host.gate.exchanging, x.host.readiness]).toEqual([false, "copying"]);
  });
});

describe("a beat (R22)", () => {
  const loseLeader = (): void => x.host.undelivered({ type: "probe", ensemble: "demo", from: "a", to: "b", req: 1 });

  /** Sends a beat of `b` for its fact with this number, and returns whether the reply grants a lease. */
  function isGranted(seq: number): boolean {
    const bucket = bucketOf("demo");
    const buckets = new Buckets();
    buckets.toggle(bucket, textOf({ ensemble: "demo", leader: "b", member: "a", ballot: { epoch: 5, seq } }));
    x.liveness.receive({ sender: "b", boot: "1" } as Batch, { type: "beat", number: 1, sums: buckets.sums });
    const reply = x.bus.published.pop()?.messages[0];
    if (reply?.type !== "beatReply") throw new Error("the beat has no reply");
    return isEqualIn(reply.equal, bucket);
  }

  beforeEach(async () => {
    x.liveness.open();
    await copyLeader();
  });

  it("counts from the moment at which the fact is durable, until the member stops following", async () => {
    x.storage.instant = false;
    await x.receive(x.commit(5, 2));
    expect(isGranted(2)).toBe(false);
    await finishWrites();
    expect(isGranted(2)).toBe(true);
    loseLeader();
    expect(isGranted(2)).toBe(false);
  });

  it("does not count for a member that has stopped following while its fact was being written", async () => {
    x.storage.instant = false;
    await x.receive(x.commit(5, 2));
    loseLeader();
    await finishWrites();
    expect(isGranted(2)).toBe(false);
  });

  it.each(["follows", "has stopped following"])("binds a member that %s for a whole lease", async (member) => {
    const prepare = { type: "prepare", from: "c", epoch: 9 } as const;
    await x.receive(x.commit(5));
    await x.clock.advance(200);
    expect(isGranted(1)).toBe(true);
    if (member !== "follows") loseLeader();
    await x.clock.advance(x.settings.leaseMs - 1);
    expect(x.bodies(await x.receive(prepare))).toEqual([{ kind: "nack", reason: "lease" }]);
    await x.clock.advance(1);
    expect(x.bodies(await x.receive(prepare))).toMatchObject([{ kind: "promise" }]);
  });
});

it("a candidate asks for promises only once its own is durable (R15)", async () => {
  await helpUntil("election");
  x.storage.instant = false;
  await helpUntil("prepare");
  expect(x.sent()).toEqual([]);
  expect(await finishWrites()).toMatchObject([{ type: "prepare" }, { type: "prepare" }]);
});

describe("a leader", () => {
  it("ends its open write as soon as it promises another candidate (R6)", async () => {
    await x.leading();
    const answers = x.ask("put");
    await x.receive({ type: "prepare", from: "c", epoch: 99 });
    expect(answers).toMatchObject([{ code: "UNKNOWN_OUTCOME" }]);
  });

  it("needs a quorum of both joint views for a write (R14)", async () => {
    const stable = { ...initialFact(members), epoch: 1, seq: 1, leader: "b" };
    x = await new HostHarness({ fact: joinViews(proposeViews(stable, ["a", "b", "d"])) }).leading();
    const answers = x.ask("put");
    const request = find("put", await x.receive());
    const stored = { kind: "stored", seq: request.object.ballot.seq } as const;
    await x.receive(replyTo(request, stored, "c"));
    expect(answers).toEqual([]);
    await x.receive(replyTo(request, stored, "d"));
    expect(answers).toMatchObject([{ code: "ok" }]);
  });

  it("takes no request before it has read a quorum (R16)", async () => {
    await helpUntil("leading");
    expect([x.ask("get"), x.ask("put")]).toMatchObject([[{ code: "redirect" }], [{ code: "redirect" }]]);
  });

  it("that no member has copied writes an older object again before it answers from it (R17)", async () => {
    x = await new HostHarness({ promised: { epoch: 4, candidate: "b" } }).leading();
    x.storage.objects.set("k", objectOf("k", 4, 1));
    const answers = x.ask("get");
    expect(answers).toEqual([]);
    const request = find("put", await x.receive());
    const sent = await x.receive(replyTo(request, { kind: "stored", seq: request.object.ballot.seq }));
    await x.receive(replyTo(find("checkEpoch", sent), { kind: "ok" }));
    expect(answers).toMatchObject([{ code: "ok", version: "4.1" }]);
  });

  it("hands over to a member whose newer object it cannot fetch (R26)", async () => {
    x = new HostHarness({ promised: { epoch: 4, candidate: "b" } });
    await helpUntil("leading");
    let sent: PeerMessage[] = [await acceptExchange(x.sent())];
    while (sent[0]?.type === "tree") sent = await x.receive(treeReply(sent[0], [objectOf("k", 4, 1)]));
    await x.receive(replyTo(find("fetch", sent), { kind: "objects", trusted: true, objects: [], missing: ["k"] }));
    await x.clock.advance(x.settings.probeDelayMs);
    expect(find("handover", x.sent()).successor).toBe("b");
  });
});
