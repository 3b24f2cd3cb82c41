/** The planner on random clusters of up to 50 nodes, 5 zones and 5,000 ensembles: docs/operations/PLACEMENT.md. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { leaderGap, planHandovers } from "#protocol/cluster/leader-planner";
import { maxMoves } from "#protocol/cluster/placement";
import { type Layout, type NodeCondition, planMoves, type PlanNode } from "#protocol/cluster/planner";
import { streamOf } from "#simulation/random";
import { sized } from "#test/support/short-run";
import { applyMoves, ensemble, isUp, layoutOf, loadsOf, node, withFree } from "./planner-model.ts";

interface Shape {
  readonly seed: number;
  readonly nodes: number;
  readonly zones: number;
  readonly ensembles: number;
}

const shapes = (most: number): fc.Arbitrary<Shape> =>
  fc.record({
    seed: fc.nat(),
    nodes: fc.integer({ min: 1, max: 50 }),
    zones: fc.integer({ min: 1, max: 5 }),
    ensembles: fc.oneof(fc.integer({ min: 1, max: 50 }), fc.integer({ min: 1, max: most })),
  });
const largest: Shape = { seed: 1, nodes: 50, zones: 5, ensembles: 5000 };
const runs = { numRuns: sized(40, 1000), seed: 52 };
const conditions: readonly NodeCondition[] = ["steady", "steady", "steady", "ready", "unfit", "down", "lost"];

/** Members are drawn from the first nodes, so that the layout is far from balanced. */
function draw(shape: Shape, hasFaults: boolean): Layout {
  const random = streamOf(shape.seed, "layout");
  const nodes = Array.from({ length: shape.nodes }, (_, at) =>
    node(`n${at}`, {
      zone: `z${random.below(shape.zones)}`,
      ...(hasFaults && { condition: random.pick(conditions), isLeaving: random.chance(0.1) }),
    }),
  );
  const used = nodes.slice(0, 1 + random.below(nodes.length)).map(({ name }) => name);
  const ensembles = Array.from({ length: shape.ensembles }, (_, at) => {
    const replicas = random.pick([1, 2, 3, 3, 3, 3, 5, 5, 7]);
    const members = random.shuffle(used).slice(0, random.chance(0.8) ? replicas : 1 + random.below(7));
    const faults = {
      complete: members.filter(() => random.chance(0.95)),
      isChanging: random.chance(0.03),
      leftOut: random.chance(0.05) ? [random.pick(nodes).name] : [],
    };
    return ensemble(`e${at}`, members, { replicas, isPlaced: random.chance(0.9), ...(hasFaults && faults) });
  });
  return layoutOf(nodes, ensembles);
}

const settled = (layout: Layout): Layout => applyMoves(layout, planMoves(layout));

/** Returns the violations of M4 in a cluster whose nodes are all steady. */
function faultsOfM4(layout: Layout): string[] {
  const zones = [...new Set(layout.nodes.map(({ zone }) => zone))].map((zone) =>
    layout.nodes.filter((one) => one.zone === zone).map(({ name }) => name),
  );
  const faults: string[] = [];
  for (const { name, members, replicas, isPlaced } of layout.ensembles) {
    if (!isPlaced) continue;
    if (members.length !== Math.min(replicas, layout.nodes.length)) faults.push(`${name} has ${members.length}`);
    const counts = zones.map((names) => names.filter((one) => members.includes(one)).length);
    const withRoom = counts.filter((count, at) => count < (zones[at]?.length ?? 0));
    if (Math.max(...counts) - Math.min(...withRoom) > 1) faults.push(`${name} is spread as ${counts.join()}`);
  }
  const loads = loadsOf(layout);
  for (const counts of zones.map((names) => names.map((name) => loads[name] ?? 0)))
    if (Math.max(...counts) - Math.min(...counts) > 1) faults.push(`a zone has the loads ${counts.join()}`);
  return faults;
}

test("M2, M3 and M6: under any faults each move is safe, and the plan of the result is empty", () => {
  let checked = 0;
  const holds = (shape: Shape): void => {
    const layout = draw(shape, true);
    const nodes = new Map(layout.nodes.map((one) => [one.name, one]));
    const holders = new Set(layout.ensembles.flatMap(({ members, isPlaced }) => (isPlaced ? members : [])));
    const missed = layout.nodes.filter(
      ({ name, condition, isLeaving }) =>
        !isLeaving && (condition === "down" || (condition === "lost" && holders.has(name))),
    );
    const isHalfDown = missed.length >= layout.nodes.filter(isUp).length;
    const after = applyMoves(layout, planMoves(layout), (move, before, next) => {
      const [target, source] = [nodes.get(move.add ?? ""), nodes.get(move.remove ?? "")];
      const isAsked = source?.isLeaving === true || before.members.length > before.replicas;
      const rules = {
        leader: before.leader !== null && !before.isChanging && before.isPlaced,
        majorities: [before, next].every(({ complete, members }) => 2 * complete.length > members.length),
        target: target === undefined || (["steady", "ready"].includes(target.condition) && !target.isLeaving),
        free: ![...before.members, ...before.leftOut].includes(move.add ?? ""),
        copies: isAsked || next.complete.length >= before.complete.length,
        waits: isAsked || source === undefined || isUp(source) || (source.condition === "lost" && !isHalfDown),
      };
      checked += 1;
      if (Object.values(rules).includes(false)) expect.fail(JSON.stringify({ rules, move, before }));
    });
    expect(planMoves(after)).toEqual([]);
  };
  fc.assert(fc.property(shapes(5000), holds), { ...runs, examples: [[largest]] });
  expect(checked).toBeGreaterThan(1000);
});

