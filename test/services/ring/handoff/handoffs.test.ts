/** The ring's background work on one node: when it starts, what it answers, and what it reports (RING_DESIGN.md). */
import { describe, expect, it, vi } from "vitest";
import { InvariantError } from "#common/errors";
import type { RingQuestion, RingVerdict } from "#protocol/ring/ring-transfer";
import { lossMark, markEntry } from "#protocol/ring/vnode-store";
import { Handoffs } from "#services/ring/handoff/handoffs";
import { Tracer } from "#services/runtime/tracer";
import type { DiskSpace } from "#services/storage/space/disk-space";
import { entryOf, keyIn, keysIn, OneNode, progress, viewOf } from "./one-node.ts";

const syncMs = 5000;
const refused = { kind: "refused" };
const [foreign, owned] = [keyIn(0), keyIn(3)];
const storeOwned: RingQuestion = { kind: "store", entries: [entryOf(owned)] };

/** The work of a node whose store is open, but not loaded. Each random number is 10. */
async function create({ view = viewOf(), hasRoom = true } = {}) {
  const node = await OneNode.start({ ringSyncMs: syncMs }, "bcde");
  const { clock, replica } = node;
  node.view = view;
  const seen = { sent: 0, finishes: 0, answers: [] as RingVerdict[] };
  const tracer = new Tracer({ node: "a", boot: "boot", clock, publish: () => undefined });
  const handoffs = new Handoffs({
    ...{ self: "a", clock, replica, tracer, random: { below: () => 10 }, settings: () => node.ports.settings() },
    space: { admit: () => hasRoom } as unknown as DiskSpace,
    moveEnd: { isLeader: () => true, finish: async () => void (seen.finishes += 1) },
    view: () => node.view,
    load: () => (node.isBusy ? 200 : 0),
    countSent: (entries) => void (seen.sent += entries),
    send: (to, message) => (message.type === "ringAsk" ? node.send(to, message) : void seen.answers.push(message.body)),
  });
  node.calls = handoffs.calls;
  const change = (to = node.view): Promise<void> => {
    node.view = to;
    handoffs.viewChanged();
    return clock.advance(0);
  };
  /** @returns the answers since the last call. */
  const ask = async (body: RingQuestion, { from = "b", ring = node.view.checksum } = {}) => {
    handoffs.receive(from, { type: "ringAsk", req: 1, ring, body });
    await clock.settle();
    return seen.answers.splice(0);
  };
  const status = async (options: Parameters<typeof ask>[1] = {}, token = 0) =>
    (await ask({ kind: "status", token }, options))[0];
  /** The nodes with which this one has compared sums since the last call. */
  const compared = (): string =>
    node.asked
      .splice(0)
      .flatMap(({ to, ask: { body } }) => (body.kind === "compare" ? to : []))
      .sort()
      .join("");
  return { node, clock, replica, tracer, handoffs, seen, change, ask, status, compared };
}

async function start(options: Parameters<typeof create>[0] = {}) {
  const run = await create(options);
  await run.change();
  return run;
}

