/** The outbox. Source: PROTOCOL R7, R15. */
import { beforeEach, describe, expect, it, vi } from "vitest";
import { initialFact, noPromise, type PeerRecord } from "#protocol/consensus/fact";
import type { Message, PeerMessage } from "#protocol/messages";
import { maxHoldBackMs, maxWaitingBytes, Outbox } from "#services/runtime/outbox";
import { VirtualClock } from "#test/support/virtual-clock";
import { FakeBus, FakeStorage, objectOf } from "./fakes.ts";

const probe = (to: string, req = 1): PeerMessage => ({ type: "probe", ensemble: "demo", from: "a", to, req });
const put = (to: string): PeerMessage => ({
  type: "put",
  ensemble: "demo",
  from: "a",
  to,
  req: 1,
  epoch: 1,
  object: objectOf("k", 1, 1),
});
const record: PeerRecord = {
  promised: { epoch: 3, candidate: "b" },
  fact: initialFact(["a"]),
  trusted: true,
  restartWaitMs: 0,
};

let clock: VirtualClock;
let bus: FakeBus;
let storage: FakeStorage;
let failures: unknown[];
let refusals: string[];
let outbox: Outbox;

beforeEach(() => {
  clock = new VirtualClock();
  bus = new FakeBus();
  storage = new FakeStorage();
  failures = [];
  refusals = [];
  outbox = new Outbox({
    bus,
    clock,
    storage,
    onFailure: (error) => failures.push(error),
    onRefused: (_, message) => refusals.push(message.type),
    onSent: () => undefined,
  });
});

const located: Message = {
  type: "located",
  ...{ id: 1, node: "a", nodeTime: 0 },
  ...{ peers: [], membership: null, versions: null, requestTimeoutMs: 0, leaderChanges: [] },
};