test("M4 and M5: with all nodes up, the plan ends whole, spread and balanced", () => {
  const holds = (shape: Shape): void => {
    const after = settled(draw(shape, false));
    expect(faultsOfM4(after)).toEqual([]);
    const leaders = new Map(after.ensembles.map(({ name, leader }) => [name, leader ?? ""]));
    const counts = new Map<string, number>();
    const add = (name: string, by: number): number => counts.set(name, (counts.get(name) ?? 0) + by).get(name) ?? 0;
    for (const leader of leaders.values()) add(leader, 1);
    for (const { ensemble: name, from, to } of planHandovers(after)) {
      if (leaders.get(name) !== from || add(from, -1) + 1 - (add(to, 1) - 1) < leaderGap) expect.fail(`${name} moved`);
      leaders.set(name, to);
    }
    const isUneven = ({ name, members }: Layout["ensembles"][number]): boolean =>
      members.some((member) => add(leaders.get(name) ?? "", 0) - add(member, 0) >= leaderGap);
    expect(after.ensembles.filter(isUneven)).toEqual([]);
  };
  fc.assert(fc.property(shapes(5000), holds), { ...runs, examples: [[largest]] });
});

/** Plans a few moves at a time, as the leader of the root ensemble does. */
function inRounds(start: Layout): { readonly after: Layout; readonly moves: number } {
  for (let [after, moves] = [start, 0]; ;) {
    const round = planMoves(after, { atOnce: maxMoves });
    if (round.length === 0) return { after, moves };
    [after, moves] = [applyMoves(after, round), moves + round.length];
  }
}

function atOnce(start: Layout): { readonly after: Layout; readonly moves: number } {
  const moves = planMoves(start);
  return { after: applyMoves(start, moves), moves: moves.length };
}

test.each([
  ["in one plan", atOnce, 5000],
  ["in rounds", inRounds, 400],
])("a join moves at most 1.2 times the replicas that the new node has to get, %s", (_, carryOut, most) => {
  const holds = (shape: Shape, zone: number): void => {
    const before = settled(draw({ ...shape, nodes: Math.min(shape.nodes, 49) }, false));
    const joined: PlanNode = node("new", { zone: `z${zone}` });
    const { after, moves } = carryOut({ ...before, nodes: [...before.nodes, joined] });
    expect(faultsOfM4(after)).toEqual([]);
    // The first node of a zone forces moves. With few ensembles, even the best choice of them can unbalance a zone.
    const isForced = before.nodes.every((one) => one.zone !== joined.zone) && shape.ensembles < 2 * shape.nodes;
    if (!isForced) expect(moves).toBeLessThanOrEqual(1.2 * (loadsOf(after)["new"] ?? 0));
  };
  fc.assert(fc.property(shapes(most), fc.nat(4), holds), { ...runs, examples: [[{ ...largest, ensembles: most }, 0]] });
});

function withSizes(layout: Layout, seed: number): Layout {
  const random = streamOf(seed, "sizes");
  return {
    nodes: layout.nodes.map((one) => withFree(one, 80 + random.below(random.pick([100, 300, 1900])))),
    ensembles: layout.ensembles.map((one) => ({ ...one, bytes: random.below(random.pick([2, 30, 300])) })),
  };
}

test("M6 and M10: with unequal disks and ensembles, no move fills a node, and no plan moves a replica back", () => {
  const reasons = new Set<string>();
  const holds = (shape: Shape, hasFaults: boolean): void => {
    let layout = withSizes(draw(shape, hasFaults), shape.seed);
    const left = new Set<string>();
    for (const { ensemble: name, add, remove } of planMoves(layout)) {
      if (add !== null && left.has(`${name} ${add}`)) expect.fail(`${name} returns to ${add}`);
      left.add(`${name} ${remove}`);
    }
    const seen = new Set<string>();
    for (
      let round = planMoves(layout, { atOnce: maxMoves });
      round.length > 0;
      round = planMoves(layout, { atOnce: maxMoves })
    ) {
      // All copies of a round exist before the first old one is deleted.
      const { nodes } = applyMoves(
        layout,
        round.map((move) => ({ ...move, remove: null })),
      );
      const targets = nodes.filter(({ name }) => round.some(({ add }) => add === name));
      expect(targets.filter(({ disk }) => (disk?.freeBytes ?? 0) < 125)).toEqual([]);
      for (const { reason } of round) reasons.add(reason);
      layout = applyMoves(layout, round);
      const members = layout.ensembles.map((one) => one.members.toSorted().join()).join(" ");
      if (seen.has(members)) expect.fail("the rounds return to an earlier layout");
      seen.add(members);
    }
    const hasPlace = ({ members, bytes = 0 }: Layout["ensembles"][number]): boolean =>
      layout.nodes.some(({ name, disk }) => !members.includes(name) && (disk?.freeBytes ?? 0) - bytes >= 125);
    const short = layout.ensembles.filter((one) => one.isPlaced && one.members.length < one.replicas);
    if (!hasFaults) expect(short.filter(hasPlace)).toEqual([]);
  };
  fc.assert(fc.property(shapes(60), fc.boolean(), holds), { ...runs, numRuns: sized(300, 5000) });
  expect([...reasons].sort()).toEqual(["balance", "leaving", "lost", "missing", "space", "surplus", "zone"]);
});