describe("the work starts", () => {
  it.each([
    ["in a ring with owners", {}, "settled"],
    ["not in a ring without owners", { view: viewOf({ owners: " ".repeat(8) }) }, "disabled"],
  ])("%s", async (_, options, state) => {
    const { handoffs, node } = await start(options);
    expect([handoffs.status().state, handoffs.problem(), node.failures]).toEqual([state, null, []]);
    expect(node.asked.map(({ to }) => to).join("")).toBe(state === "settled" ? "bcd" : "");
  });

  it("once, and not on a closed store", async () => {
    const { replica, change } = await create();
    const startHashing = vi.spyOn(replica, "startHashing");
    await change();
    await change();
    expect(startHashing).toHaveBeenCalledOnce();
    const closed = await create();
    closed.replica.close();
    await closed.change();
    expect(closed.replica.isHashed).toBe(false);
  });

  it("by loading and refilling, and says so meanwhile", async () => {
    const { node, clock, replica, handoffs, change, ask, status } = await create();
    const report = () => [handoffs.status().state, handoffs.problem()?.message, handoffs.isIncomplete];
    node.react = (to) => (to === "b" ? undefined : progress({ hasServed: false }));
    const resume = node.stallDisk();
    replica.write(lossMark.partition, lossMark.key, markEntry);
    await change();
    await change();
    expect(report()).toEqual(["loading", "a still reads its part of the ring", true]);
    expect([await ask(storeOwned), await status()]).toEqual([
      [refused],
      progress({ hasServed: false, hasMoved: false }),
    ]);
    await resume();
    expect(report()).toEqual(["refilling", "a still copies the ring's data from c, d", true]);
    expect(await status()).toEqual(progress({ hasData: false, hasMoved: false }));
    expect(node.questions("status")[0]?.token).toBe(11);
    node.react = () => undefined;
    await clock.advance(100);
    expect([report(), await status()]).toEqual([["settled", undefined, false], progress({ hasData: false })]);
  });

  it.each([
    ["bcdbcdbc", "moving"],
    ["abcabcab", "refilling"],
  ])("on an empty node during a move from %s as %s", async (former, state) => {
    const { node, handoffs, change } = await create({ view: viewOf({ former }) });
    node.react = () => progress({ hasServed: false, hasMoved: false });
    await change();
    expect([handoffs.status().state, handoffs.isIncomplete]).toEqual([state, state === "refilling"]);
  });

  it("with the reaper", async () => {
    const { node, clock } = await start();
    await node.store([owned], { bytes: null });
    await clock.advance(3_610_000);
    expect(node.held([owned])).toEqual([]);
  });

  it("and fails the store if it cannot load it", async () => {
    const { node, replica, change } = await create();
    const error = new Error("unreadable");
    vi.spyOn(replica, "startHashing").mockRejectedValue(error);
    await change();
    expect(node.failures).toEqual([error]);
  });
});

describe("a receiver", () => {
  it.each(["store", "offer"])("answers the question %s only after the fsync of what it has", async (kind) => {
    const { node, seen, ask } = await start();
    const resume = node.stallDisk();
    if (kind === "offer") await node.store([owned]);
    expect(await ask(kind === "store" ? storeOwned : { kind: "offer", versions: [entryOf(owned)] })).toEqual([]);
    await resume();
    expect(seen.answers).toEqual([{ kind: "done", indexes: kind === "store" ? [0] : [] }]);
  });

  it("refuses if the fsync does not come", async () => {
    const { node, replica, seen, ask } = await start();
    node.stallDisk();
    await ask(storeOwned);
    replica.close();
    expect(seen.answers).toEqual([refused]);
  });

  it.each([
    ["from another ring", { ring: 1 }, true],
    ["from a removed node", { from: "e" }, true],
    ["with a full disk", {}, false],
  ])("refuses data %s", async (_, sender, hasRoom) => {
    const { node, ask, status } = await start({ hasRoom });
    expect([await ask(storeOwned, sender), node.held([owned])]).toEqual([[refused], []]);
    expect(await status(sender)).toMatchObject({ hasData: hasRoom, hasServed: !hasRoom, hasMoved: !hasRoom });
  });

  it("refuses, and fails its store, if a write throws", async () => {
    const { node, replica, ask } = await start();
    const error = new Error("broken");
    vi.spyOn(replica, "merge").mockImplementation(() => {
      throw error;
    });
    expect([await ask(storeOwned), node.failures]).toEqual([[refused], [error]]);
  });
});