describe("the outbox", () => {
  it("drops messages once its limit of bytes waits for a hung disk, and takes them again afterwards", async () => {
    outbox.saveRecord("demo/a", record);
    await clock.settle();
    const value = new Uint8Array(2 ** 20);
    const response = { type: "response", id: 1, code: "ok", value, version: "", message: "", nodeTime: 0 } as const;
    for (let n = 0; n < 200; n += 1) outbox.reply("client", response);
    expect(outbox.isBackedUp).toBe(true);
    storage.land();
    await clock.settle();
    expect(bus.published.flatMap(({ messages }) => messages)).toHaveLength(maxWaitingBytes / value.length);
    expect(outbox.isBackedUp).toBe(false);
  });

  it("lets nothing leave, and runs nothing, before the turn is durable (R7)", async () => {
    let durable = false;
    outbox.saveRecord("demo/a", record);
    outbox.send(probe("b"));
    outbox.reply("client", located);
    outbox.whenDurable(() => (durable = true));
    await clock.settle();
    expect(storage.commits).toHaveLength(1);
    expect(bus.said()).toEqual([]);
    expect(durable).toBe(false);
    storage.land();
    await clock.settle();
    expect(bus.said()).toEqual(["b:probe", "reply:located"]);
    expect(durable).toBe(true);
  });

  it("makes what has no write wait for the write in progress all the same", async () => {
    outbox.saveRecord("demo/a", record);
    await clock.settle();
    outbox.send(probe("b"));
    let durable = false;
    outbox.whenDurable(() => (durable = true));
    await clock.settle();
    expect([bus.said(), durable]).toEqual([[], false]);
    storage.land();
    await clock.settle();
    expect([bus.said(), durable]).toEqual([["b:probe"], true]);
  });

  it("lets what clients are answered leave at the end of the turn, whatever the disk does", async () => {
    const answer = { type: "response", id: 1, code: "absent", value: null, version: "", message: "" } as const;
    outbox.saveRecord("demo/a", record);
    await clock.settle();
    outbox.send(probe("b"));
    outbox.replyEarly("client", { ...answer, leader: "a", epoch: 1, nodeTime: 0 });
    expect(bus.said()).toEqual([]);
    await clock.settle();
    expect(bus.said()).toEqual(["reply:response"]);
    storage.land();
    await clock.settle();
    expect(bus.said()).toEqual(["b:probe"]);
  });

  it("hands what others are to write to the bus before it asks its own store", async () => {
    const seen: number[] = [];
    const { publish } = bus;
    // A bus writes to its socket in a microtask of its own.
    bus.publish = (channel, messages) => {
      void Promise.resolve().then(() => seen.push(storage.commits.length));
      return publish.call(bus, channel, messages);
    };
    outbox.writeObject("demo", objectOf("k", 1, 1));
    outbox.sendEarly(put("b"));
    let drained = false;
    await clock.settle();
    void outbox.drained().then(() => (drained = true));
    await clock.settle();
    expect([seen, storage.commits.length, drained]).toEqual([[0], 1, false]);
    storage.land();
    await clock.settle();
    expect(drained).toBe(true);
  });

  it("sends a turn without writes at its end, one batch a destination, in order", async () => {
    outbox.send(probe("b", 1));
    outbox.send(probe("c", 2));
    outbox.send(probe("b", 3));
    expect(bus.said()).toEqual([]);
    await clock.settle();
    expect(bus.published.map(({ messages }) => messages.map((one) => ("req" in one ? one.req : 0)))).toEqual([
      [1, 3],
      [2],
    ]);
  });

  it("sends the early lane at the turn's end, past any write; what is not early stays behind", async () => {
    outbox.writeObject("demo", objectOf("k", 1, 1));
    await clock.settle();
    outbox.writeObject("demo", objectOf("k", 1, 2));
    outbox.sendEarly(put("b"));
    outbox.send(probe("b"));
    await clock.settle();
    expect(bus.said()).toEqual(["b:put"]);
    storage.land();
    await clock.settle();
    expect(bus.said()).toEqual([]);
    storage.land();
    await clock.settle();
    expect(bus.said()).toEqual(["b:probe"]);
  });

  it("commits what was collected meanwhile as one group, the last write of each key", async () => {
    outbox.saveRecord("demo/a", record);
    await clock.settle();
    for (let seq = 1; seq <= 3; seq += 1) {
      outbox.writeObject("demo", objectOf("k", 1, seq));
      await clock.settle();
    }
    outbox.removeObject("demo", "gone");
    expect(outbox.pending("demo", "k")?.ballot.seq).toBe(3);
    expect(outbox.pending("demo", "gone")).toBeNull();
    expect(outbox.pending("demo", "other")).toBeUndefined();
    await clock.settle();
    expect(storage.commits).toHaveLength(1);
    storage.land();
    await clock.settle();
    const [group] = storage.commits;
    expect(group?.batch.objects.map(({ object }) => object.ballot.seq)).toEqual([3]);
    expect(group?.batch.removed).toEqual([{ ensemble: "demo", key: "gone" }]);
    expect(outbox.pending("demo", "k")).toBeUndefined();
  });

  it.each([
    ["nothing else", () => undefined, true],
    ["another change of the manager's state", () => outbox.saveManager(new Uint8Array([1])), false],
    ["a peer's record", () => outbox.saveRecord("demo/a", record), false],
    ["the deletion of a record", () => outbox.deleteRecord("demo/a"), false],
  ])("tells the store whether a batch with an age and %s has only ages", async (_, change, hasOnlyAges) => {
    const persist = vi.spyOn(storage, "persist");
    change();
    outbox.saveManager(new Uint8Array([2]), true);
    await clock.settle();
    expect(persist.mock.calls).toMatchObject([[{ hasOnlyAges }]]);
  });

  it("lets nothing leave any more once a write has failed, and says so once", async () => {
    outbox.saveRecord("demo/a", record);
    outbox.send(probe("b"));
    await clock.settle();
    outbox.send(probe("c"));
    storage.fail(new Error("EIO"));
    await clock.settle();
    outbox.saveRecord("demo/a", { ...record, promised: noPromise });
    outbox.sendEarly(put("b"));
    await clock.settle();
    expect(bus.said()).toEqual([]);
    expect(storage.commits).toEqual([]);
    expect(failures).toEqual([new Error("EIO")]);
  });

  it("fails alike when the store throws at the call", async () => {
    storage.persist = () => {
      throw new Error("closed");
    };
    outbox.saveRecord("demo/a", record);
    await clock.settle();
    expect(failures).toEqual([new Error("closed")]);
  });

  it("is drained when nothing waits: after the last write, at once when idle, and never late after a failure", async () => {
    await outbox.drained();
    outbox.saveRecord("demo/a", record);
    let drained = false;
    void outbox.drained().then(() => (drained = true));
    await clock.settle();
    outbox.send(probe("b"));
    await clock.settle();
    expect(drained).toBe(false);
    storage.land();
    await clock.settle();
    expect([drained, bus.said()]).toEqual([true, ["b:probe"]]);

    outbox.saveRecord("demo/a", record);
    await clock.settle();
    storage.fail(new Error("EIO"));
    // Scheduled again before it learns of the failure.
    outbox.send(probe("b"));
    for (let hop = 0; hop < 10; hop += 1) await Promise.resolve();
    expect(failures).toHaveLength(1);
    await outbox.drained();
  });

  it("drops a message that the bus refuses, and nothing else: neither its batch, nor callbacks, nor later turns", async () => {
    bus.refused.add("put");
    let durable = false;
    outbox.send(probe("b", 1));
    outbox.send(put("b"));
    outbox.send(probe("b", 2));
    outbox.reply("client", located);
    outbox.whenDurable(() => (durable = true));
    await clock.settle();
    expect(bus.said()).toEqual(["b:probe", "b:probe", "reply:located"]);
    expect([refusals, durable]).toEqual([["put"], true]);
    outbox.sendEarly(put("b"));
    outbox.send(probe("c"));
    await clock.settle();
    expect(bus.said()).toEqual(["c:probe"]);
    expect(failures).toEqual([]);
  });
});

