/** The heartbeats of the node `a`, whose neighbours answer as the test says. PROTOCOL R22. */
import { expect, it, vi } from "vitest";
import { initialFact } from "#protocol/consensus/fact";
import type { Beat, BeatReply } from "#protocol/messages";
import { defaultSettings } from "#protocol/settings";
import { bucketOf, Buckets, textOf } from "#services/consensus/heartbeats/commit-sums";
import { NodeHeartbeats } from "#services/consensus/heartbeats/node-heartbeats";
import { Tracer } from "#services/runtime/tracer";
import { VirtualClock } from "#test/support/virtual-clock";

const factOf = (members: string) => initialFact(members.split(""));

/** It opens at the time 1000, and ticks every 100 ms. */
function opened(extensionMs = 0) {
  const clock = new VirtualClock();
  const sent: string[] = [];
  const [commitDue, leaderSilent, measure, diskLate, crashed] = [vi.fn(), vi.fn(), vi.fn(), vi.fn(), vi.fn()];
  const disk = { isOverdue: false, tick: vi.fn() };
  const outbox = { disk, sendBeat: (to: string, { type }: Beat | BeatReply) => sent.push(`${type} ${to}`) };
  const node = new NodeHeartbeats({
    name: "a",
    boot: "1",
    clock,
    diskLate,
    crashed,
    link: { measure, extensionMs: () => extensionMs },
    tracer: new Tracer({ node: "a", boot: "1", clock, publish: () => undefined }),
    settings: () => defaultSettings,
    outbox: () => outbox as never,
  });
  node.open();
  const buckets = new Buckets();
  const receive = (sender: string, message: Beat | BeatReply) => node.receive({ sender, boot: "1" } as never, message);
  return {
    ...{ clock, node, sent, disk, commitDue, leaderSilent, measure, diskLate, crashed },
    lead: (members: string, acked = members, ensemble = "demo") =>
      node.lead({ ensemble, commitDue }, "a", factOf(members), acked.split("")),
    answer: (from: string, number: number, rest = {}) =>
      receive(from, {
        type: "beatReply",
        boot: "1",
        number,
        leaseMs: 300,
        equal: new Uint8Array(8).fill(255),
        ...rest,
      }),
    beat: () => receive("b", { type: "beat", number: 1, sums: buckets.sums }),
    follow(ensemble = "demo") {
      const commit = { ensemble, leader: "b", member: "a", ballot: factOf("ab") };
      buckets.toggle(bucketOf(ensemble), textOf(commit));
      node.follow({ ensemble, leaderSilent, commitAt: () => 0, askedAt: () => 0 }, commit);
    },
  };
}

it("beats only to the other members of what it leads", async () => {
  const { clock, node, sent, lead } = opened();
  for (const [change, expected] of [
    [() => lead("abc"), ["beat b", "beat c"]],
    [() => lead("ab"), ["beat b"]],
    [() => node.resign("demo"), []],
  ] as const) {
    change();
    await clock.advance(100);
    expect([sent.splice(0), node.roundTrips().length]).toEqual([expected, expected.length]);
  }
  node.close();
  expect(clock.armed).toBe(0);
});

it("has a lease only from a majority that has acknowledged its fact, and has answered a later beat of this boot", async () => {
  const { clock, node, lead, answer } = opened();
  const grant = (rest = {}) => node.grantOf("demo", { ...factOf("abcde"), ...rest });
  lead("abcde", "bc");
  await clock.advance(150);
  lead("abcde", "bcd");
  for (const peer of "bdex") answer(peer, 1);
  answer("c", 1, { boot: "0" });
  expect(grant()).toBeNull();
  answer("c", 1, { leaseMs: 200 });
  expect([grant(), grant({ views: [...factOf("abcde").views, ["a"]] })]).toMatchObject([
    { sent: { now: 1100 }, leaseMs: 200 },
    null,
  ]);
});