describe("a sender", () => {
  it("deletes a foreign copy only when the last owner has it, and reports its progress", async () => {
    const { node, clock, handoffs, seen, compared } = await start();
    await node.store([foreign, owned]);
    await node.store([keyIn(7)], { bytes: null });
    node.react = (to, { kind }) => (to === "d" && kind === "store" ? "lost" : undefined);
    await clock.advance(2 * syncMs);
    const transfers = [{ to: "d", state: "sending", total: 1, checked: 0 }];
    expect(handoffs.status()).toEqual({ state: "settled", keys: 2, tombstones: 1, toHandOff: 1, transfers });
    expect([compared(), seen.sent]).toEqual(["bcd", 6]);
    node.react = () => undefined;
    await clock.advance(syncMs);
    expect(handoffs.status()).toEqual({ state: "settled", keys: 1, tombstones: 1, toHandOff: 0, transfers: [] });
    expect("abcd".split("").map((name) => node.held([foreign], name).length)).toEqual([0, 1, 1, 1]);
  });

  it("tries again after a refusal, and counts nothing as acknowledged until then", async () => {
    const { node, clock, handoffs } = await start();
    await node.store([foreign]);
    node.react = (to) => (to === "d" ? { kind: "refused" } : undefined);
    await clock.advance(syncMs);
    expect([handoffs.status().transfers[0]?.state, node.held([foreign])]).toEqual(["backOff", [foreign]]);
    node.react = () => undefined;
    await clock.advance(100);
    expect([node.held([foreign]), node.held([foreign], "d")]).toEqual([[], [foreign]]);
  });

  it("keeps a write that arrives during a pass for the next one", async () => {
    const { node, clock, replica } = await start();
    await node.store([foreign]);
    node.react = (to, { kind }) =>
      void (to === "d" && kind === "store" && replica.merge(foreign, entryOf(foreign, { ms: 2 })));
    await clock.advance(syncMs);
    expect(node.held([foreign])).toEqual([foreign]);
    await clock.advance(syncMs);
    expect("abcd".split("").map((name) => node.replicaOf(name).entry(foreign)?.stamp.ms)).toEqual([undefined, 2, 2, 2]);
  });

  it("is releasing until the deletion is durable", async () => {
    const { node, clock, handoffs } = await start();
    await node.store([foreign]);
    const resume = node.stallDisk();
    await clock.advance(syncMs);
    expect(handoffs.status().transfers.map(({ state }) => state)).toContain("releasing");
    await resume();
    expect(handoffs.status().transfers).toEqual([]);
  });

  it("compares only with the owners of what has changed, also when the cluster's state changes", async () => {
    const { node, clock, handoffs, change, compared } = await start();
    await node.store([owned]);
    handoffs.viewChanged();
    expect(handoffs.status().transfers.map(({ to }) => to)).toEqual(["b", "c"]);
    await change();
    expect(compared()).toBe("bc");
    await clock.advance(syncMs);
    expect(compared()).toBe("");
  });

  it("starts a complete handoff for each new token of a node, and says when it has ended", async () => {
    const { node, clock, status, compared } = await start();
    await node.store([owned]);
    await clock.advance(syncMs);
    compared();
    expect(await status({}, 5)).toEqual(progress({ hasServed: false, hasMoved: false }));
    await clock.advance(0);
    expect([await status({}, 5), await status(), await status({}, 5)]).toEqual(Array(3).fill(progress()));
    expect([await status({ from: "a" }), compared()]).toEqual([progress(), "b"]);
    expect(await status({}, 6)).toMatchObject({ hasServed: false });
  });

  it("drops the result of a pass that a new token has outdated", async () => {
    const { node, clock, handoffs, status } = await start();
    await node.store([owned], {}, "ab");
    node.react = (to) => (to === "b" ? "lost" : undefined);
    await clock.advance(syncMs);
    const outdated = node.asked.findLast(({ to }) => to === "b")?.ask.req ?? 0;
    await status({}, 5);
    handoffs.calls.receive("b", { type: "ringAnswer", req: outdated, body: { kind: "done", indexes: [] } });
    await clock.advance(0);
    expect(await status({}, 5)).toMatchObject({ hasServed: false });
  });

  it("under load pauses after each batch", async () => {
    const { node, clock } = await start();
    await node.store(keysIn(0, 40), { n: 1, bytes: null });
    node.isBusy = true;
    await clock.advance(syncMs + 1000);
    const [first = 0, second = 0] = node.questions("store").map(({ atMs }) => atMs);
    expect(Math.round(second - first)).toBe(32 * 4);
  });

  it("fails the store on a broken invariant, instead of trying again", async () => {
    const { node, clock, replica } = await start();
    await node.store([owned]);
    const error = new InvariantError("broken");
    vi.spyOn(replica, "page").mockRejectedValue(error);
    await clock.advance(syncMs);
    expect(node.failures).toEqual([error]);
  });
});