describe("writes that nobody waits for", () => {
  const answer = { type: "response", id: 1, code: "ok", value: null, version: "", message: "" } as const;
  const keysOfBatches = () => storage.commits.map(({ batch }) => batch.objects.map(({ object }) => object.key).join());

  async function writeLate(): Promise<void> {
    outbox.withNextTurn(() => {
      outbox.writeObject("demo", objectOf("late", 1, 1));
      outbox.sendEarly(put("b"));
    });
    outbox.replyEarly("client", { ...answer, leader: "a", epoch: 1, nodeTime: 0 });
    await clock.settle();
  }

  it("stay behind when a client is answered, and share the batch and the frame of the next write", async () => {
    await writeLate();
    expect([bus.said(), keysOfBatches()]).toEqual([["reply:response"], []]);
    outbox.writeObject("demo", objectOf("next", 1, 2));
    outbox.sendEarly(put("b"));
    await clock.settle();
    expect([bus.said(), keysOfBatches(), clock.armed]).toEqual([["b:put,put"], ["late,next"], 0]);
  });

  it.each<[string, () => unknown]>([
    ["their time is over", () => clock.advance(maxHoldBackMs)],
    ["somebody begins to wait", () => outbox.hurry()],
    ["the outbox is drained", () => void outbox.drained()],
    ["a read needs them on the disk", () => outbox.whenDurable(() => undefined)],
  ])("leave when %s", async (_, cause) => {
    await writeLate();
    await cause();
    await clock.settle();
    expect([bus.said(), keysOfBatches()]).toEqual([["reply:response", "b:put"], ["late"]]);
  });

  it("delay no write that was there before them", async () => {
    outbox.writeObject("demo", objectOf("first", 1, 1));
    await writeLate();
    expect(keysOfBatches()).toEqual(["first,late"]);
  });

  it("stay behind when the batch before them lands", async () => {
    outbox.writeObject("demo", objectOf("first", 1, 1));
    await clock.settle();
    await writeLate();
    storage.land();
    await clock.settle();
    expect(keysOfBatches()).not.toContain("late");
    expect(bus.said()).toEqual(["reply:response"]);
    await clock.advance(maxHoldBackMs);
    expect(keysOfBatches().at(-1)).toBe("late");
  });

  it("leave no timer when the outbox closes", async () => {
    await writeLate();
    outbox.close();
    expect(clock.armed).toBe(0);
  });
});
