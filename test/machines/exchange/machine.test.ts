/** The exchange chart. Source: riak_ensemble "Exchange state"; PROTOCOL R16, R20, R21, P21; docs/internals/decisions/0015. */
import { describe, expect, it } from "vitest";
import type { LeafEntry } from "#protocol/consensus/object";
import { treeHeight } from "#protocol/consensus/tree";
import { inner, leaf, make, object } from "./exchange-harness.ts";

describe("a new leader", () => {
  it("reads a quorum of trusted members of its epoch, itself counted (R16)", () => {
    const x = make();
    expect(x.last()).toEqual({ req: 11, to: ["b", "c"], ask: { type: "exchange", epoch: 5, sync: true, joined: [] } });
    x.ready("c");
    expect(x.state()).toBe("verifying");
    x.verified();
    expect(x.last()).toMatchObject({ to: ["c"], ask: { type: "tree", level: 0, indices: [0] } });
  });

  it("needs more of them in a larger view, and fails when too many refuse (R21)", () => {
    const five = make({ views: [["a", "b", "c", "d", "e"]] });
    five.ready("b");
    expect(five.state()).toBe("asking");
    five.ready("d");
    expect(five.context().peers).toEqual(["b", "d"]);
    const refused = make();
    refused.refuse("b");
    expect(refused.state()).toBe("asking");
    refused.refuse("c");
    expect(refused.state()).toBe("failed");
    expect(refused.reason()).toBe("no quorum of trusted members answered");
  });

  it("does not count members of another epoch (R20)", () => {
    const x = make();
    x.ready("b", 4);
    expect(x.state()).toBe("asking");
    x.ready("c", 6);
    expect(x.state()).toBe("failed");
  });

  it("that is no member of the old view reads a quorum of others", () => {
    const x = make({ views: [["b", "c", "d"]] });
    x.ready("b");
    expect(x.state()).toBe("asking");
    x.ready("d");
    expect(x.state()).toBe("verifying");
  });

  it("gives up when nobody answers in time", async () => {
    const x = make();
    await x.clock.advance(1000);
    expect(x.state()).toBe("failed");
  });

  it("of an ensemble of one has everything, once its tree verifies", () => {
    const x = make({ views: [["a"]] });
    expect(x.state()).toBe("verifying");
    x.verified();
    expect(x.state()).toBe("complete");
  });
});

describe("a follower", () => {
  const copy = (trusted: boolean) => make({ sync: false, views: [["c"]], trusted });
  const old = leaf("old", 2);
  const late: LeafEntry = { ...leaf("late"), ballot: { epoch: 5, seq: 1 } };

  it("copies its leader alone, and fails while that does not serve", () => {
    const x = copy(false);
    expect(x.last().to).toEqual(["c"]);
    x.ready("c");
    expect(x.context().peers).toEqual(["c"]);
    const early = copy(false);
    early.reply("c", { kind: "nack", reason: "state" });
    expect(early.reason()).toBe("the leader does not serve yet");
  });

  it("that is not trusted deletes older entries that the leader does not have (P21)", () => {
    const x = copy(false);
    x.ready("c");
    x.verified();
    x.descend("c");
    x.segments("c", [{}], [{ entries: [late, old] }]);
    expect(x.state()).toBe("deleting");
    expect(x.deleted).toEqual([{ surplus: [{ key: "old", ballot: old.ballot }] }]);
    x.actor.send({ type: "surplusDeleted" });
    expect(x.state()).toBe("complete");
    expect(x.context().deleted).toBe(1);
  });

  it("deletes many such entries in batches, and does not collect them all", () => {
    const x = make({ sync: false, trusted: false, views: [["c"]], damaged: [0] });
    x.ready("c");
    x.verified();
    x.segments("c", [{}], [{ entries: [old, { ...old, key: "other" }] }]);
    expect(x.state()).toBe("deleting");
    x.actor.send({ type: "surplusDeleted" });
    x.descend("c");
    x.segments("c", [{}], [{ entries: [{ ...old, key: "last" }] }]);
    x.actor.send({ type: "surplusDeleted" });
    expect([x.state(), x.deleted.map(({ surplus }) => surplus.length), x.context().deleted]).toEqual([
      "complete",
      [2, 1],
      3,
    ]);
  });

  it("that is trusted deletes nothing", () => {
    const x = copy(true);
    x.ready("c");
    x.verified();
    x.descend("c");
    x.segments("c", [{}], [{ entries: [old] }]);
    expect([x.state(), x.deleted]).toEqual(["complete", []]);
  });

  it("compares the segments of damaged objects first, although their hashes are equal", () => {
    const x = make({ sync: false, views: [["c"]], damaged: [7] });
    x.ready("c");
    x.verified();
    expect(x.last().ask).toMatchObject({ type: "tree", level: treeHeight, indices: [7] });
    x.segments("c", [{ index: 7, entries: [old] }], [{ index: 7 }]);
    expect(x.last().ask).toMatchObject({ type: "fetch", keys: ["old"] });
  });
});