describe("a new ring", () => {
  it("voids all acknowledgements, so a copy stays until its new owners have it", async () => {
    const { node, clock, change, status } = await start();
    await node.store([owned]);
    await clock.advance(syncMs);
    node.react = (to) => (to === "d" ? "lost" : undefined);
    await change(viewOf({ owners: "bcdbcdbc", version: 2 }));
    expect([node.held([owned]), await status()]).toEqual([[owned], progress({ hasMoved: false })]);
    node.react = () => undefined;
    await clock.advance(500);
    expect([node.held([owned]), node.held([owned], "d"), await status()]).toEqual([
      [],
      [owned],
      progress({ hasData: false }),
    ]);
  });

  it("starts no actor on an empty node", async () => {
    const { tracer, change } = await create();
    const follow = vi.spyOn(tracer, "follow");
    await change();
    await change(viewOf({ version: 2 }));
    expect(follow).not.toHaveBeenCalled();
  });

  it("under load is compared after a random pause, and so is the end of its move", async () => {
    const { node, clock, change } = await start();
    await node.store([owned]);
    node.isBusy = true;
    const firstComparison = async (view: typeof node.view): Promise<number> => {
      const beganMs = node.nowMs;
      node.asked.length = 0;
      await change(view);
      await clock.advance(2000);
      return (node.questions("compare")[0]?.atMs ?? 0) - beganMs;
    };
    // A unit of cost takes 4 ms, and a comparison costs 8.
    expect(await firstComparison(viewOf({ former: "bcdbcdbc", version: 2 }))).toBe(4 * (250 + 10 + 8));
    expect(await firstComparison(viewOf({ version: 2 }))).toBe(4 * (10 + 8));
  });

  it("keeps the former owner's copies until the move has ended, which one loop awaits", async () => {
    const { node, clock, handoffs, seen, change } = await start();
    await node.store([owned]);
    for (const version of [2, 3]) {
      seen.finishes = 0;
      await change(viewOf({ owners: "bcdbcdbc", former: "abcdabcd", version }));
      await change();
      expect([handoffs.status().state, seen.finishes, node.held([owned]).length]).toEqual([
        "moving",
        1,
        version === 2 ? 1 : 0,
      ]);
      await change(viewOf({ owners: "bcdbcdbc", version }));
      expect([handoffs.status().state, node.held([owned])]).toEqual(["settled", []]);
      await clock.advance(100);
    }
  });

  it("passes on what has arrived here only when the move has ended", async () => {
    const { node, change, compared } = await start({ view: viewOf({ former: "bcdbcdbc" }) });
    await node.store([owned]);
    await change();
    expect(compared()).toBe("");
    await change(viewOf());
    expect([compared(), node.held([owned], "b")]).toEqual(["bc", [owned]]);
  });

  it("stops the handoff to a removed node, and starts from nothing if that node returns", async () => {
    const { node, clock, handoffs, change, status, compared } = await start();
    await node.store([owned], { n: 4 });
    node.react = (to) => (to === "d" ? { kind: "refused" } : undefined);
    await status({ from: "d" }, 5);
    await clock.advance(0);
    await change(viewOf({ owners: "abcabcab", nodes: "abc", version: 2 }));
    await status({ from: "d" }, 5);
    compared();
    await clock.advance(syncMs);
    expect([compared(), handoffs.status().transfers]).toEqual(["", []]);
    node.react = () => undefined;
    await change(viewOf({ version: 3 }));
    expect(node.held([owned], "d")).toEqual([owned]);
    expect(await status({ from: "d" }, 5)).toMatchObject({ hasServed: false });
  });
});

it("a stop leaves no timer, no transfer and no traced actor", async () => {
  const { node, clock, tracer, handoffs } = await start();
  const unfollow = vi.fn();
  vi.spyOn(tracer, "follow").mockReturnValue(unfollow);
  await node.store([owned]);
  node.react = (to) => (to === "b" ? "lost" : { kind: "refused" });
  await clock.advance(syncMs);
  handoffs.stop();
  await clock.settle();
  expect([clock.armed, handoffs.status().transfers, unfollow.mock.calls.length]).toEqual([0, [], 2]);
});