it.each([1, 2, 3, 4, 5, 6])("among %i members, has a lease exactly if more than half have granted it", async (size) => {
  const { clock, node, lead, answer } = opened();
  const members = "abcdef".slice(0, size);
  lead(members);
  await clock.advance(150);
  for (const [at, peer] of members.split("").entries()) {
    if (peer !== "a") answer(peer, 1);
    expect(node.grantOf("demo", factOf(members)) !== null, `${at + 1} grants`).toBe(2 * (at + 1) > size);
  }
});

it("tells its leaders when a node falls silent, answers again, or follows another fact", async () => {
  const { clock, node, lead, answer, commitDue, measure } = opened();
  const after = (ms: number) =>
    clock.advance(ms).then(() => [node.silentNodes().join(), commitDue.mock.calls.length, measure.mock.calls.length]);
  await clock.advance(500);
  lead("ab");
  expect([await after(200), await after(100), await after(100)]).toEqual([
    ["", 0, 0],
    ["b", 1, 1],
    ["b", 1, 1],
  ]);
  answer("b", 6);
  expect(await after(0)).toEqual(["", 2, 2]);
  answer("b", 7, { equal: new Uint8Array(8) });
  expect(await after(200)).toEqual(["", 3, 2]);
});

it("tells many leaders of a lost node in turns", async () => {
  const { clock, node, lead, commitDue } = opened();
  for (let n = 0; n < 22; n += 1) lead("ab", "b", `e${n}`);
  await clock.advance(100);
  for (const name of "bx") node.undelivered(name);
  const toldAfter = (ms: number) => clock.advance(ms).then(() => commitDue.mock.calls.length);
  expect([await toldAfter(0), await toldAfter(100), await toldAfter(500)]).toEqual([16, 20, 22]);
});

it.each([
  [0, 500],
  [150, 600],
])("probes a late leader, and with %i ms for its link gives it up after %i ms", async (extensionMs, ms) => {
  const { clock, node, sent, follow, beat, leaderSilent, measure } = opened(extensionMs);
  follow();
  beat();
  await clock.advance(200);
  expect([sent, node.contactOf("demo"), measure.mock.calls]).toEqual([
    ["beatReply b", "beat b"],
    { at: 1000, promisedUntil: 1300 },
    [],
  ]);
  await clock.advance(ms - 201);
  expect([measure.mock.calls.length > 0, leaderSilent.mock.calls]).toEqual([true, []]);
  await clock.advance(1);
  expect(leaderSilent).toHaveBeenCalledOnce();
});

it.each([
  ["1", 0],
  ["2", 1],
  [null, 1],
])("gives a leader up at once if its node has restarted or is gone (boot: %s)", async (boot, calls) => {
  const { clock, node, follow, beat, leaderSilent } = opened();
  node.seen({ sender: "b", boot: "1" });
  follow();
  beat();
  if (boot === null) node.undelivered("b");
  else node.seen({ sender: "b", boot });
  await clock.advance(100);
  expect(leaderSilent).toHaveBeenCalledTimes(calls);
});

it("knows a leader until its last follower has left", () => {
  const { node, follow } = opened();
  for (const ensemble of "xxy") follow(ensemble);
  expect(["x", "x", "y"].map((ensemble) => (node.unfollow(ensemble), [...node.leadersAt("b")]))).toEqual([
    ["b"],
    ["b"],
    [],
  ]);
  expect(node.contactOf("y")).toBeNull();
});

it("reports an overdue write and an exception in a tick, and promises nothing once it is closed", async () => {
  const { clock, node, sent, beat, disk, diskLate, crashed } = opened();
  diskLate.mockImplementation(() => {
    throw new Error("overdue");
  });
  for (const isOverdue of [false, true]) {
    disk.tick.mockReturnValue(isOverdue);
    await clock.advance(100);
  }
  node.close();
  beat();
  expect([disk.tick.mock.calls.map(([maxTicks]) => maxTicks), crashed.mock.calls, sent]).toEqual([
    [12, 12],
    [[new Error("overdue")]],
    [],
  ]);
});
