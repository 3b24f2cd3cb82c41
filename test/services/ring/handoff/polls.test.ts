/** When a node stops waiting for the others: after a loss of its data, and at the end of a move (RING_DESIGN.md). */
import { describe, expect, it } from "vitest";
import type { Ballot } from "#protocol/consensus/ballot";
import { awaitMove, refill } from "#services/ring/handoff/polls";
import { keyIn, OneNode, progress, type Reaction, viewOf } from "./one-node.ts";

const empty = progress({ hasData: false });
const silent = "undelivered";
const pollsOf = (node: OneNode, name: string) => node.asked.flatMap(({ to, atMs }) => (to === name ? atMs : []));

/** The nodes that `answers` leaves out have data, and have done all their work. The test may change it later. */
async function start(answers: Record<string, Reaction>, view = viewOf()): Promise<OneNode> {
  const node = await OneNode.start();
  node.view = view;
  node.react = (to) => answers[to];
  return node;
}

describe("a refill", () => {
  const run = (node: OneNode, waitsFor: (nodes: readonly string[]) => void = () => undefined) =>
    node.follow(refill(node.ports, 7, waitsFor));

  it("asks each node until it has served this one, and only then marks the store as filled", async () => {
    const answers = { c: progress({ hasServed: false }) };
    const node = await start(answers);
    let missing: readonly string[] = [];
    const refilled = run(node, (nodes) => (missing = nodes));
    await node.clock.advance(3000);
    expect([node.replica.isIncomplete, missing]).toEqual([true, ["c"]]);
    answers.c = progress();
    await node.clock.advance(3000);
    expect("abc".split("").map((name) => pollsOf(node, name))).toEqual([
      [],
      [0],
      [0, 20, 60, 140, 300, 620, 1260, 2260, 3260],
    ]);
    expect([refilled.endedAtMs, node.replica.isIncomplete, node.questions("status")[0]?.token]).toEqual([
      3260,
      false,
      7,
    ]);
  });

  it("of a complete store only has to reach each node", async () => {
    const answers: Record<string, Reaction> = { b: progress({ hasServed: false }), c: silent };
    const node = await start(answers);
    node.replica.markFilled();
    const refilled = run(node);
    await node.clock.advance(10);
    answers["c"] = answers["b"];
    await node.clock.advance(100);
    expect(refilled).toEqual({ endedAtMs: 20 });
  });

  it.each(["between two polls", "during the last poll"])("starts again if the ring changes %s", async (when) => {
    const answers = { c: progress({ hasServed: when === "during the last poll" }) };
    const node = await start(answers);
    const refilled = run(node);
    if (when === "between two polls") await node.clock.advance(10);
    [node.view, answers.c] = [viewOf({ version: 2 }), progress()];
    await node.clock.advance(100);
    expect([pollsOf(node, "b"), refilled.endedAtMs]).toEqual([[0, 20], 20]);
  });

  it.each<[string, Record<string, Reaction>, boolean, boolean]>([
    ["most owners are empty", { b: empty, c: empty }, false, true],
    ["only half of them are empty", { b: empty, c: silent }, false, false],
    ["another node has data", { b: empty, c: empty, e: progress() }, false, false],
    ["this node has data", { b: empty, c: empty, d: empty, e: silent }, true, false],
  ])("with a silent node, if %s", async (_, answers, hasData, ends) => {
    const node = await start({ d: silent, e: empty, ...answers }, viewOf({ nodes: "abcde" }));
    if (hasData) await node.store([keyIn(1)]);
    const refilled = run(node);
    await node.clock.advance(20_000);
    expect([refilled.endedAtMs, node.replica.isIncomplete]).toEqual([ends ? 620 : undefined, !ends]);
  });

  it("does not wait for a silent node because another has got its first data meanwhile", async () => {
    const answers: Record<string, Reaction> = { b: { ...empty, hasServed: false }, c: empty, d: silent };
    const node = await start(answers);
    const refilled = run(node);
    await node.clock.advance(10);
    answers["b"] = progress();
    await node.clock.advance(1000);
    expect(refilled.endedAtMs).toBe(620);
  });

  it.each([
    ["an unused ring", 500, { b: empty, c: empty }, ""],
    ["its removal", 10_000, {}, "d"],
  ])("skips a node for %s after more than %i ms of silence", async (_, limitMs, answers, leaving) => {
    const node = await start({ ...answers, d: silent }, viewOf({ leaving }));
    void node.calls.status("d", node.view);
    await node.clock.advance(limitMs);
    const refilled = run(node);
    await node.clock.advance(100);
    expect(refilled.endedAtMs).toBe(limitMs + 20);
  });
});

describe("a move", () => {
  const moving = (leaving = "") => viewOf({ owners: "abcabcab", former: "abcdabcd", leaving });

  function run(node: OneNode, { isLeader = true, failures = 0 } = {}) {
    const finished: [atMs: number, vsn: Ballot][] = [];
    const finish = async (vsn: Ballot): Promise<void> => {
      const count = finished.push([node.nowMs, vsn]);
      await node.ports.sleeps.sleep(100);
      if (count <= failures) throw new Error("no quorum");
      node.view = viewOf({ version: 2 });
    };
    return { finished, moved: node.follow(awaitMove(node.ports, { isLeader: () => isLeader, finish })) };
  }

  it("is ended by the leader once every node has moved its data, and again after a failure", async () => {
    const answers = { a: progress({ hasMoved: false }) };
    const node = await start(answers, moving());
    const { vsn } = node.view;
    const { finished, moved } = run(node, { failures: 1 });
    await node.clock.advance(600);
    answers.a = progress();
    await node.clock.advance(2000);
    expect(pollsOf(node, "d")).toEqual([0, 20, 60, 140, 300, 550, 800, 1150]);
    expect([finished, moved]).toEqual([
      [
        [800, vsn],
        [1150, vsn],
      ],
      { endedAtMs: 1500 },
    ]);
  });

  it("is only watched by the other nodes", async () => {
    const node = await start({}, moving());
    const { finished, moved } = run(node, { isLeader: false });
    await node.clock.advance(1000);
    expect([finished, node.asked, moved]).toEqual([[], [], {}]);
  });

  it.each<[string, Record<string, Reaction>, string, number | undefined]>([
    ["that stays a member", {}, "", undefined],
    ["that is being removed", {}, "d", 10_050],
    ["of an unused ring", { a: empty, b: empty, c: empty }, "", 550],
    ["that is one of half the former owners", { a: empty, b: empty, c: silent }, "", undefined],
  ])("with a silent node %s", async (_, answers, leaving, finishedAtMs) => {
    const node = await start({ ...answers, d: silent }, moving(leaving));
    const { finished } = run(node);
    await node.clock.advance(11_000);
    expect(finished[0]?.[0]).toBe(finishedAtMs);
  });
});
