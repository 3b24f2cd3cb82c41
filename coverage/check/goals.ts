/** Checks a rule of `alwaysReachable` on the states that a search has found. */
import { activePaths, type Chart } from "../engine/chart.ts";
import { attempt } from "../engine/recording-proxy.ts";
import { failureOf } from "../engine/evaluate.ts";
import { Frontier, type Visit } from "./frontier.ts";
import type { Moves } from "./moves.ts";
import { endOf, type Rule, worldsIn } from "./rules.ts";
import { sizeGap } from "../engine/size.ts";
import { startsRace } from "./unseen.ts";
import type { AnyModel } from "../engine/model.ts";
import { configurationOf } from "../engine/items.ts";
import { Proofs } from "../engine/proofs.ts";
import type { World } from "../engine/world.ts";
import type { Detect, Judge } from "./judge.ts";
import { keyOfRule, quotedStates, violationOf } from "./symptoms.ts";
import type { Witnesses } from "./witnesses.ts";

export interface Searched {
  readonly model: AnyModel;
  readonly moves: Moves;
  readonly frontier: Frontier;
  readonly judge: Judge;
  readonly witnesses: Witnesses;
  /** The budget of size for one goal. */
  readonly ruleSize: number;
}

/** The search from one state gets this share of the steps, and of the budget of size. */
const share = 0.25;

/** @param isOver is polled, and ends the check if it returns true */
export function checkGoal(rule: Rule, searched: Searched, maxSteps: number, isOver: () => boolean): void {
  const { moves, frontier, witnesses } = searched;
  const { stepper, chart } = moves.graph;
  const visits = [...frontier.visits.values()];
  const spread = backwards(visits);
  const good = spread(visits.filter(({ world }) => failureOf(rule.holds, world) === undefined));
  const unfinished = spread(visits.filter(({ next, postponed = 0 }) => next === undefined || postponed > 0));
  const left = visits.filter((visit) => !good.has(visit) && visit.world.snapshot.status !== "done");
  const firsts = [...new Map(left.toReversed().map((visit) => [configurationOf(visit.world), visit])).values()];
  const report = (visit: Visit, isLost: (world: World) => boolean, doubts: readonly string[]): void => {
    const symptomOf = (world: World) => {
      const how = `cannot be reached ${world.snapshot.status === "error" ? "after a crash in" : "from"} ${quotedStates(world)}`;
      return violationOf(rule, how, world, doubts);
    };
    const find: Detect = ({ step }) =>
      [endOf(step)].filter((world) => world.snapshot.status !== "done" && isLost(world)).map(symptomOf)[0];
    witnesses.offer(visit, symptomOf(visit.world), find);
  };
  const isProved = (world: World): boolean => isCutOff(chart, rule, world);
  for (const visit of left) if (firsts.includes(visit) && isProved(visit.world)) report(visit, isProved, []);
  const isKnownGood = (world: World): boolean => good.has(frontier.visits.get(frontier.keyOf(world)) as Visit);
  const limit = stepper.count + maxSteps;
  const isSpent = moves.budget(searched.ruleSize);
  for (const visit of new Set([...left.filter((one) => !unfinished.has(one)), ...firsts.reverse(), ...left])) {
    if (good.has(visit)) continue;
    if (witnesses.isConfirmed(keyOfRule(rule))) return;
    if (stepper.count >= limit || isSpent() || isOver()) {
      if (isSpent()) moves.gaps.add(sizeGap);
      moves.gaps.add(`the way to "${rule.name}" was not sought from every state`);
      return;
    }
    const doubts = searchFrom(
      visit.world,
      rule,
      searched,
      isKnownGood,
      unfinished.has(visit) ? maxSteps * share : maxSteps,
      moves.budget(searched.ruleSize * (unfinished.has(visit) ? share : 1)),
    );
    const key = frontier.keyOf(visit.world);
    if (doubts === undefined) spread([visit], good);
    else report(visit, (world) => frontier.keyOf(world) === key, doubts);
  }
}

/** Returns a function that adds some states to a set, with all states that lead to them. */
export function backwards(visits: readonly Visit[]): (ends: readonly Visit[], into?: Set<Visit>) => Set<Visit> {
  const earlier = new Map<Visit, Visit[]>(visits.map((visit) => [visit, []]));
  for (const visit of visits) for (const next of visit.next ?? []) earlier.get(next)?.push(visit);
  return (ends, into = new Set()) => {
    const queue = new Set(ends);
    for (const visit of queue) {
      into.add(visit);
      for (const one of earlier.get(visit) ?? []) if (!into.has(one)) queue.add(one);
    }
    return into;
  };
}

/** Returns undefined if the goal can be reached from `start`, and otherwise the doubts that remain. */
function searchFrom(
  start: World,
  rule: Rule,
  { model, moves, judge }: Searched,
  isKnownGood: (world: World) => boolean,
  maxSteps: number,
  isSpent: () => boolean,
): string[] | undefined {
  const { graph } = moves;
  const frontier = new Frontier(graph, model);
  const limit = graph.stepper.count + maxSteps;
  const doubts: string[] = [];
  frontier.add({ world: start, parent: null, label: "" });
  for (let from = frontier.take(); from !== undefined; from = frontier.take()) {
    if (graph.stepper.count >= limit || isSpent()) return ["the search from there ended at its limit"];
    from.next = [];
    const all = moves.from(from.world);
    for (const { step, input } of all) {
      if (worldsIn(step).some((world) => failureOf(rule.holds, world) === undefined)) return undefined;
      if (step.error !== null) continue;
      if (isKnownGood(step.world)) return undefined;
      if (input.kind !== "advance" && startsRace(from.world, step.world))
        doubts.push("another order of the timers may lead on");
      frontier.add({ world: step.world, parent: from, label: input.label });
    }
    if (doubts.length === 0) doubts.push(...judge.doubtsOnExits(from.world, all));
  }
  if (frontier.hasHiddenState && start.snapshot.status === "active")
    doubts.push("the context holds functions or instances of classes");
  return doubts.slice(0, 1);
}

/** Proves that a goal asks only for states to which no transitions lead from `world`, whatever their guards say. */
function isCutOff(chart: Chart, { holds }: Rule, world: World): boolean {
  const active = activePaths(world.snapshot.value);
  const proofs = new Proofs(chart, [
    chart.machine.root,
    ...chart.states.filter(({ path }) => active.includes(path)).map(({ node }) => node),
  ]);
  const possible = chart.states.filter(({ node }) => proofs.neverEntered(node) === undefined);
  // A history state can lead back to any state that was active before.
  let isProved = !possible.some(({ type }) => type === "history");
  const matches = (value: unknown): boolean => {
    isProved &&= activePaths(value).some((path) =>
      chart.states.some((state) => state.path === path && !possible.includes(state)),
    );
    return false;
  };
  const get = (_: object, name: string | symbol): unknown => {
    isProved &&= name === "matches";
    return matches;
  };
  return attempt(() => holds(new Proxy({}, { get }) as never)) === false && isProved;
}
