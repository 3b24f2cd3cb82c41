/** The rules of docs/operations/PLACEMENT.md, one example each. planner.sim.test.ts checks them on random clusters. */
import { describe, expect, test } from "vitest";
import { planHandovers } from "#protocol/cluster/leader-planner";
import { placementWarnings } from "#protocol/cluster/obstacles";
import { chooseMembers, isShort, planMoves, type PlanEnsemble, type PlanNode } from "#protocol/cluster/planner";
import { applyMoves, ensemble, layoutOf, loadsOf, node, withFree } from "./planner-model.ts";

const abc = ["a", "b", "c"];
const [a, b, c, d, e] = [node("a"), node("b"), node("c"), node("d"), node("e")];
const lost = (one: PlanNode): PlanNode => ({ ...one, condition: "lost" });
const down = (one: PlanNode): PlanNode => ({ ...one, condition: "down" });
const leaving = (one: PlanNode): PlanNode => ({ ...one, isLeaving: true });
const many = (count: number, parts: Partial<PlanEnsemble> = {}): PlanEnsemble[] =>
  Array.from({ length: count }, (_, at) => ensemble(`e${at}`, abc, parts));

function plan(nodes: readonly PlanNode[], ensembles: readonly PlanEnsemble[], options = {}): string[] {
  return planMoves(layoutOf(nodes, ensembles), options).map(
    ({ ensemble: name, add, remove, reason }) => `${name} +${add ?? ""} -${remove ?? ""} ${reason}`,
  );
}

describe("M2", () => {
  test("an ensemble without a leader, or in a change, does not move", () => {
    expect(plan([a, b, lost(c), d], [ensemble("x", abc, { leader: null })])).toEqual([]);
    expect(plan([a, b, lost(c), d], [ensemble("x", abc, { isChanging: true })])).toEqual([]);
  });

  test("the target is ready and stays", () => {
    for (const target of [down(d), leaving(d), node("d", { condition: "unfit" })])
      expect(plan([a, b, lost(c), target, leaving(e)], [ensemble("x", abc)])).toEqual([]);
    expect(plan([a, b, lost(c), node("d", { condition: "ready" })], [ensemble("x", abc)])).toEqual(["x +d -c lost"]);
  });

  test("a leaving node stays if the new view would have no running majority", () => {
    expect(plan([a, leaving(b), down(c)], [ensemble("x", abc)])).toEqual([]);
  });
});

describe("M3", () => {
  test("a node is replaced only when it is lost, and only in placed ensembles", () => {
    const ensembles = [ensemble("x", abc), ensemble("y", abc, { isPlaced: false })];
    expect(plan([a, b, down(c), d], ensembles)).toEqual([]);
    expect(plan([a, b, lost(c), d], ensembles)).toEqual(["x +d -c lost"]);
    expect(plan([a, b, lost(c)], ensembles)).toEqual([]);
  });

  test("nodes that were replaced earlier do not count as down", () => {
    const replaced = ["p", "q", "r", "s", "t"].map((name) => lost(node(name)));
    expect(plan([a, b, lost(c), d, ...replaced], many(1))).toEqual(["e0 +d -c lost"]);
  });

  test("nothing is replaced while half of the nodes are down", () => {
    expect(plan([a, b, lost(c), d, down(e), down(node("f"))], [ensemble("x", abc)])).toEqual([]);
    expect(plan([a, b, lost(c), d, down(e)], [ensemble("x", abc)])).toEqual(["x +d -c lost"]);
  });
});

describe("M4", () => {
  test("missing replicas come first, then zones, then balance", () => {
    const nodes = [a, b, c, d, node("z", { zone: "far" })];
    const reasons = plan(nodes, [...many(8), ensemble("short", ["a", "b"], { replicas: 3 })]).map((line) =>
      line.split(" ").at(-1),
    );
    expect(reasons.filter((reason, at) => reason !== reasons[at - 1])).toEqual(["missing", "zone", "balance"]);
  });

  test("from 3 to 5 nodes, 200 ensembles move 240 replicas", () => {
    const layout = layoutOf([a, b, c, d, e], many(200));
    const moves = planMoves(layout);
    expect(moves).toHaveLength(240);
    expect(loadsOf(applyMoves(layout, moves))).toEqual({ a: 120, b: 120, c: 120, d: 120, e: 120 });
  });

  test("a surplus replica is taken from a node that is down, or else from the fullest zone", () => {
    const four = ensemble("x", [...abc, "d"], { replicas: 3 });
    expect(plan([a, down(b), c, d], [four])).toEqual(["x + -b surplus"]);
    expect(plan([node("a", { zone: "1" }), node("b", { zone: "2" }), c, d], [four])).toEqual(["x + -c surplus"]);
  });

  test("a new ensemble takes other zones and empty nodes, and nodes that are down last", () => {
    const layout = layoutOf([a, b, c, down(d), e, node("z", { zone: "far" })], many(1));
    expect(chooseMembers(layout, 3)).toEqual(["e", "z", "a"]);
    expect(chooseMembers(layout, 6).at(-1)).toBe("d");
  });
});