describe("what it compares", () => {
  it("its own inner pages must verify: or else it ends corrupted", () => {
    const x = make();
    x.ready("b");
    x.actor.send({ type: "corrupted", reason: "page 3 of level 2" });
    expect(x.state()).toBe("corrupted");
    expect(x.reason()).toBe("page 3 of level 2");
  });

  it("equal tops end it after one question to each peer", () => {
    const x = make({ views: [["a", "b", "c", "d", "e"]] });
    x.ready("b");
    x.ready("c");
    x.verified();
    for (const from of ["b", "c"]) {
      expect(x.last().to).toEqual([from]);
      x.pages(from, inner(1));
      x.ownPages(inner(1));
    }
    expect(x.state()).toBe("complete");
    expect(x.context()).toMatchObject({ pulled: 0, answers: 2 });
  });

  it("differing pages are followed down to the segments, a batch at a time; what is newer there is pulled (R16)", () => {
    const x = make();
    x.ready("b");
    x.verified();
    x.pages("b", inner(1));
    x.ownPages(inner(2));
    expect(x.last().ask).toMatchObject({ type: "tree", level: 1, indices: [0, 1] });
    x.pages("b", inner(1), inner(5));
    x.ownPages(inner(1), inner(6));
    // Page 0 is the same in both: only what is below page 1.
    expect(x.last().ask).toMatchObject({ level: 2, indices: [16, 17] });
    x.actor.stop();

    const y = make();
    y.ready("b");
    y.verified();
    y.descend("b");
    expect(y.last().ask).toMatchObject({ level: treeHeight, indices: [0] });
    y.segments(
      "b",
      [{ entries: [leaf("newer", 9), leaf("older", 1), leaf("same", 4), leaf("there")] }],
      [{ entries: [leaf("here"), leaf("newer", 3), leaf("older", 2), leaf("same", 4)] }],
    );
    expect(y.last().ask).toMatchObject({ type: "fetch", keys: ["newer", "there"] });
    y.objects("b", [object("newer")]);
    expect(y.stored).toEqual([[object("newer")]]);
    y.hold("newer");
    // As much as fitted was sent: it ends only when every newer leaf has its object.
    expect(y.last().ask).toMatchObject({ type: "fetch", keys: ["there"] });
    y.objects("b", [object("there")]);
    y.hold("there");
    expect(y.state()).toBe("complete");
    expect(y.context().pulled).toBe(2);
  });

  it("a shorter answer is for the first pages; the rest is asked for again", () => {
    const x = make();
    x.ready("b");
    x.verified();
    x.pages("b", inner(1));
    x.ownPages(inner(2));
    x.pages("b", inner(1));
    x.ownPages(inner(1), inner(1));
    expect(x.last().ask).toMatchObject({ level: 1, indices: [1] });
  });
});

describe("how it fails", () => {
  const wanting = (x: ReturnType<typeof make>) => {
    x.descend("b");
    x.segments("b", [{ entries: [leaf("k")] }]);
  };

  it.each<[string, (x: ReturnType<typeof make>) => void, RegExp]>([
    ["the peer refuses a page", (x) => x.reply("b", { kind: "nack", reason: "epoch" }), /b refused: epoch/],
    ["pages of another level come", (x) => x.reply("b", { kind: "segments", pages: [] }), /b refused/],
    ["no page comes", (x) => x.pages("b"), /b refused/],
    ["more pages come than were asked for", (x) => x.pages("b", inner(1), inner(1)), /b refused/],
    [
      "the peer refuses objects",
      (x) => (wanting(x), x.reply("b", { kind: "nack", reason: "state" })),
      /b refused: state/,
    ],
    ["an object is missing", (x) => (wanting(x), x.objects("b", [], ["k"])), /lost an object/],
    ["no object comes", (x) => (wanting(x), x.objects("b", [])), /lost an object/],
    ["the peer has lost its trust (R21)", (x) => x.refuse("b"), /b refused: untrusted/],
    ["the host says so", (x) => x.actor.send({ type: "failed", reason: "hash" }), /hash/],
  ])("when %s", (_, play, reason) => {
    const x = make();
    x.ready("b");
    x.verified();
    play(x);
    expect(x.state()).toBe("failed");
    expect(x.reason()).toMatch(reason);
  });

  it.each<[string, (x: ReturnType<typeof make>) => void]>([
    ["its own tree is being verified", () => undefined],
    ["pages are awaited", (x) => x.verified()],
    ["its own pages are read", (x) => (x.verified(), x.pages("b", inner(1)))],
    ["objects are awaited", (x) => (x.verified(), wanting(x))],
    ["objects are stored", (x) => (x.verified(), wanting(x), x.objects("b", [object("k")]))],
  ])("without progress while %s, and not while there is some", async (_, play) => {
    const x = make();
    x.ready("b");
    play(x);
    await x.clock.advance(999);
    expect(x.actor.getSnapshot().status).toBe("active");
    await x.clock.advance(1);
    expect(x.state()).toBe("failed");
    expect(x.reason()).toBe("no answer in time");
  });

  it("heeds neither an earlier request's answer, nor another peer's, nor a second copy", () => {
    const x = make();
    x.ready("b");
    x.verified();
    x.pages("c", inner(1));
    x.reply("b", { kind: "pages", pages: [inner(1)] }, 10);
    expect(x.read).toEqual([]);
    x.pages("b", inner(1));
    x.pages("b", inner(1));
    expect(x.read).toHaveLength(1);
  });
});

it("an exchange counts each answer and its bytes once", () => {
  const x = make();
  x.ready("b");
  x.verified();
  x.descend("b");
  x.segments("b", [{ entries: [leaf("key")] }]);
  expect(x.context()).toMatchObject({ answers: treeHeight + 1, bytes: 18 * treeHeight + 57 });
});