describe("M5", () => {
  test("leaders move only at a difference of 4, and only to steady members", () => {
    expect(planHandovers(layoutOf([a, b, c], many(3)))).toEqual([]);
    expect(planHandovers(layoutOf([a, b, c], many(4, { isPlaced: false })))).toHaveLength(1);
    const unsteady = abc.map((name) => node(name, { condition: "ready" }));
    expect(planHandovers(layoutOf([...unsteady, d], many(40)))).toEqual([]);
  });

  test("the leader of root stays", () => {
    const alone = many(9).map((one) => ensemble(one.name, ["a"]));
    expect(planHandovers(layoutOf([a, b, c], [...alone, ensemble("root", abc)]))).toEqual([]);
  });
});

describe("M6", () => {
  test("a node that has just come gets nothing for balance, and one that is down loses nothing", () => {
    expect(plan([a, b, c, node("d", { condition: "ready" })], many(20))).toEqual([]);
    expect(plan([a, b, down(c), d], many(20))).toEqual([]);
  });

  test("moves that run at once are of different ensembles", () => {
    const ensembles = ["x", "y", "z"].map((name) => ensemble(name, ["a"], { replicas: 3 }));
    expect(plan([a, b, c], ensembles, { atOnce: 2 })).toEqual(["x +b - missing", "y +c - missing"]);
  });
});

describe("M9", () => {
  test("root is mended first", () => {
    const ensembles = [ensemble("x", ["a"], { replicas: 3 }), ensemble("root", ["a", "b"], { replicas: 3 })];
    expect(plan([a, b, c], ensembles)[0]).toBe("root +c - missing");
  });

  test("a node that keeps a copy from before a recovery gets no replica of that ensemble", () => {
    expect(plan([a, b, c], [ensemble("x", ["a"], { replicas: 3, leftOut: ["b"] })])).toEqual(["x +c - missing"]);
  });
});

describe("a leaving node", () => {
  test("gives up pinned replicas only in a removal", () => {
    const pinned = [ensemble("x", abc, { isPlaced: false })];
    expect(plan([a, b, leaving(c), down(d), e], pinned)).toEqual([]);
    expect(plan([a, b, leaving(c), down(d), e], pinned, { drainsPinned: true })).toEqual(["x +e -c leaving"]);
  });

  test("keeps a running copy while the only free node is down", () => {
    expect(plan([a, b, leaving(c), down(d)], many(1))).toEqual([]);
    expect(plan([a, b, leaving(down(c)), down(d)], many(1))).toEqual(["e0 + -c leaving"]);
    expect(plan([a, b, leaving(c)], many(1))).toEqual(["e0 + -c leaving"]);
  });
});

describe("M10", () => {
  test("repairs share the room of their target, and an uncounted ensemble waits", () => {
    const repairs = (free: number, bytes?: number): number =>
      plan([a, b, lost(c), withFree(d, free)], many(2, { bytes })).length;
    expect([repairs(174, 50), repairs(175, 50), repairs(224, 50), repairs(225, 50), repairs(999)]).toEqual([
      0, 1, 1, 2, 0,
    ]);
  });

  test("a short node gives away its largest replica that fits elsewhere, and no more than it must", () => {
    const ensembles = [10, 40, 500].map((bytes) => ensemble(`x${bytes}`, ["a"], { bytes }));
    expect(plan([withFree(a, 120), withFree(b, 400)], ensembles)).toEqual(["x40 +b -a space"]);
  });
});

test.each<[string, PlanNode[], Partial<PlanEnsemble>, RegExp]>([
  ["nothing in a small cluster", [a, b, c], {}, /^$/],
  ["a lack of nodes", [a, b, lost(c)], {}, /^repair-blocked e0 .*start another node$/],
  ["a lack of room", [a, b, lost(c), withFree(d, 130)], { bytes: 9 }, /^repair-blocked .*disk of d: add disk space/],
  ["an outage", [a, b, lost(c), down(d)], {}, /half of the nodes .* start c, d, or/],
  ["pinned members", [a, b, lost(c), d], { isPlaced: false }, /pinned: call/],
  ["the node that a removal awaits", [a, b, leaving(c), down(d)], {}, /start or remove d/],
  ["a loss that would find no room", [a, b, c, withFree(d, 130)], { bytes: 9 }, /^no-spare-room if a were lost/],
  ["a needless majority in a zone", [a, b, { ...c, zone: "1" }, { ...d, zone: "2" }], {}, /^zone-majority /],
  ["no majority that two zones force", [a, b, { ...c, zone: "1" }, { ...d, zone: "1" }], {}, /^$/],
])("the warnings name %s", (_, nodes, parts, expected) => {
  const warnings = placementWarnings(layoutOf(nodes, many(1, parts)), []);
  expect(warnings.map(({ kind, message }) => `${kind} ${message}`).join("\n")).toMatch(expected);
});

test("a node is short of memory with less than a quarter of it free", () => {
  const nodes = [249, 250].map((freeBytes) => node("a", { memory: { freeBytes, capacityBytes: 1000 } }));
  expect(nodes.map(isShort)).toEqual([true, false]);
});
